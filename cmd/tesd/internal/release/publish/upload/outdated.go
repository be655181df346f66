package upload

import (
	"context"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Without publish.build, the ignored files of an archive may be left from older sources. They are
// current if this run has written one of them. But an incremental build writes nothing the second
// time, so they also are if a hook has run, and no source is newer than all of them.
//
// A cache restores files with old times, so a dry run could pass only because it has written them,
// and its real run would fail. A run that has written them therefore leaves a "stamp" in the folder
// of git. For the same version, and until they change, its time counts in place of theirs.

// checkBuild refuses ignored files that nothing is known to have built. The output of another job
// looks just like an old one, so only the user can tell them apart.
func (b *Batch) checkBuild(ctx context.Context, i *inspection, dir string, o PackOptions) {
	var names []string
	var modified, written time.Time // the latest of each
	isNew := false
	for _, name := range i.packed {
		file := path.Join(dir, name)
		if topmostIn(i.tree.ignored, file) == "" || workspace.IsFromPackageManager(i.artifact.Ecosystem, name) {
			continue
		}
		fileModified, fileWritten, err := timesOf(i.tree.path(file))
		if err != nil { // the package manager has generated it, or a hook has removed it
			continue
		}
		names = append(names, name)
		modified, written = later(modified, fileModified), later(written, fileWritten)
		isNew = isNew || topmostIn(b.ignoredBefore, file) == ""
	}
	if names == nil {
		return
	}
	stamp := filepath.Join(i.tree.repos[0].GitDir, "tesd", "built", url.QueryEscape(i.artifact.Key()))
	isAfterSources := func(t time.Time) bool { return !i.tree.lastEdit(i.artifact.pkg.Member).After(t) }
	version, _ := os.ReadFile(stamp) // without a stamp, a run is only stricter
	stamped, _, _ := timesOf(stamp)
	switch {
	case isNew, !written.Before(o.Started):
		os.MkdirAll(filepath.Dir(stamp), 0o777)
		os.WriteFile(stamp, []byte(i.artifact.Version), 0o666)
	case string(version) == i.artifact.Version && !written.After(stamped) && isAfterSources(stamped):
	case i.artifact.runsHook(ctx) && isAfterSources(modified):
	default:
		advice := "Set publish.build in tesd.yaml to the script that builds them, or to false if an earlier step does"
		if b.isFixed() {
			advice = `Pass the script that builds them with --build, or "--build true" if an earlier step does. For the next release, set publish.build in tesd.yaml`
		}
		i.Refusals = append(i.Refusals, "the archive has files that git ignores and that this run has not built, so they may be outdated: "+
			phrase.List(names)+". "+advice)
	}
}

// lastEdit returns when a tracked file of a package, or of a member that it depends on at any
// depth, was last modified.
func (t *workTree) lastEdit(member *workspace.Package) (last time.Time) {
	members := []*workspace.Package{member}
	for i := 0; i < len(members); i++ {
		last = later(last, t.lastEdits()[members[i].ID])
		for _, d := range members[i].Dependencies {
			if !slices.Contains(members, d.On) {
				members = append(members, d.On)
			}
		}
	}
	return last
}

// lastEdits returns when a tracked file of each package was last modified, by ID. It leaves out
// what tesd edits: the files that this run has written, and the kinds that every release does.
func (b *Batch) lastEdits(t *workTree, owners func(file string) []string) map[string]time.Time {
	edits := make(map[string]time.Time)
	for file := range t.tracked {
		isChangelog := strings.HasPrefix(strings.ToLower(path.Base(file)), "changelog") || b.isChangelog(file)
		if isChangelog || workspace.IsManifest(file) || workspace.IsLockFile(file) || strings.HasPrefix(file, ".changeset/") {
			continue
		}
		info, err := os.Stat(t.path(file))
		if err != nil || info.IsDir() || b.isDuringRun(info.ModTime()) {
			continue
		}
		for _, id := range owners(file) {
			edits[id] = later(edits[id], info.ModTime())
		}
	}
	return edits
}

// isDuringRun reports whether the time of a file lies between the opening of the batch and now.
func (b *Batch) isDuringRun(t time.Time) bool { return t.After(b.opened) && !t.After(time.Now()) }

func (b *Batch) isChangelog(file string) bool {
	return slices.ContainsFunc(b.Packages, func(p *Package) bool { return p.Changelog == file })
}

// timesOf returns the modification time of a file, and when it was written, which is later if
// a copy has kept the time of its original.
func timesOf(name string) (modified, written time.Time, _ error) {
	info, err := os.Stat(name)
	if err != nil {
		return modified, written, err
	}
	if info.Mode()&0o111 != 0 { // hooks often run "chmod +x", which looks like such a copy
		return info.ModTime(), info.ModTime(), nil
	}
	return info.ModTime(), later(info.ModTime(), changedAt(name, info)), nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
