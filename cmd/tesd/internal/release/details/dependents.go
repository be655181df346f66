package details

import (
	"context"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version/ranges"
)

// WarnOfDependents names the dependents in other repositories whose ranges the planned versions would leave.
func WarnOfDependents(ctx context.Context, api *client.Client, c *checkout.Checkout, pr *plan.Project, p *plan.Plan) {
	left, err := findLeftBehind(ctx, api, pr, p)
	if err != nil {
		c.Warnf("cannot look for dependents in other repositories: %v", err)
		return
	}
	for _, r := range p.Releases {
		if len(left[r]) > 0 {
			c.Warnf("%s leaves the range of %s", r, phrase.List(left[r]))
		}
	}
}

// findLeftBehind lists, for each release, the packages of other repositories whose range accepts its current version
// but not the new one. Dependents in this repository are left out, because the plan takes care of their ranges.
func findLeftBehind(ctx context.Context, api *client.Client, pr *plan.Project, p *plan.Plan) (map[*plan.Release][]string, error) {
	releases := make(map[client.Package]*plan.Release)
	var names []string
	for _, r := range p.Releases {
		if r.Backport || !r.Base.Registered { // a backport does not become current, and a new package has no users
			continue
		}
		public := publicNames(r.Base.Package)
		if public == nil {
			continue
		}
		for _, name := range *public {
			releases[name] = r
			names = append(names, name.Name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	own, err := api.Registry(ctx, client.RegistryOptions{Limit: 1})
	if err != nil {
		return nil, err
	}
	left := make(map[*plan.Release][]string)
	for d, err := range api.Dependents(ctx, names) {
		if err != nil {
			return nil, err
		}
		r := releases[d.Package]
		isLocal := d.RegistryID == own.RegistryID && pr.Package(d.EntityID) != nil
		// Another registry can have a package of the same name, and its dependents then mean that one.
		meansOtherPackage := d.RegistryID != own.RegistryID && d.Provider != nil && d.Provider.RegistryID == d.RegistryID
		if r == nil || isLocal || meansOtherPackage {
			continue
		}
		if leavesRange(r, d.Requirement) {
			left[r] = append(left[r], fmt.Sprintf("%s@%s (%s, in registry %s)", d.EntityID, d.Version, d.Range, d.RegistryID))
		}
	}
	return left, nil
}

// leavesRange reports whether a range accepts the old version of a release but not the new one. A pre-release counts as
// its final version. The requirement of a Go module is only a minimum, which no version leaves.
func leavesRange(r *plan.Release, required client.Requirement) bool {
	syntax, known := ranges.Of(required.Ecosystem)
	if !known || required.Ecosystem == workspace.Go {
		return false
	}
	acceptsNew := syntax.Accepts(required.Range, r.NewVersion) || syntax.Accepts(required.Range, r.New.Final().String())
	return syntax.Accepts(required.Range, r.Current) && !acceptsNew
}
