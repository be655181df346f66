package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// This file chooses the way out if another commit has released a version. Two easy ways can do harm. --next-free gives a
// higher version to code that lacks the other release. And a merge brings today's code into an older line. So both are
// advised only on the default branch. A detached HEAD of an unknown branch may be a hotfix too.

const pullAdvice = `Run "git pull --tags" to get that release`

// releasedAdvice returns the way out if the step of a package leads to the version v, which another commit has released.
func (s *solver) releasedAdvice(b *Base, v version.Version, step version.Step) string {
	cause := s.moves[b].cause
	tag, isTagged := b.Tags.Find(b.highestPatch(v))
	start := "a branch that starts at " + cmp.Or(tag.Name, "its highest patch")
	switch {
	case v.Compare(b.Last) < 0 && isPrereleaseOf(b.Last, v.Final()): // such as alpha.0 after rc.0
		return fmt.Sprintf("This branch also has %s, which sorts higher, and no lower pre-release can follow that. "+
			"Use its name or one that sorts later, or release %s and merge it into this branch", b.Last, v.Final())
	case slices.ContainsFunc(b.Past, func(r *PastRelease) bool { return r.Version.Compare(v) == 0 }):
		return "This branch has that release. If the index lacks it, " + s.adviseOnNextVersions([]need{{member: b}})
	case s.needsPull(b, v):
		return pullAdvice
	case v.IsPrerelease():
		return "Pull that release if it comes from this branch. Otherwise pass another name to --preid"
	case s.Branch.IsDefault:
		return s.catchUpAdvice(b, v)
	case b.failed && b.Declared.StepTo(v) == version.Patch: // b moves even without a change or a dependency
		return fmt.Sprintf("This branch still has the failed %s. If it maintains an older line, set packages.%s.release to false there, "+
			"or make the fix on %s. Otherwise merge the default branch", b.Declared, b, start)
	case cause != nil && cause.VersionGroup != b.VersionGroup: // b only follows the package that has the hotfix
		return fmt.Sprintf(`If this branch maintains an older line, leave the dependents out with "dependents: never" in its %s. `+
			"Otherwise merge the default branch.\n"+
			"A dependent that is left out keeps the unfixed version that it pins; to fix %s too, repeat the fix on %s", config.FileName, b, start)
	case !v.HasLines() && isTagged: // every level gives the same version
		return "If this branch maintains an older release, make the fix on " + start + ". Otherwise merge the default branch"
	case step.Scope == version.Minor, step.Scope == version.Major:
		return fmt.Sprintf("If this branch maintains an older line, release a patch: %s. Otherwise merge the default branch", s.patchAdvice(b))
	case isTagged, b.Elsewhere.Get(v) != nil:
		return "Pull that release if it comes from this branch. Otherwise make the fix on " + start
	}
	return pullAdvice
}

// highestPatch returns the release that a further fix in the line of v must follow, such as a tagged 1.5.3 for 1.5.1.
func (b *Base) highestPatch(v version.Version) version.Version {
	line := v.ParentLine() // narrower than a patch for 2025.11.1 or 5.9.0.1004
	for _, tag := range b.Tags {
		isPatch := v.StepTo(tag.Version) == version.Patch && line.Contains(tag.Version)
		if isPatch && !tag.Version.IsPrerelease() && !b.History.Get(tag.Version).Is(Reverted) {
			v = version.Max(v, tag.Version)
		}
	}
	return v
}

// needsPull reports whether the release of a version may simply be ahead of HEAD on the same branch. That is so if the
// remote branch has further commits, or if the cluster says that this branch has made a release whose tag the clone lacks.
func (bs *Bases) needsPull(b *Base, v version.Version) bool {
	if bs.Branch.Fetched != "" && !bs.Ancestry.Contains(bs.Branch.Fetched) {
		return true
	}
	a := b.History.Get(v)
	return a != nil && a.Branch != "" && a.Branch == bs.Branch.Name && !b.Tags.Has(v)
}

// catchUpAdvice returns the way out if the default branch lacks the release of a version, such as that of a hotfix.
// That is a pull if the clone is behind or lacks the tag, and otherwise a merge. A package without tags merges the source.
// A hotfix may have left packages out with a setting, which must not reach the default branch.
func (bs *Bases) catchUpAdvice(b *Base, v version.Version) string {
	tag, _ := b.Tags.Find(v)
	release := tag.Name
	if a := b.Allocation(v); a != nil && b.Untagged {
		release = cmp.Or(release, a.Ref)
	}
	if release == "" || bs.needsPull(b, v) {
		return pullAdvice
	}
	return fmt.Sprintf(`This branch lacks that release, so run "%s". `+
		"Pass --next-free only if the branch already has its changes, as after a cherry-pick.\n"+
		`If the merge changes "release" or "dependents" in %s, undo that change before you push`,
		phrase.ShellCommand("git", "merge", release), config.FileName)
}

// recordedAdvice returns the way out for a version that was bumped or recorded, and that has no tag in this clone. It may
// be a mistake.
func (bs *Bases) recordedAdvice(a *Allocation) string {
	advice := bs.orNextFree(fmt.Sprintf(`run "tesd revert %d" if that was a mistake`, a.Revision))
	if a.Ref == "" {
		return "It was bumped or recorded without a commit; " + advice
	}
	return `It was bumped or recorded. Run "git pull --tags" if it has a tag, ` + advice
}

// orNextFree adds --next-free to some advice on the default branch. No other branch can be trusted to have the code for a
// higher version.
func (bs *Bases) orNextFree(advice string) string {
	if bs.Branch.IsDefault {
		return advice + ", or else pass --next-free to take the next free version"
	}
	return advice
}
