package publish

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A pipeline installs the dependencies of its own commit before tesd starts. If tesd then checks out an earlier merge,
// node_modules stays as it is, and a build would put other code into the package than its tag locks. Cargo and Go read their
// lock files in every build, and Python builds in isolation, so only JavaScript needs the check in this file.

// ErrLaterDependencies means that a job cannot release an earlier merge, although the job of that merge can.
var ErrLaterDependencies = errors.New("the dependencies of a later commit")

// An installation is the dependencies that were installed for a lock file before tesd checked out another version of it.
type installation struct {
	lockFile string
	times    map[string]int64 // see [workspace.InstallTimes]
}

// findLaterInstallations returns the installations in the work tree of head whose lock files differ from those of a merge.
func findLaterInstallations(ctx context.Context, repo *git.Repo, merge, head string) (found []installation, err error) {
	var lockFiles []string
	for _, m := range workspace.Managers() {
		if m.Ecosystem == workspace.NPM {
			lockFiles = append(lockFiles, m.LockFiles...)
		}
	}
	err = repo.Files(ctx, []git.Diff{{From: merge, To: head}}, git.DiffOptions{}, func(_ git.Diff, f git.FileChange) {
		if !slices.Contains(lockFiles, path.Base(f.Path)) {
			return
		}
		if times := workspace.InstallTimes(repo.Root, f.Path); len(times) > 0 {
			found = append(found, installation{f.Path, times})
		}
	})
	return found, err
}

// serves reports whether an artifact can load the installed packages. Node.js looks for them in every folder above it.
func (i installation) serves(a workspace.Artifact) bool {
	dir := path.Dir(i.lockFile)
	return isNPM(a) && (dir == "." || strings.HasPrefix(a.Dir+"/", dir+"/"))
}

// checkInstallations returns an error if a package that awaits its upload was built or bundled with a later installation. It
// follows the build and the packing, because either may install the dependencies anew.
func (c commands) checkInstallations(ctx context.Context) error {
	for _, later := range c.laterInstallations {
		if isReplaced := !maps.Equal(later.times, workspace.InstallTimes(c.checkout.Root, later.lockFile)); isReplaced {
			continue
		}
		isAffected := func(a workspace.Artifact) bool { return later.serves(a) && c.buildsOrBundles(a) }
		for _, r := range c.awaitingUpload(ctx) {
			if slices.ContainsFunc(r.Base.Manifests(), isAffected) {
				err := fmt.Errorf("%s would be built or bundled with %w, because %s has changed since the merge", r, ErrLaterDependencies, later.lockFile)
				return inStep("build", r.EntityID, err)
			}
		}
	}
	return nil
}

// buildsOrBundles reports whether the installed dependencies can affect the archive of an npm package.
func (c commands) buildsOrBundles(a workspace.Artifact) bool {
	hasScript := func(name string) bool { return a.Manifest.Str("scripts", name) != "" }
	bundles := func(field string) bool { return a.Manifest.Str(field) == "true" || len(a.Manifest.All(field)) > 0 }
	return c.buildScript != "" || bundles("bundleDependencies") || bundles("bundledDependencies") ||
		slices.ContainsFunc([]string{"build", "prepublish", "prepublishOnly", "prepack", "prepare"}, hasScript)
}

// awaitingUpload returns the releases that have an upload, except those that the cluster or the index knows to be uploaded.
func (c commands) awaitingUpload(ctx context.Context) []*plan.Release {
	var listings []upload.Listing
	if m, ok := c.uploader.(*packageManagers); ok {
		listings = m.batch.LookUp(ctx)
	}
	return c.plan.Only(func(r *plan.Release) bool {
		a := r.Base.History.Get(r.New)
		isReported := a != nil && a.Uploaded
		isListed := slices.ContainsFunc(listings, func(l upload.Listing) bool { return l.Package.ID == r.EntityID && l.IsComplete() })
		return commandOf(c.uploader, r) != "" && !isReported && !isListed
	}).Releases
}
