package plan

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// A version is never compatible against a sign of a break, unless somebody has stated that version.
// Most signs are true, but not all, and a major version cannot be undone either. So tesd neither
// counts a sign nor passes over it: it refuses until somebody has said which is meant.
// [Plan.findBreaks] lists the signs.

// checkBreaks refuses the releases that look compatible in spite of a sign of a break.
func (ch *checker) checkBreaks() error {
	if ch.Pinned != nil { // the first run has chosen the versions
		return nil
	}
	run := ch.run.byBase()
	compatible := make(map[*Base]version.Version)
	for b, r := range run {
		if b.looksCompatible(r.New) && !r.Private && !ch.isVouchedFor(b) {
			compatible[b] = r.New
		}
	}
	breaks, err := ch.findBreaks(compatible)
	if err != nil {
		return err
	}
	var signs, ifBreaking, ifCompatible []string
	for _, found := range breaks {
		r := run[found.Base]
		// Whoever has raised a version by hand has weighed the doubtful signs, but may have missed a
		// marked break. If one is marked and the version is still compatible, the settings want that.
		if !found.isMarked && (r.isStated || r.hasBreak) {
			continue
		}
		ch.breaks = append(ch.breaks, found)
		signs = append(signs, fmt.Sprintf("%s looks compatible, but %s", r, found.Sign))
		ifBreaking = append(ifBreaking, ch.howToBreak(r, found))
		ifCompatible = append(ifCompatible, ch.howToDeny(r, found))
	}
	if signs != nil {
		ch.refuse("%s.\nIf users must adapt, mark the breaking change:\n  %s\nIf nothing breaks, say so:\n  %s",
			strings.Join(sortedSet(signs), ", and\n"), strings.Join(sortedSet(ifBreaking), "\n  "), strings.Join(sortedSet(ifCompatible), "\n  "))
	}
	return nil
}

// looksCompatible reports whether users would get a version as a compatible update.
func (b *Base) looksCompatible(v version.Version) bool {
	last := b.LastFinal()
	return !last.IsZero() && v.HasLines() && !v.IsPrerelease() && sameLine(last, v)
}

// breakingLevel returns the lowest level that gives a package an incompatible version.
func (b *Base) breakingLevel() intent.Level {
	if b.LastFinal().Part(0) == 0 {
		return intent.Minor
	}
	return intent.Major
}

// isVouchedFor reports whether somebody has chosen a compatible version for a package: with an
// argument, with a footer that has not lapsed, or by lowering a proposal. An argument such as
// ui=patch does that too, but only for ui and its group, and not for the dependents that follow.
func (p *Plan) isVouchedFor(b *Base) bool {
	hasFooter := func(member *Base) bool {
		return slices.ContainsFunc(p.asked[member], func(i intent.Intent) bool {
			return i.Exact != "" && b.looksCompatible(b.Parse(i.Exact))
		})
	}
	group := p.Bases.members(b.VersionGroup)
	return p.isNamed(b) || slices.ContainsFunc(group, hasFooter) || slices.ContainsFunc(group, p.isLowered)
}

const emptyCommit = "git commit --allow-empty -m "

// howToBreak says how to give a release an incompatible version.
func (ch *checker) howToBreak(r *Release, found Break) string {
	level := r.Base.breakingLevel()
	switch {
	case ch.NamePackages():
		return "add the argument " + phrase.ShellQuote(r.EntityID+"="+level.String())
	case found.isMarked: // only a raised version can have overruled it
		next, _ := nextLine(r.Base.LastFinal())
		return fmt.Sprintf("raise %s to %s in the files that have %s", r.Base, next, r.New)
	case found.isUnread:
		return fmt.Sprintf("move %s to a name such as %s", found.File, path.Join(ch.Changesets.Dir, "my-change.md"))
	case found.isPicked:
		return "reword " + found.File + ", so that it counts as a new changeset"
	case ch.Changesets != nil:
		return fmt.Sprintf("add a changeset that gives %s the scope %s", r.Base, level)
	}
	return emptyCommit + phrase.ShellQuote("feat("+r.EntityID+")!: WHAT BREAKS")
}

// howToDeny says how to keep the version of a release.
func (ch *checker) howToDeny(r *Release, found Break) string {
	argument := phrase.ShellQuote(r.EntityID + "=" + r.NewVersion)
	switch {
	case ch.NamePackages():
		return "add the argument " + argument
	case ch.Changesets == nil:
		return emptyCommit + phrase.ShellQuote("chore("+r.EntityID+"): nothing breaks") + " -m " + phrase.ShellQuote("Release-As: "+r.NewVersion)
	case found.isUnread:
		return fmt.Sprintf("lower the scope in %s, or start its name with a dot if its change is for later", found.File)
	case found.isPicked:
		return "delete " + found.File
	case found.isMarked:
		return "lower the scope in " + found.File
	case found.File != "":
		return "take that announcement out of " + found.File
	case r.Base.TagsOnly:
		return "name each release in the arguments, including " + argument
	}
	return fmt.Sprintf("write the version %s into %s", r.New, r.Base.Manifest)
}

// hidesBreak reports whether a check has refused a release, because it only looks compatible.
func (p *Plan) hidesBreak(b *Base) bool {
	return slices.ContainsFunc(p.breaks, func(found Break) bool { return found.Base == b })
}

// warnOfUnreadChangesets reports the unread changesets that no refusal names.
func (ch *checker) warnOfUnreadChangesets() {
	for _, s := range ch.changes.Unread {
		isRefused := slices.ContainsFunc(ch.breaks, func(found Break) bool { return found.File == s.Path })
		if !isRefused && ch.Changesets.Contains(s.Path) { // see [Project.checkChangesetNames] for other folders
			ch.Warnings.add("%s", ch.DescribeUnread(s))
		}
	}
}

// DescribeUnread returns the warning about a file that has the content of a changeset, but not the name.
func (pr *Project) DescribeUnread(s *intent.Changeset) string {
	return fmt.Sprintf("%s looks like a changeset, but its name keeps it from being read. "+
		"If it should count, give it a name such as %s/my-change.md", s.Path, pr.Changesets.Dir)
}
