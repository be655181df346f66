package publish

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
)

// owners says to which repositories the entities of the registry belong.
type owners struct {
	*client.OwnersResponse
	checkout   *checkout.Checkout
	repository string // the URL of this one; empty if it has none
	alias      string // that URL with an SSH alias as its host, as releases before 0.11.0 recorded it
	takeOver   bool
}

// newOwners finds the address by which the cluster knows this repository: the remote's web address, the setting, or the
// path of a local remote. [clusterAllocator.begin] reads the owners themselves.
func newOwners(ctx context.Context, c *checkout.Checkout, takeOver bool) (*owners, error) {
	origin, err := c.Repo.Origin(ctx)
	if err != nil {
		return nil, err
	}
	remote, err := c.Repo.ResolveAlias(ctx, origin.URL, c.Config.Repository)
	if err != nil {
		return nil, err
	}
	// The remote comes before the settings, because a new repository may have copied those.
	o := &owners{checkout: c, takeOver: takeOver, repository: cmp.Or(git.WebAddress(cmp.Or(remote, origin.URL)), c.Config.Repository)}
	o.alias = git.WebAddress(origin.URL)
	if path := strings.TrimPrefix(origin.URL, "file://"); o.repository == "" && filepath.IsAbs(path) {
		o.repository = filepath.Clean(path)
	}
	return o, nil
}

// source returns what a request says about its repository, branch and commit. It claims that the owners were checked,
// so call [owners.check] first. It returns nil if there is no commit yet.
func (o *owners) source(pr *plan.Project) *client.Source {
	if pr.Ancestry.Head() == "" {
		return nil
	}
	return &client.Source{
		Repository: o.repository, Branch: pr.Branch.Name, Commit: pr.Ancestry.Head(), Side: !pr.Branch.IsDefault,
		Checked: o.Revision, TakeOver: o.takeOver,
	}
}

// check returns an error if one of the packages belongs to another repository.
func (o *owners) check(ctx context.Context, pr *plan.Project, ids []string) error {
	if o.takeOver {
		return nil
	}
	wanted := make(map[string]bool)
	for _, id := range ids {
		wanted[id] = true
	}
	for _, owner := range o.Owners {
		taken := slices.DeleteFunc(slices.Clone(owner.Entities), func(id string) bool { return !wanted[id] })
		if len(taken) == 0 {
			continue
		}
		isOwn, err := o.isThisRepository(ctx, pr, owner)
		if err != nil {
			return err
		}
		if isOwn {
			continue
		}
		return plan.Conflictf("in this registry, another repository (%s) has released %s.\n"+
			"Give this repository a registry of its own, with \"registry: NAME\" in %s. If the packages have moved here, pass --take-over.",
			cmp.Or(owner.Repository, "the one with commit "+owner.Commit), phrase.List(taken), config.FileName)
	}
	return nil
}

// isThisRepository reports whether the clone has the URL of an owner, or a commit that the owner has released. A repository
// can move to another URL, but it keeps its commits.
func (o *owners) isThisRepository(ctx context.Context, pr *plan.Project, owner client.Owner) (bool, error) {
	hasSameURL := owner.Repository != "" && (owner.Repository == o.repository || owner.Repository == o.alias)
	if hasSameURL || pr.Ancestry.Contains(owner.Commit) {
		return true, nil
	}
	for _, id := range owner.Entities {
		p := pr.Package(id)
		if p == nil {
			continue
		}
		for _, a := range p.History {
			isByOwner := a.Revision >= owner.Revision // older versions can come from a former owner
			if isByOwner && pr.Ancestry.Contains(a.Ref) {
				return true, nil
			}
		}
	}
	return o.checkout.Repo.Has(ctx, owner.Commit) // the clone may have the commit on another branch
}
