package plan

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// A statement is a commit for which somebody has chosen a compatible version: that of a footer
// Release-As, or the one for which a pull request was proposed whose version a person has chosen.

// covers reports whether a statement answers a sign of a break. It does if it contains the sign,
// because its author cannot have weighed any other. old has its copies of the signs' files.
func (p *Plan) covers(statement string, found Break, old OldFiles) bool {
	a := &p.Bases.Ancestry
	if c := a.Get(statement); c == nil || a.between(found.commits, c) != nil {
		return false
	}
	return !slices.ContainsFunc(found.withCauses(), func(sign Break) bool {
		content, exists := old[statement+":"+sign.File]
		return sign.IsIn != nil && !(exists && sign.IsIn(content))
	})
}

func (found Break) withCauses() []Break { return append([]Break{found}, found.causes...) }

// withoutCovered returns the signs that none of the statements about their packages covers.
func (p *Plan) withoutCovered(breaks []Break) (_ []Break, err error) {
	var names []string
	for _, found := range breaks {
		for _, statement := range p.statements(found) {
			for _, sign := range found.withCauses() {
				names = append(names, statement+":"+sign.File)
			}
		}
	}
	names = slices.DeleteFunc(sortedSet(names), func(name string) bool { return strings.HasSuffix(name, ":") })
	var old OldFiles
	if len(names) > 0 && p.changes.ReadOld != nil {
		old, err = p.changes.ReadOld(names)
	}
	return slices.DeleteFunc(breaks, func(found Break) bool {
		isAnswer := func(statement string) bool { return p.covers(statement, found, old) }
		return slices.ContainsFunc(p.statements(found), isAnswer)
	}), err
}

// statements returns those about the package of a sign, or about another member of its group. A
// misnamed fragment outlives the release of its change, so that release answers it too.
func (p *Plan) statements(found Break) (commits []string) {
	b := found.Base
	if tag, isTagged := b.Tags.Find(b.LastFinal()); isTagged && found.isMisnamed {
		commits = append(commits, tag.Commit)
	}
	for _, member := range p.Bases.members(b.VersionGroup) {
		for _, i := range p.asked[member] {
			if i.Exact != "" && b.looksCompatible(b.Parse(i.Exact)) {
				commits = append(commits, i.Commit)
			}
		}
	}
	if entry, isStated := p.statingProposal(b); isStated {
		commits = append(commits, entry.Commit)
	}
	return commits
}

// footerCommit returns the commit for which a footer was written. A revert can bring it back later.
func (p *Plan) footerCommit(v *verdict) string {
	if slices.ContainsFunc(v.Parsed().Changes, func(c intent.Change) bool { return c.Exact != "" }) {
		return v.ID
	}
	return p.changes.Work.firstOriginal(v.Commit).ID
}

// statingProposal returns the entry in which an argument or a reviewer has chosen the version of a
// package or its group.
func (p *Plan) statingProposal(b *Base) (entry Proposed, found bool) {
	if entry := p.Bases.proposed(b); entry.Named {
		return entry, true
	}
	group := p.Bases.members(b.VersionGroup)
	if i := slices.IndexFunc(group, p.isLowered); i >= 0 {
		return p.Bases.OpenProposal[group[i].ID], true
	}
	return Proposed{}, false
}

// dropOutdatedFooters takes the verdicts of the packages that share a version. A footer Release-As
// with a compatible version lapses unless it covers their breaks, so a later "feat!" still gives a
// major version.
func (p *Plan) dropOutdatedFooters(verdicts []*verdict) {
	breaks := slices.DeleteFunc(slices.Clone(verdicts), func(v *verdict) bool { return !v.hasBreak() })
	for _, v := range verdicts {
		for i, change := range v.changes {
			if change.Exact == "" || !v.base.canReach(change.Exact) {
				continue
			}
			var found Break
			for _, other := range breaks {
				if other.base.looksCompatible(v.base.Parse(change.Exact)) {
					found.commits = append(found.commits, other.Commit)
				}
			}
			if !p.covers(p.footerCommit(v), found, nil) {
				v.changes = slices.Clone(v.changes) // other packages share them
				v.changes[i].Exact = ""
			}
		}
	}
}
