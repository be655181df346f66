package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// A change is late if it reaches the branch between the last update of a release pull request and its merge. After a
// squash, git cannot tell which changes those are, and people may rewrite the notes. So the pull request records the level
// of its biggest change in its [Proposal]. If that says "patch", a feature in the merge is late.

// proposedLevel returns the level that a pull request has recorded for the declared version, or None.
func (p *Plan) proposedLevel(b *Base) intent.Level {
	if !b.raised || b.Last.IsZero() || b.Declared.IsPrerelease() {
		return intent.None
	}
	level, _ := intent.ParseLevel(p.Bases.proposed(b).Scope) // a damaged scope counts as none
	return level
}

// lateLevel returns the highest level of the late changes that may need a higher version. highest is that of all changes.
func (p *planner) lateLevel(b *Base, highest intent.Level) intent.Level {
	switch proposed := p.proposedLevel(b); {
	case proposed == intent.None:
		return p.unlistedLevel(b)
	case highest > proposed:
		return highest
	}
	return intent.None
}

// unlistedLevel finds the late changes of a pull request that has recorded no level, because a
// person chose its version. They are the ones that its section does not list.
func (p *planner) unlistedLevel(b *Base) (level intent.Level) {
	section := p.changes.Replaced[b.Package].Notes()
	if !p.comesFromPullRequest(b, section) {
		return intent.None
	}
	for _, i := range p.intents[b] {
		if len(p.unlisted(section, []changelog.Note{i.Note})) > 0 {
			level = max(level, i.Level)
		}
	}
	return level
}

// unlisted is like [changelog.Lacking], but also recognizes a note whose commit has got another id in a rebase or a squash.
func (p *planner) unlisted(listed, notes []changelog.Note) []changelog.Note {
	notes = slices.Clone(changelog.Lacking(listed, notes))
	for _, old := range listed {
		if len(notes) == 0 {
			break
		}
		commit, wording := old.Wording()
		if commit == "" || p.Ancestry.find(commit) != nil {
			continue
		}
		i := slices.IndexFunc(notes, func(n changelog.Note) bool {
			_, text := n.Wording()
			return text == wording && (n.Heading != changelog.HeadingBreaking || n.Heading == old.Heading)
		})
		if i >= 0 {
			notes = slices.Delete(notes, i, i+1)
		}
	}
	return notes
}

// findLateNotes notices the commits that start a release, but have no note in the section of its pull request. If the
// section accounts for no commit and no other package, a reviewer has rewritten it, and a missing note is no sign of a late change.
func (p *planner) findLateNotes(r *Release) {
	if p.proposedLevel(r.Base) == intent.None || p.Changesets != nil { // a late changeset stays in its folder until a commit uses it
		return
	}
	section := p.changes.Replaced[r.Base.Package]
	lacking := section.Lacking(r.Entry)
	hasListed := slices.ContainsFunc(section.Notes(), changelog.Note.IsAboutOthers)
	hasLacking := false
	for _, i := range p.intents[r.Base] {
		switch {
		case i.Level == intent.None || i.Note.Text == "":
		case slices.Contains(lacking, i.Note):
			hasLacking = true
		default:
			hasListed = true
		}
	}
	r.HasLateNotes = hasLacking && hasListed
	if hasLacking && p.unlistedLevel(r.Base) != intent.None { // only a section with generated notes gets another commit
		r.isLate = true
	}
}

// comesFromPullRequest reports whether a release pull request has raised the declared version to a final one. The sign
// is a section in the changelog with generated notes. The notes of changesets look handwritten, so any note then
// counts. Without that sign, a person has chosen the version, and it is never raised further.
func (p *planner) comesFromPullRequest(b *Base, section []changelog.Note) bool {
	_, hasNews := p.changes.News[b.Package] // the section then lists fragments, and not the changes
	if !b.raised || b.Last.IsZero() || b.Declared.IsPrerelease() || hasNews {
		return false
	}
	return slices.ContainsFunc(section, func(n changelog.Note) bool {
		return p.Changesets != nil || n.IsFromCommit() || n.Heading == changelog.HeadingDependencies
	})
}

// lateVersion returns the version that late changes of a level need, or zero. After 1.0.0, a late breaking change needs
// 2.0.0, although the pull request has written 1.0.1.
func (p *planner) lateVersion(b *Base, level intent.Level) version.Version {
	if level == intent.None {
		return version.Version{}
	}
	v, _ := b.Last.Increment(p.step([]*Base{b}, level)) // zero with an error, and the declared version then stays
	v, _ = skipWithdrawnLines([]*Base{b}, v)
	return v
}
