package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A Release is the new version of one package.
type Release struct {
	EntityID   string   `json:"entityId"`
	Dir        string   `json:"dir"`
	Private    bool     `json:"private"`
	OldVersion string   `json:"oldVersion"`
	NewVersion string   `json:"newVersion"`
	Cause      string   `json:"cause,omitzero"` // the package that brought it along
	Notes      []string `json:"notes"`

	Why      string `json:"-"` // for people
	Current  string `json:"-"` // the version in the registry
	Backport bool   `json:"-"` // a higher final version is released

	// BackportByMark is set if only the mark of another branch shows that the release is a backport.
	BackportByMark bool `json:"-"`

	Base     *Base            `json:"-"`
	Old, New version.Version  `json:"-"`
	Entry    []changelog.Note `json:"-"` // all notes for the changelog, including those about dependencies
	Updated  []string         `json:"-"` // the dependencies that move with it

	// Misread, if set, says why npm would misread the version of a release that is repeated.
	Misread error `json:"-"`

	// HasLateNotes is set if Entry has notes that the section of a merged pull request lacks. The tag gets them in any case.
	HasLateNotes bool `json:"-"`

	inherited []changelog.Note // the notes in Entry that come from the section of a version that was never released
	level     intent.Level     // of its biggest change
	isLate    bool             // its merged release pull request lacks some of the notes
	isStated  bool             // an argument, a footer or the files have stated the version
	hasBreak  bool             // a commit marks a breaking change

	// isBelowMark is set for a hotfix below a version that only the mark of another branch shows.
	// The default branch ignores such marks, because a backport there would be refused.
	isBelowMark bool
}

func (r *Release) String() string { return r.EntityID + "@" + r.NewVersion }

// Tag returns the name of the release's tag, or "" if it gets none.
func (r *Release) Tag() string {
	if r.Base.Untagged {
		return ""
	}
	return r.Base.TagFormat.Tag(r.NewVersion)
}

// IsBelowLatest reports whether the release must not become the latest one; see [Package.IsBelowLatest].
func (r *Release) IsBelowLatest() bool { return r.Backport || !r.Base.laterMajor.IsZero() }

// WasPending reports whether the files already had a version that awaited its release.
func (r *Release) WasPending() bool { return r.Base.isPending() }

// ShownOld returns the old version for a table. That is "-" if the files already have the new version, and no release
// shows which one they had before.
func (r *Release) ShownOld() string {
	if r.OldVersion == r.NewVersion && r.Base != nil && r.WasPending() {
		return "-"
	}
	return r.OldVersion
}

// AsOf returns a copy of the release with the Current and Backport that some facts give. Both depend on the releases of
// all branches, so they can change between the plan and the upload.
func (r Release) AsOf(facts *Facts) *Release {
	now := *r.Base.Package
	now.History = facts.Histories[now.ID]
	isBelowFinal := r.New.Compare(now.HighestFinal()) < 0
	r.Backport = isBelowFinal || r.isBelowMark
	r.BackportByMark = r.isBelowMark && !isBelowFinal
	r.Current = r.OldVersion
	if entity, ok := facts.Entities[now.ID]; ok {
		r.Current = entity.CurrentVersion
	}
	return &r
}

// newRelease returns the release of a package that moves, with its notes.
func (p *planner) newRelease(b *Base) *Release {
	m := p.moves[b]
	r := &Release{
		EntityID: b.ID, Dir: b.Dir, Private: !b.IsDistributed(), Notes: []string{},
		Base: b, Old: b.current(), New: m.version, level: m.level, isLate: m.isLate, hasBreak: m.isBreaking,
		isStated: slices.ContainsFunc(p.members(b.VersionGroup), p.hasStatedVersion),
	}
	if b.Replaced() != "" {
		p.takeOver(r, m)
	}
	r.OldVersion, r.NewVersion = r.Old.String(), r.New.String()
	r.Why = r.reason(m)
	p.addOwnNotes(r)
	p.addDependencyNotes(r, m)
	if len(changelog.SortNotes(r.Entry)) == 0 { // a section should not be empty
		if b.neverReleased() {
			r.Entry = []changelog.Note{changelog.FirstReleaseNote()}
		} else if p.HasStrayPrerelease(b.Package, b.Last) { // a squash has hidden the commits
			r.Entry = []changelog.Note{includesNote(b.Last)}
		} else if m.cause != nil && !b.sharesSection(m.cause.Package) {
			r.Entry = []changelog.Note{changelog.ReleasedWithNote(m.cause.ID)}
		}
	}
	if m.cause != nil {
		r.Cause = m.cause.ID
	}
	r.isBelowMark = !p.Branch.IsDefault && b.hasHigherFinalElsewhere(r.New)
	return r.AsOf(p.Facts)
}

// reason tells people why the package is released. That is usually the reason of its move. But "minor" would mislead
// for 1.1.0-rc.1, because 1.1.0-rc.0 has already taken that step, and for a first release of the declared version.
func (r *Release) reason(m *move) string {
	b, why := r.Base, m.why
	if b.Last.IsZero() && !b.isPending() && r.Old.Compare(r.New) == 0 && m.cause == nil {
		why = "first release"
	}
	followsPrerelease := r.New.IsPrerelease() && isPrereleaseOf(b.Last, r.New.Final())
	if followsPrerelease && why == m.level.String() {
		return "next pre-release"
	}
	skipsFailed := b.failed && !b.taken && r.New.Compare(b.Declared) > 0
	if skipsFailed && !strings.Contains(why, b.Declared.String()) { // "patch" alone would not explain 1.5.3 → 1.6.1
		why += ", after the failed " + b.Declared.String()
	}
	if !m.skipped.version.IsZero() {
		why += ", past " + m.skipped.String()
	}
	return why
}

// takeOver lets a release take the place of the unreleased version in the files. It inherits the notes of that version,
// except those about dependencies, which are written anew. After a failed 1.1.0, the plan shows 1.0.0 → 1.1.1.
func (p *planner) takeOver(r *Release, m *move) {
	b := r.Base
	isAboutDependency := func(n changelog.Note) bool { return n.Heading == changelog.HeadingDependencies }
	r.inherited = slices.DeleteFunc(p.changes.Replaced[b.Package].Notes(), isAboutDependency)
	reverts := changelog.Lacking(r.inherited, p.revertNotes(r))
	r.Entry = slices.Concat(r.inherited, reverts)
	r.isLate = r.isLate || len(reverts) > 0
	if b.failed || !m.exact.IsZero() {
		r.Old = orElse(b.Last, r.Old)
	}
}

// revertNotes returns the notes of the commits that revert a change which a release inherits. If a failed 1.1.0 has
// announced a feature, 1.1.1 takes over that note, and so it must also list the revert of the feature.
func (p *planner) revertNotes(r *Release) (notes []changelog.Note) {
	var lastFinal *Commit
	if releases := r.Base.countedReleases(); len(releases) > 0 {
		lastFinal = releases[len(releases)-1].Commit
	}
	merges := p.Ancestry.merges()
	for _, c := range p.Ancestry.Commits {
		if c == lastFinal {
			break
		}
		isInherited := func(original *Commit) bool { return original != nil && p.mayInherit(r, original, c) }
		if slices.ContainsFunc(merges.withBrought(p.Ancestry.originalsOf(c)...), isInherited) && !p.Ancestry.isReverted(c) {
			if i := slices.IndexFunc(c.Parsed().Changes, describesRevert); i >= 0 {
				notes = append(notes, c.Parsed().Changes[i].Note(p.links, merges.origin(c, p.links)))
			}
		}
	}
	return notes
}

// mayInherit reports whether an inherited note can be about a reverted commit. The note of a changeset, or one that a person
// has reworded, may name no commit. Such a note can be about any new commit of the package that the failed release had
// without its revert.
func (p *planner) mayInherit(r *Release, original, revert *Commit) bool {
	b := r.Base
	if len(changelog.Lacking(r.inherited, []changelog.Note{{Commit: fmt.Sprintf("%.7s", original.ID)}})) == 0 {
		return true
	}
	namesNoCommit := func(n changelog.Note) bool { return !n.IsFromCommit() && !n.IsAboutOthers() }
	failed := p.failedBefore(b, revert)
	if failed == nil || !failed.Follows(original) || !slices.ContainsFunc(r.inherited, namesNoCommit) {
		return false
	}
	changed := NewLayout(p.Project).packages(revert.Diff(), p.changes.Reverts[revert.Diff()], nil, nil)
	return slices.Contains(changed, b.Package) && p.firstFinalWith(original, b) == nil
}

// failedBefore returns the commit of the failed release that a package replaces, or nil unless that release lacks c.
func (bs *Bases) failedBefore(b *Base, c *Commit) *Commit {
	failed := bs.Ancestry.ReleaseCommit(b.Package, b.Declared)
	if a := b.History.Get(b.Declared); a != nil {
		failed = cmp.Or(failed, bs.Ancestry.Get(a.Ref))
	}
	if failed == nil || b.Replaced() == "" || failed.Follows(c) {
		return nil
	}
	return failed
}

// addOwnNotes adds the notes of the package's news fragments, changesets and commits. Fragments are written for users,
// so they replace the notes of the commits, except those of breaking changes.
func (p *planner) addOwnNotes(r *Release) {
	hasFragments := false
	if news, ok := p.changes.News[r.Base.Package]; ok {
		r.Entry = append(r.Entry, news.Settings.Notes(news.Fragments)...)
		// The inherited notes count too, because a failed release has moved its fragments into the changelog.
		isFragment := func(n changelog.Note) bool { return !n.IsFromCommit() }
		hasFragments = p.Changesets == nil && slices.ContainsFunc(r.Entry, isFragment)
	}
	var notes []changelog.Note
	for _, i := range p.intents[r.Base] {
		if !hasFragments || i.Breaking {
			notes = append(notes, i.Note)
		}
	}
	r.Entry = append(r.Entry, p.unlisted(r.inherited, notes)...)
	p.findLateNotes(r)
	if r.New.IsPrerelease() && r.Base.Last.IsPrerelease() {
		r.Entry = p.newSincePrerelease(r.Base, r.Entry)
	}
	for _, n := range changelog.SortNotes(r.Entry) {
		if n.Heading != changelog.HeadingCommits {
			r.Notes = append(r.Notes, n.Text)
		}
	}
}

// newSincePrerelease reduces the notes of a further pre-release to what is new. 1.1.0-rc.1 does not repeat the notes of
// 1.1.0-rc.0; only the final 1.1.0 does. A final release that was merged in between gets one note.
func (p *planner) newSincePrerelease(b *Base, notes []changelog.Note) []changelog.Note {
	published := p.changes.Published[b.Package]
	if b.Changelog.Path == "" || b.Changelog.MarkersOnly { // no changelog lists them
		published = p.inCandidate[b]
	}
	notes = changelog.Lacking(published, notes)
	if p.mergedFinal[b] {
		notes = append(notes, includesNote(b.LastFinal()))
	}
	return notes
}

// includesNote returns a note that refers to the notes of another version.
func includesNote(v version.Version) changelog.Note {
	return changelog.Note{Heading: changelog.HeadingOther, Text: "Includes the changes of " + v.String()}
}

// addDependencyNotes names the dependencies that move with a release, if its users get them or they have caused the
// release. A dependency whose notes are under the same heading of the same changelog needs no note.
func (p *planner) addDependencyNotes(r *Release, m *move) {
	b := r.Base
	for _, d := range b.Dependencies {
		on := p.target(d)
		isCause := m.cause == on && on.VersionGroup != b.VersionGroup
		if p.moves[on] == nil || !(isCause || on.reachesUsersThrough(d)) {
			continue
		}
		r.Updated = append(r.Updated, on.ID)
		if !b.sharesSection(on.Package) {
			r.Entry = append(r.Entry, changelog.DependencyNote(on.ID, p.moves[on].version))
		}
	}
}

// dependenciesFirst returns the packages in the order of their uploads, so that a dependency is in the index before its
// dependents. Each pass ignores more kinds of dependencies, and keeps the previous order where it can. So a cycle is
// broken at a development dependency if it has one, and otherwise at a peer.
func dependenciesFirst(bs *Bases) []*Base {
	order := bs.sortByDependencies(bs.List)
	order = bs.sortByDependencies(order, workspace.Dev)
	return bs.sortByDependencies(order, workspace.Dev, workspace.Peer)
}

// sortByDependencies puts each package after its dependencies, except those of the ignored kinds. In a cycle, the
// package that is visited first comes last.
func (bs *Bases) sortByDependencies(bases []*Base, ignored ...workspace.Kind) (order []*Base) {
	visited := make([]bool, len(bases))
	var visit func(b *Base)
	visit = func(b *Base) {
		if visited[b.index] {
			return
		}
		visited[b.index] = true
		for _, d := range b.Dependencies {
			if !slices.Contains(ignored, d.Kind) {
				visit(bs.target(d))
			}
		}
		order = append(order, b)
	}
	for _, b := range bases {
		visit(b)
	}
	return order
}

// Markdown describes the plan for a pull request.
func (p *Plan) Markdown() string {
	if len(p.Releases) == 0 {
		return "Nothing to release.\n"
	}
	var b strings.Builder
	b.WriteString("| Package | Old | New | Why |\n| --- | --- | --- | --- |\n")
	for _, r := range p.Releases {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", r.EntityID, r.ShownOld(), r.NewVersion, r.Why)
	}
	for _, r := range p.Releases {
		if len(r.Entry) > 0 {
			fmt.Fprintf(&b, "\n## `%s` %s\n%s", r.EntityID, r.NewVersion, changelog.Markdown(r.Entry))
		}
	}
	return b.String()
}
