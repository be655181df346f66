package plan

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// Actions are what a plan writes into the checkout, including what unpushed releases would have written.
type Actions struct {
	Versions map[string]string            // for manifests, ranges and lock files, by package id
	Copies   map[*Package]version.Version // for the copies of versions
	Entries  map[*Package][]changelog.Entry
	Removed  []workspace.FileEdit // the changesets and fragments that are used up, and files that keep their folders
	Restored []workspace.FileEdit // changesets and fragments for the final release after a pre-release

	// Changed is false if the files already have each released version, as after the merge of a release pull request.
	Changed  bool
	Warnings Warnings
}

// A Target says where the actions of a plan end up.
type Target int

// The targets.
const (
	ForCommit      Target = iota // the release commit of "tesd publish"
	ForPullRequest               // a pull request, after whose merge "tesd publish" must find the same versions
)

// Actions returns what the plan writes. date is that of the new entries in the changelogs.
func (p *Plan) Actions(target Target, date time.Time) *Actions {
	a := &Actions{
		Versions: make(map[string]string),
		Copies:   make(map[*Package]version.Version),
		Entries:  make(map[*Package][]changelog.Entry),
	}
	if p.Bases == nil {
		return a
	}
	for _, b := range p.Bases.List {
		p.catchUp(a, b)
	}
	released := make(map[*Base]*Release)
	for _, r := range p.Releases {
		if !r.Base.Changelog.MarkersOnly {
			a.Entries[r.Base.Package] = append(a.Entries[r.Base.Package], p.entryOf(r, date))
		}
		released[r.Base] = r
		a.Versions[r.EntityID] = r.NewVersion
		isInFiles := r.WasPending() && r.New.Compare(r.Base.Declared) == 0 && !r.isLate
		a.Changed = a.Changed || !isInFiles
	}
	if len(a.Entries) == 0 && len(a.Versions) == 0 {
		return a
	}
	for id, text := range a.Versions {
		b := p.Bases.Of(p.Bases.Package(id))
		// A merged pull request is published as it is, even if its copies of the version are out of date.
		if isMerged := target == ForCommit && b.isPending() && text == b.Declared.String(); !isMerged {
			a.Copies[b.Package] = version.Adopt(b.Versioning, text)
		}
	}
	a.Removed = append(p.usedChangesets(released), p.usedFragments()...)
	a.Restored = p.restoredNotes()
	a.Changed = a.Changed || len(a.Removed) > 0 || p.Bases.NamePackages()
	return a
}

// catchUp adds the version and the changelog entries that the lost commits of a package's unpushed releases had. If
// 1.1.0 was uploaded but never pushed, the manifest still has 1.0.0, and the changelog lacks the section for 1.1.0.
func (p *Plan) catchUp(a *Actions, b *Base) {
	for _, r := range b.unpushed() {
		manifestLags := r.Version.Compare(b.Declared) > 0
		if manifestLags {
			a.Versions[b.ID] = b.Last.String()
			a.Warnings.add("catching up with %s@%s, which was released from commit %.7s but not pushed", b, r.Version, r.Commit.ID)
		}
		lacksEntry := manifestLags || p.unpushedNotes[r] != nil
		if lacksEntry && !r.Version.IsPrerelease() && !b.Changelog.MarkersOnly {
			a.Entries[b.Package] = append(a.Entries[b.Package], p.unpushedEntry(b, r))
		}
	}
}

// unpushedEntry rebuilds the changelog entry of an unpushed release: its notes, and the dependencies that the same
// release has moved. If the manifest still has a failed version, the entry replaces the section of that version.
func (p *Plan) unpushedEntry(b *Base, r *PastRelease) changelog.Entry {
	e := changelog.Entry{
		Version: r.Version.String(), Released: b.WasReleased, Date: b.History.Get(r.Version).Time,
		Notes: slices.Clone(p.unpushedNotes[r]),
	}
	if b.Changelog.Heading != "" {
		e.Heading, e.Tag = b.Changelog.Heading, b.TagFormat.Tag(e.Version)
	}
	if b.History.Get(b.Declared).Is(Abandoned) {
		e.Replaces = b.Declared.String()
	}
	for _, d := range b.Dependencies {
		on := p.Bases.target(d)
		if !on.reachesUsersThrough(d) {
			continue
		}
		for _, other := range on.unpushed() {
			if isSameRelease := other.Commit == r.Commit && other.unpushed == r.unpushed; isSameRelease {
				e.Notes = append(e.Notes, changelog.DependencyNote(on.ID, other.Version))
			}
		}
	}
	return e
}

// entryOf returns the changelog entry of a release.
func (p *Plan) entryOf(r *Release, date time.Time) changelog.Entry {
	b := r.Base
	_, hasNews := p.changes.News[b.Package]
	return changelog.Entry{
		Version: r.NewVersion, Replaces: b.Replaced(), Previous: r.Old, Released: b.WasReleased,
		Date: date, Tag: r.Tag(), Heading: b.Changelog.Heading, Notes: r.Entry, Verbatim: hasNews,
		Extends: p.Bases.proposed(b).Scope != "",
	}
}

// usedChangesets returns the edits that delete the changesets which this release or an unpushed one has used up. A run
// with arguments or --preid uses up none itself, because a later final release needs them.
func (p *Plan) usedChangesets(released map[*Base]*Release) (files []workspace.FileEdit) {
	for _, s := range p.changesets {
		isUsedNow := p.Bases.Command == BareCommand && s.isUsedUp(released)
		if isUsedNow || s.consumed {
			files = append(files, workspace.FileEdit{Path: s.Path, Old: s.Content})
		}
	}
	// git would drop an empty folder, and the next clone would release from commits instead.
	switch {
	case !removesAll(files, p.changes.FolderFiles):
		return files
	case p.changes.IsConfigIgnored:
		return append(files, keepFolder(p.Bases.Changesets.Dir))
	}
	return append(files, workspace.FileEdit{Path: p.Bases.Changesets.ConfigPath(), New: []byte("{}\n")})
}

// removesAll reports whether a folder has files, and the edits remove all of them.
func removesAll(edits []workspace.FileEdit, files []string) bool {
	isRemoved := make(map[string]bool)
	for _, edit := range edits {
		isRemoved[edit.Path] = edit.New == nil
	}
	return len(files) > 0 && !slices.ContainsFunc(files, func(name string) bool { return !isRemoved[name] })
}

// KeepFile is the name of a file that only keeps git from dropping its folder.
const KeepFile = ".gitkeep"

// keepFolder returns the edit that keeps git from dropping an empty folder.
func keepFolder(dir string) workspace.FileEdit {
	return workspace.FileEdit{Path: dir + "/" + KeepFile, New: []byte("\n")}
}

// usedFragments returns the removal of the news fragments of final releases. A pre-release leaves them, because
// its final version lists them again. Packages can share their fragments.
func (p *Plan) usedFragments() (files []workspace.FileEdit) {
	seen := make(map[string]bool)
	add := func(f workspace.FileEdit) {
		if !seen[f.Path] {
			seen[f.Path] = true
			files = append(files, f)
		}
	}
	for _, r := range p.Releases {
		if r.New.IsPrerelease() {
			continue
		}
		news := p.changes.News[r.Base.Package]
		for _, f := range news.Fragments {
			add(workspace.FileEdit{Path: f.Path, Old: f.Content})
		}
		// git would drop the empty folder, and with it the place for new or restored fragments.
		if news.FolderFiles != nil && removesAll(files, news.FolderFiles) {
			add(keepFolder(news.Settings.Dirs[0]))
		}
	}
	return files
}

// restoredNotes returns changesets or fragments for the notes that a pre-release inherits from a final version. If a
// failed 1.1.0 has removed its changesets and 1.1.1-rc.0 takes its place, the final 1.1.1 still needs them.
func (p *Plan) restoredNotes() (files []workspace.FileEdit) {
	for _, r := range p.Releases {
		replacesFinal := r.New.IsPrerelease() && !r.Base.Declared.IsPrerelease()
		if !replacesFinal {
			continue
		}
		news, hasNews := p.changes.News[r.Base.Package]
		for _, n := range changelog.SortNotes(r.inherited) {
			if folder := p.Bases.Changesets; folder != nil {
				text := intent.ChangesetOf(p.Bases.Workspace.NameInChangesets(r.Base.Package.Package), n)
				digest := sha256.Sum256([]byte(r.NewVersion + text))
				files = append(files, workspace.FileEdit{Path: fmt.Sprintf("%s/%x.md", folder.Dir, digest[:6]), New: []byte(text)})
			} else if hasNews {
				if f, ok := news.Settings.Restore(n); ok {
					files = append(files, workspace.FileEdit{Path: f.Path, New: f.Content})
				}
			}
		}
	}
	return files
}
