package plan

import (
	"slices"

	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// findLateChanges finds the changes that reached the branch between the last update of a release pull request and its
// merge. Their notes still belong in the changelog, and they can need a higher version than the files have.
func (p *planner) findLateChanges() {
	for _, b := range p.List {
		section := p.changes.Superseded[b.Package]
		if !p.comesFromPullRequest(b, section) {
			continue
		}
		level, exact := intent.None, false
		for _, i := range p.intents[b] {
			if late := changelog.Lacking(section, []changelog.Note{i.Note}); len(late) > 0 {
				level = max(level, i.Level)
			}
			exact = exact || i.Exact != ""
		}
		if level == intent.None {
			continue
		}
		b.outdated = true
		due, err := b.Last.Increment(version.Step{Scope: level.Scope(), Time: p.Now.UnixMilli()})
		due, _ = p.skipWithdrawnLines([]*Base{b}, due)
		if err == nil && !exact && due.Compare(b.pending) > 0 {
			b.due = due
		}
	}
}

// comesFromPullRequest reports whether the files have a final version whose section in the changelog was generated. A
// version that a person has raised is released as it is.
func (p *planner) comesFromPullRequest(b *Base, section []changelog.Note) bool {
	_, hasNews := p.changes.News[b.Package]
	if !b.Raised() || b.Last.IsZero() || b.pending.IsPrerelease() || hasNews {
		return false
	}
	return slices.ContainsFunc(section, func(n changelog.Note) bool {
		return p.Changesets != nil || n.IsFromCommit() || n.Heading == changelog.HeadingDependencies
	})
}
