package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// People also announce a breaking change in forms that do not count, such as a heading in the
// changelog. Most such announcements are true, but not all. So tesd neither counts them nor passes
// over them: it refuses a compatible version until somebody has said which is meant.

// A Break is the announcement of a breaking change that a release does not count.
type Break struct {
	Release *Release
	Sign    string // where it is, as in `commit 1f34658 has "Breaking: ..."`
}

// MayHideBreak reports whether users would get a release as a compatible update, although nobody
// has said that it is one. A marked break is exempt, because the settings decide its version.
func (p *Plan) MayHideBreak(r *Release) bool {
	isChosen := r.isStated || r.hasBreak || p.Bases.NamePackages() || p.isNamed(r.Base)
	return r.Base.looksCompatible(r.New) && !isChosen && !r.Private
}

// looksCompatible reports whether users would get a version as a compatible update.
func (b *Base) looksCompatible(v version.Version) bool {
	last := b.LastFinal()
	return !last.IsZero() && v.HasLines() && !v.IsPrerelease() && sameLine(last, v)
}

// dropOutdatedFooters takes the verdicts of the packages that share a version. A footer Release-As
// with a compatible version vouches only for the commits that its author had, so it lapses with a
// later break.
func (j *judge) dropOutdatedFooters(verdicts []*verdict) {
	breaks := slices.DeleteFunc(slices.Clone(verdicts), func(v *verdict) bool { return !v.hasBreak() })
	for _, v := range verdicts {
		for i, change := range v.changes {
			if change.Exact == "" || !v.base.canReach(change.Exact) {
				continue
			}
			var hidden []*Commit
			for _, other := range breaks {
				if other.base.looksCompatible(v.base.Parse(change.Exact)) {
					hidden = append(hidden, other.Commit)
				}
			}
			if j.ancestry.between(hidden, v.Commit) != nil {
				v.changes = slices.Clone(v.changes) // other packages share them
				v.changes[i].Exact = ""
				v.lapsed = change.Exact
			}
		}
	}
}

// hasBreak reports whether a commit that counts for a release marks or announces a break.
func (v *verdict) hasBreak() bool {
	isMarked := slices.ContainsFunc(v.changes, func(c intent.Change) bool { return c.Breaking })
	isAnnounced := v.Parsed() != nil && v.Parsed().UncountedBreak != ""
	return v.counts() && !v.base.Excluded && (isMarked || isAnnounced)
}

// checkBreaks refuses the releases with a commit that announces a break.
func (ch *checker) checkBreaks() {
	if ch.changes.Work == nil {
		return
	}
	var breaks []Break
	run := ch.run.byBase()
	for _, c := range ch.changes.Work.commits {
		if c.Parsed() == nil || c.Parsed().UncountedBreak == "" {
			continue
		}
		for _, b := range ch.countsFor(c.Commit) {
			if r := run[b]; r != nil && ch.MayHideBreak(r) {
				breaks = append(breaks, Break{r, fmt.Sprintf("commit %.7s has %.80q", c.ID, c.Parsed().UncountedBreak)})
			}
		}
	}
	ch.RefuseBreaks(breaks)
}

// RefuseBreaks adds the announced breaks, if any, to [Plan.Refusals].
func (p *Plan) RefuseBreaks(breaks []Break) {
	if breaks == nil {
		return
	}
	var signs, marks, statements []string
	for _, b := range breaks {
		r := b.Release
		signs = append(signs, fmt.Sprintf("%s looks compatible, but %s", r, b.Sign))
		const commit = "\n  git commit --allow-empty -m "
		marks = append(marks, commit+phrase.ShellQuote("feat("+r.EntityID+")!: WHAT BREAKS"))
		statements = append(statements, commit+phrase.ShellQuote("chore("+r.EntityID+"): nothing breaks")+
			" -m "+phrase.ShellQuote("Release-As: "+r.NewVersion))
	}
	advice := "If users must adapt, mark the breaking change:" + strings.Join(sortedSet(marks), "") +
		"\nIf nothing breaks, state the version:" + strings.Join(sortedSet(statements), "")
	if p.Bases.Changesets != nil { // only a changelog can be the sign
		advice = "If users must adapt, add a changeset with the scope major, or minor below 1.0. If nothing breaks, change that heading."
	}
	p.refusals = append(p.refusals, Conflictf("%s.\n%s", strings.Join(slices.Compact(signs), ", and\n"), advice))
}
