package plan

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A request is a commit that marks a break or states a version, or a changeset. One that no package
// takes stops every release. If some packages went on, it would soon be behind their tags, and its
// change would go out under another version. Arguments decide the versions instead, so they pass.

// stop refuses all releases because of a request. If none is due, it warns.
func (ch *checker) stop(problem, advice string) {
	if ch.FollowsArguments() || ch.Pinned != nil {
		return
	}
	ch.isStopped = true
	if len(ch.Releases) == 0 {
		ch.Warnings.add("%s.\n%s", problem, advice)
	} else {
		ch.refuse("%s, so %s must wait.\n%s", problem, phrase.List(ch.Releases), advice)
	}
}

func isRequest(c intent.Change) bool { return c.Breaking || c.Exact != "" }

// checkLostRequests stops at each commit that asks in vain. A commit cannot be corrected, so a
// later one answers it.
func (ch *checker) checkLostRequests() {
	if ch.changes.Work == nil {
		return
	}
	for _, c := range ch.changes.Work.commits {
		footer, isLost := ch.lostRequest(c)
		if !isLost || ch.isAnswered(c) || ch.Ancestry.isReverted(c.Commit) {
			continue
		}
		b := ch.List[0] // the advice needs an example
		if len(c.packages) > 0 {
			b = ch.Of(c.packages[0])
		} else if len(ch.Releases) > 0 {
			b = ch.Releases[0].Base
		}
		ch.stop(describeLost(c, footer, b), adviseOnLost(footer, b))
	}
}

// lostRequest reports whether a commit asks for something that no package takes, and returns the
// text of its footer if that is what is lost. A release of one of its packages settles it.
func (ch *checker) lostRequest(c *workCommit) (footer string, isLost bool) {
	verdicts := ch.verdicts[c.Commit]
	isSettled := func(v *verdict) bool { return !v.counts() }
	var changes []intent.Change
	switch {
	case c.imported != nil, len(verdicts) < len(c.packages), slices.ContainsFunc(verdicts, isSettled):
		return "", false
	case verdicts != nil:
		changes = verdicts[0].changes
	case c.lacksPackage && c.hasChanges():
		changes = c.Parsed().Changes
	default:
		return "", false
	}
	for _, change := range changes {
		if change.Exact != "" && !ch.isTaken(c, change) {
			return change.Exact, true
		}
	}
	isBreak := slices.ContainsFunc(changes, isBreaking) || c.Parsed().UncountedBreak != ""
	return "", isBreak && c.lacksPackage && c.isEmpty // a "ci!:" may be about other files
}

// isTaken reports whether a change is a request that a package of its commit takes. A footer must
// name a version that the package can get, or has had, as when a squash repeats an old footer.
func (ch *checker) isTaken(c *workCommit, change intent.Change) bool {
	return isRequest(change) && slices.ContainsFunc(c.packages, func(p *Package) bool {
		b := ch.Of(p)
		v, err := b.Versioning.Parse(change.Exact)
		hasHad := err == nil && (b.WasReleased(change.Exact) || v.Compare(b.Last) == 0)
		return change.Exact == "" || b.Excluded || b.canReach(change.Exact) || hasHad
	})
}

// isAnswered reports whether a later commit makes a request that is taken. If the lost one changes
// packages, the answer must be about one of those.
func (ch *checker) isAnswered(lost *workCommit) bool {
	isConcerned := func(p *Package) bool { return len(lost.packages) == 0 || slices.Contains(lost.packages, p) }
	return slices.ContainsFunc(ch.changes.Work.commits, func(c *workCommit) bool {
		isTaken := func(change intent.Change) bool { return ch.isTaken(c, change) }
		if !slices.ContainsFunc(c.packages, isConcerned) || !slices.ContainsFunc(c.Parsed().Changes, isTaken) {
			return false
		}
		return ch.Ancestry.between([]*Commit{lost.Commit}, c.Commit) == nil && !ch.Ancestry.isReverted(c.Commit)
	})
}

func describeLost(c *workCommit, footer string, b *Base) string {
	switch {
	case footer == "":
		return fmt.Sprintf("the empty commit %.7s has a breaking change, but names no package", c.ID)
	case c.lacksPackage:
		return fmt.Sprintf(`commit %.7s has "Release-As: %s", but counts for no package`, c.ID, footer)
	}
	return fmt.Sprintf(`commit %.7s has "Release-As: %s", which is not a version above %s@%s`, c.ID, footer, b, b.current())
}

// adviseOnLost says how to answer a request for a package. A footer with its last version asks for
// nothing, so it lifts no other check.
func adviseOnLost(footer string, b *Base) string {
	command := markCommand(b)
	if footer != "" && b.canReach(footer) {
		command = footerCommand(b, "state the version", footer)
	} else if footer != "" {
		command = footerCommand(b, "state the version", "VERSION")
	}
	advice := "Repeat it for the package that is meant, as in:\n  " + command
	if !b.Last.IsZero() {
		advice += "\nIf it was a mistake, state the version that is already released:\n  " + footerCommand(b, "withdraw a request", b.Last.String())
	}
	return advice
}

// checkUnreadChangesets stops at each changeset that asks for a release, but is not read.
func (ch *checker) checkUnreadChangesets() {
	for _, s := range ch.changes.Unread {
		if len(ch.levelsOf(s)) > 0 && !isParked(s.Path) {
			advice := "Give it a name such as " + path.Join(ch.Changesets.Dir, "my-change.md") + ". If it is for later, start its name with a dot"
			ch.stop(s.Path+" looks like a changeset, but its name keeps it from being read", advice)
		}
	}
}

// isParked reports whether an unread changeset is plainly meant not to count. It is a document such
// as README.md, or somebody has put a dot before its name or that of its subfolder.
func isParked(name string) bool {
	_, below, _ := strings.Cut(name, ".changeset/")
	isDocument := path.Ext(name) == ".md" && !intent.MayBeChangeset(path.Base(name))
	return isDocument || strings.Contains("/"+below, "/.")
}
