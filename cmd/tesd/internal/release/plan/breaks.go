package plan

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// This file finds the signs of breaking changes, which [checker.checkBreaks] judges.

// A Break is a sign that the next version of a package breaks its users.
type Break struct {
	Base *Base
	Sign string // where it is, as in `commit 1f34658 has "Breaking: ..."`
	File string // the changeset, changelog or news fragment that has it, if any

	isMarked bool // a commit or a changeset that counts asks for an incompatible version
	isUnread bool // File is one of [Changes.Unread]
	isPicked bool // File is a changeset that has been released before
}

// findBreaks returns the signs that speak against the next versions of some packages.
func (p *Plan) findBreaks(next map[*Base]version.Version) (breaks []Break, err error) {
	if len(next) == 0 {
		return nil, nil
	}
	if p.changes.FindBreaks != nil {
		breaks, err = p.changes.FindBreaks(next, p.Releases)
	}
	breaks = slices.Concat(breaks, p.breaksOfCommits(next), p.breaksOfChangesets(), p.breaksOfNews())
	return slices.DeleteFunc(breaks, func(found Break) bool { return next[found.Base].IsZero() }), err
}

// isBreakOf reports whether a change is breaking, and the settings give it an incompatible version.
func isBreakOf(b *Base, c intent.Change) bool { return c.Breaking && b.levelOf(c) >= b.breakingLevel() }

// breaksOfCommits returns the signs in the unreleased commits.
func (p *Plan) breaksOfCommits(next map[*Base]version.Version) (breaks []Break) {
	w := p.changes.Work
	if w == nil {
		return nil
	}
	for _, c := range w.commits {
		for _, v := range p.verdicts[c.Commit] {
			b := v.base
			i := slices.IndexFunc(v.changes, func(change intent.Change) bool { return isBreakOf(b, change) })
			switch {
			case b.Excluded, v.unpushed != nil:
			case i >= 0 && v.counts():
				sign := fmt.Sprintf("commit %.7s marks the breaking change %.80q", c.ID, v.changes[i].Description)
				breaks = append(breaks, Break{Base: b, Sign: sign, isMarked: true})
			case v.doubt() != "":
				breaks = append(breaks, Break{Base: b, Sign: fmt.Sprintf("commit %.7s %s", c.ID, v.doubt())})
			}
		}
	}
	for _, c := range w.unplacedBreaks() {
		for b := range next {
			if slices.ContainsFunc(c.Parsed().Changes, func(change intent.Change) bool { return isBreakOf(b, change) }) {
				breaks = append(breaks, Break{Base: b, Sign: fmt.Sprintf("the empty commit %.7s marks a breaking change, and names no package", c.ID)})
			}
		}
	}
	return breaks
}

// doubt says why a commit may break a package although that does not count, or returns "".
func (v *verdict) doubt() string {
	switch {
	case v.mayRestoreBreak:
		return "may bring back a breaking change"
	case !v.counts(), v.Parsed() == nil:
	case v.Parsed().UncountedBreak != "":
		return fmt.Sprintf("has %.80q", v.Parsed().UncountedBreak)
	case v.Parsed().CanceledBreak != "" && !v.isEmpty: // nothing shows whether the revert was complete
		return fmt.Sprintf("squashes the breaking change %.80q with its revert", v.Parsed().CanceledBreak)
	}
	return ""
}

// mayRestoreBreak reports whether a commit that was dropped as a copy reapplies a breaking change to
// a file that has changed since the release. If its original was undone again, a merge of the copy
// brings the change back, and other edits of the file hide that from [judge.keepRemaining].
func (j *judge) mayRestoreBreak(v *verdict) bool {
	if v.counts() || !v.saysRevert() || !slices.ContainsFunc(v.changes, func(c intent.Change) bool { return isBreakOf(v.base, c) }) {
		return false
	}
	if j.whyReleased(v) == "" && j.copyOf[v.Commit] == nil {
		return false
	}
	since, isKnown := j.sinceRelease(v.base)
	return !isKnown || slices.ContainsFunc(j.files[v.Diff()], func(own FileChange) bool {
		return slices.ContainsFunc(j.spans[since], func(f FileChange) bool { return f.Path == own.Path })
	})
}

// unplacedBreaks returns the empty commits that mark a breaking change, but name no package. Such a
// commit is answered once a later one marks a break of any package.
func (w *Work) unplacedBreaks() (unplaced []*Commit) {
	var placed []*Commit
	for _, c := range w.commits {
		isUnreleased := c.newTo != nil || c.lacksPackage
		if !isUnreleased || !c.hasChanges() || c.imported != nil || !slices.ContainsFunc(c.Parsed().Changes, isBreaking) {
			continue
		}
		isAnswer := func(later *Commit) bool { return w.ancestry.between([]*Commit{c.Commit}, later) == nil }
		if c.newTo != nil {
			placed = append(placed, c.Commit)
		} else if c.isEmpty && !slices.ContainsFunc(placed, isAnswer) && !w.ancestry.isReverted(c.Commit) {
			unplaced = append(unplaced, c.Commit)
		}
	}
	return unplaced
}

func isBreaking(c intent.Change) bool { return c.Breaking }

// dropOutdatedFooters takes the verdicts of the packages that share a version. A footer Release-As
// with a compatible version vouches only for the commits that its author had, so it lapses with a
// later break. unplaced is the result of [Work.unplacedBreaks].
func (j *judge) dropOutdatedFooters(verdicts []*verdict, unplaced []*Commit) {
	breaks := slices.DeleteFunc(slices.Clone(verdicts), func(v *verdict) bool { return !v.hasBreak() })
	for _, v := range verdicts {
		for i, change := range v.changes {
			if change.Exact == "" || !v.base.canReach(change.Exact) {
				continue
			}
			var hidden []*Commit
			if v.base.looksCompatible(v.base.Parse(change.Exact)) {
				hidden = slices.Clone(unplaced)
			}
			for _, other := range breaks {
				if other.base.looksCompatible(v.base.Parse(change.Exact)) {
					hidden = append(hidden, other.Commit)
				}
			}
			if j.ancestry.between(hidden, v.Commit) != nil {
				v.changes = slices.Clone(v.changes) // other packages share them
				v.changes[i].Exact = ""
			}
		}
	}
}

// hasBreak reports whether a commit marks a break that counts, or is a sign of one.
func (v *verdict) hasBreak() bool {
	isMarked := v.counts() && slices.ContainsFunc(v.changes, isBreaking)
	return !v.base.Excluded && (isMarked || v.doubt() != "")
}

// breaksOfChangesets returns the changesets that ask for an incompatible version, whether or not
// the plan uses them. Below 1.0, the scope minor is how a changeset marks a break.
func (p *Plan) breaksOfChangesets() (breaks []Break) {
	add := func(s *intent.Changeset, released map[*Base]string, found Break) {
		for b, level := range p.Bases.levelsOf(s) {
			if level >= b.breakingLevel() && released[b] == "" {
				found.Base, found.File = b, s.Path
				breaks = append(breaks, found)
			}
		}
	}
	for _, s := range p.changesets {
		add(s.Changeset, s.reasons, Break{Sign: s.Path + " asks for an incompatible version", isMarked: true})
		if s.picked {
			add(s.Changeset, nil, Break{Sign: "a copy of the commit that added " + s.Path + " may bring back its breaking change", isPicked: true})
		}
	}
	for _, s := range p.changes.Waiting {
		add(s, nil, Break{Sign: s.Path + " asks for an incompatible version", isMarked: true})
	}
	for _, s := range p.changes.Unread {
		if !isParked(s.Path) {
			add(s, nil, Break{Sign: s.Path + " asks for an incompatible version, and is not read", isUnread: true})
		}
	}
	return breaks
}

// isParked reports whether an unread changeset is plainly meant not to count. It is a document such
// as README.md, or somebody has put a dot before its name or that of its subfolder.
func isParked(name string) bool {
	_, below, _ := strings.Cut(name, ".changeset/")
	isDocument := path.Ext(name) == ".md" && !intent.MayBeChangeset(path.Base(name))
	return isDocument || strings.Contains("/"+below, "/.")
}

// breaksOfNews returns the news fragments that announce a break.
func (p *Plan) breaksOfNews() (breaks []Break) {
	for pkg, news := range p.changes.News {
		for _, f := range news.Fragments {
			if news.Settings.AnnouncesBreak(f) {
				breaks = append(breaks, Break{Base: p.Bases.Of(pkg), Sign: f.Path + " announces a breaking change", File: f.Path})
			}
		}
	}
	return breaks
}
