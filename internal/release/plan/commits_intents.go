package plan

import (
	"fmt"
	"slices"

	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// readCommits collects the intents of the commits since the last release of each package, newest first. The notes of the
// commits that an unpushed release covers go to that release.
func (p *planner) readCommits() {
	w := p.changes.Work
	p.verdicts = w.judge(p.changes.Fingerprints)
	for _, e := range w.entries {
		origin := w.merges.origin(e.Commit)
		for _, v := range p.verdicts[e] {
			if v.reason == "" {
				p.addIntents(v, origin)
			}
		}
	}
	p.warnOfWholeHistory(w.frontier)
}

// origin returns what the notes of a commit link to. A commit without a pull request has that of its merge.
func (m merges) origin(c *Commit) changelog.Origin {
	o := changelog.Origin{Commit: c.ID}
	if c.Intent != nil {
		o.Pull, o.Closes = c.Intent.Pull, c.Intent.Closes
	}
	for merge := m.of[c]; merge != nil && o.Pull == ""; merge = m.of[merge] {
		if merge.Intent != nil {
			o.Pull = merge.Intent.Pull
		}
	}
	if c.imported != nil { // its numbers are those of another repository
		o.Pull, o.Closes = "", nil
	}
	return o
}

// addIntents adds the intents of a commit that counts for a package.
func (p *planner) addIntents(v *verdict, origin changelog.Origin) {
	b, unpushed := v.base, p.changes.Work.frontier.unpushed[v.base]
	if v.stage < len(unpushed) {
		v.reason = "already released in " + unpushed[v.stage].Version.String()
	}
	for _, change := range v.changes {
		if change.Heading == "" || change.Heading == changelog.HeadingCommits && !p.listsAllCommits(b) {
			continue
		}
		i := intent.Intent{Level: b.levelOf(change), Exact: change.Exact, Breaking: change.Breaking, Note: change.Note(p.links, origin)}
		if v.reason != "" {
			r := unpushed[v.stage]
			p.unpushedNotes[r] = append(p.unpushedNotes[r], i.Note)
			continue
		}
		// A commit cannot be corrected, so a bad footer must not block all releases.
		if i.Exact != "" && !b.canReach(i.Exact) {
			p.Warnings.add("commit %.7s: ignoring \"Release-As: %s\", which is not a version above %s@%s", v.ID, i.Exact, b, version.Max(b.Last, b.Declared))
			i.Exact = ""
		}
		p.intents[b] = append(p.intents[b], i)
		if v.stage == len(unpushed) && p.changes.Work.frontier.hasCandidate[b] {
			p.inCandidate[b] = append(p.inCandidate[b], i.Note)
		}
		if asksForRelease := i.Level != intent.None || i.Exact != ""; asksForRelease && v.stage > len(unpushed) {
			p.changedSinceCandidate[b] = true
		}
	}
}

// listsAllCommits reports whether the notes of a package include the commits that are not conventional.
func (p *planner) listsAllCommits(b *Base) bool {
	return b.Past != nil && (p.NamePackages() || b.byArgument)
}

// levelOf returns the level that a change has for a package.
func (b *Base) levelOf(change intent.Change) intent.Level {
	if b.from.Part(0) == 0 {
		return change.LevelBelowOne
	}
	return change.Level
}

// canReach reports whether a text is a version that the next release can have.
func (b *Base) canReach(text string) bool {
	v, err := b.Versioning.Parse(text)
	if err != nil || v.Compare(b.Last) <= 0 {
		return false
	}
	return v.Compare(b.from) >= 0 || !b.pending.IsZero() || b.TagsOnly
}

// warnOfWholeHistory names the packages without a release in a repository that has tags, because those may be theirs.
func (p *planner) warnOfWholeHistory(f *frontier) {
	if len(p.Tags.ByName) == 0 || p.NamePackages() {
		return
	}
	unreleased := slices.DeleteFunc(slices.Clone(p.List), func(b *Base) bool {
		return !f.unanchored[b] || p.intents[b] == nil || b.Excluded || b.candidate
	})
	if len(unreleased) > 0 {
		p.Warnings.add("found no release tag of %s, so the whole history counts. To change that, set tag, baseline or release under packages.%s in %s",
			phrase.List(unreleased), unreleased[0], config.FileName)
	}
}

// warnOfCommits reports the commits that count for less than their authors may expect.
func (p *planner) warnOfCommits() {
	if p.changes.Work == nil || p.NamePackages() || p.Pinned != nil {
		return
	}
	unclear := 0
	corrected := make(map[*Base]intent.Level) // by later empty commits
	for _, e := range p.changes.Work.entries {
		if e.newToAll && e.hasChanges() && e.imported == nil {
			p.warnOfNoPackage(e)
		}
		var bases []*Base
		for _, v := range p.verdicts[e] {
			if v.reason == "" && !v.base.Excluded {
				bases = append(bases, v.base)
			}
		}
		if bases == nil {
			continue
		}
		if p.changes.Work.isUnclear(e.Commit) {
			unclear++
		}
		if e.isEmpty {
			for _, b := range bases {
				corrected[b] = max(corrected[b], e.Intent.Changes[0].Level)
			}
		}
		if u := e.Intent.Uncounted; u != nil {
			p.warnOfUncounted(e.Commit, slices.DeleteFunc(bases, func(b *Base) bool { return corrected[b] >= u.Level }))
		}
	}
	const advice = `no conventional title, and will not start a release; "tesd plan --explain" lists all commits. ` +
		`If that is normal here, set commits.types to {"*": none} in ` + config.FileName
	if unclear == 1 {
		p.Warnings.add("1 commit has %s", advice)
	} else if unclear > 1 {
		p.Warnings.add("%d commits have %s", unclear, advice)
	}
}

// warnOfNoPackage reports a commit that counts for no package, if its author has clearly expected a release.
func (p *planner) warnOfNoPackage(e *entry) {
	if e.isEmpty && slices.ContainsFunc(e.Intent.Changes, intent.Change.StartsRelease) {
		p.Warnings.add(`commit %.7s changes no file, so it counts for no package. Name the package as its scope, as in "fix(%s): ..."`, e.ID, p.List[0])
	} else if slices.ContainsFunc(e.Intent.Changes, func(c intent.Change) bool { return c.Exact != "" }) {
		p.Warnings.add("commit %.7s: ignoring Release-As, because the commit touches no package", e.ID)
	}
}

// isUnclear reports whether neither a commit nor a merge that brought it in says what kind of change it is.
func (w *Work) isUnclear(c *Commit) bool {
	return len(c.Parents) < 2 && !c.Intent.Understood && w.describingMerge(c) == nil
}

// describingMerge returns the closest merge with a conventional title that brought a commit in, or nil.
func (w *Work) describingMerge(c *Commit) *Commit {
	merge := w.merges.of[c]
	for merge != nil && !(merge.hasChanges() && merge.Intent.Understood) {
		merge = w.merges.of[merge]
	}
	return merge
}

// warnOfUncounted reports a line of a commit that asks for more than its packages get from the commit.
func (p *planner) warnOfUncounted(c *Commit, bases []*Base) {
	u := c.Intent.Uncounted
	i := slices.IndexFunc(bases, func(b *Base) bool { return p.moves[b] == nil || p.moves[b].level < u.Level })
	if len(bases) == 0 || i < 0 && u.Level < intent.Major { // the line would change nothing
		return
	}
	b := bases[max(i, 0)]
	title := map[intent.Level]string{intent.Patch: "fix(%s)", intent.Minor: "feat(%s)", intent.Major: "feat(%s)!"}[u.Level]
	advice := fmt.Sprintf(`add an empty commit such as "`+title+`: ..."`, b)
	if u.Squashed {
		p.Warnings.add("commit %.7s counts by its title, but its body has %.80q. If that should count, %s", c.ID, u.Line, advice)
	} else {
		p.Warnings.add("commit %.7s looks like a breaking change, but %.80q does not mark one. If it is one, %s", c.ID, u.Line, advice)
	}
}
