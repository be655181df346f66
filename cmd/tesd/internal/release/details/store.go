// Package details tells the cluster what a released version is: its commit, tag, notes, names and requirements.
//
// [Missing] finds the versions that lack details, and [Store] sends them. In return, the cluster knows who requires a
// package in other repositories, which [WarnOfDependents] asks before a release.
package details

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// A Version is a released version whose details the cluster lacks. A package without tags has only the commit.
type Version struct {
	checkout.TaggedVersion
	JobURL string // of the CI job that has released the version; empty if unknown

	skipRequirements bool
}

func (v Version) String() string { return v.Package.ID + "@" + v.Version }

// Store reads the details of versions from a checkout, and sends them to the cluster in requests of bounded size. The
// versions of a commit should be adjacent, so that its manifests are read only once.
func Store(ctx context.Context, api *client.Client, c *checkout.Checkout, pr *plan.Project, versions []Version) error {
	if len(versions) == 0 {
		return nil
	}
	origin, err := c.Repo.Origin(ctx)
	if err != nil {
		return err
	}
	remote, err := c.Repo.ResolveAlias(ctx, origin.URL, c.Config.Repository)
	if err != nil {
		return err
	}
	repository := cmp.Or(pr.Config.Repository, git.WebAddress(remote))
	dir, err := os.MkdirTemp("", "tesd-manifests-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	folder, err := os.OpenRoot(dir) // a path in a commit can contain ".."
	if err != nil {
		return err
	}
	defer folder.Close()
	reader, err := newReader(c, pr, versions, folder)
	if err != nil {
		return err
	}
	step := c.Progress.Step("reading the details of", len(versions))
	for some := range slices.Chunk(versions, fsm.MaxDescribed) {
		notes, err := reader.notes(ctx, some)
		if err != nil {
			return err
		}
		var described []client.DescribedVersion
		for i, v := range some {
			details := client.Details{
				Commit: v.Commit, Tag: v.Tag, Repository: repository, URL: v.JobURL,
				Notes: notes[i], Packages: publicNames(v.Package),
			}
			end := step.Start(v.String())
			requires, err := reader.requirements(ctx, v)
			end()
			if err != nil {
				return err
			}
			full := client.DescribedVersion{EntityID: v.Package.ID, Version: v.Version, Details: details}
			described = append(described, fitToLimits(c, full, requires))
		}
		for _, request := range wire.SplitDescribed(described) {
			if _, err := api.Describe(ctx, request); err != nil {
				return err
			}
		}
	}
	return nil
}

// publicNames returns the names under which other repositories can require a package, or nil. A private package has
// none, and a name that the cluster would refuse is left out.
func publicNames(p *plan.Package) *[]client.Package {
	var names []client.Package
	for _, name := range p.Names() {
		if !p.Private && fsm.CheckPackageName(name.Name) == nil {
			names = append(names, client.Package(name))
		}
	}
	if names == nil {
		return nil
	}
	return &names
}

// fitToLimits adds the requirements to a version, and drops each text and requirement that the cluster would refuse.
// Otherwise one such value would fail the request, and all its versions would lack their details.
func fitToLimits(c *checkout.Checkout, v client.DescribedVersion, requirements []workspace.Requirement) client.DescribedVersion {
	for _, text := range []*string{&v.Tag, &v.Repository, &v.URL} {
		if !fitsText(*text) {
			*text = ""
		}
	}
	v.Notes = strings.ToValidUTF8(v.Notes, "\uFFFD")
	var kept []client.Requirement
	for _, r := range requirements {
		if fsm.CheckPackageName(r.Name.Name) == nil && fitsText(r.Range) {
			kept = append(kept, client.Requirement{Package: client.Package(r.Name), Range: r.Range})
		}
	}
	if kept = kept[:min(len(kept), fsm.MaxRequirements)]; len(kept) > 0 {
		v.Requires = &kept
	}
	for sizeOf(v) > fsm.MaxDescribeSize {
		kept = kept[:len(kept)/2] // v.Requires points to kept, so this shrinks v
	}
	if lost := len(requirements) - len(kept); lost > 0 {
		c.Warnf("the details of %s@%s lack %d of its requirements, which exceed the limits of the cluster", v.EntityID, v.Version, lost)
	}
	v.Details = v.Sanitized()
	return v
}

func fitsText(text string) bool {
	return len(text) <= fsm.MaxText && strings.ToValidUTF8(text, "") == text
}

func sizeOf(v client.DescribedVersion) int {
	described := wire.Described(v)
	return described.Size()
}
