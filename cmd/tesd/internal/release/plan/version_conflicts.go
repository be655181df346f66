package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// firstFree returns v, or else the next version that is free for all packages of a set.
//
// A version that is used up is skipped by the smallest step, so a failed 1.1.0 leads to 1.1.1. A version that another
// commit has is a conflict, and so is a used-up version that an argument has named. --next-free skips those too: if
// another commit has 1.1.0, a minor step gives 1.2.0.
func (s *solver) firstFree(set []*Base, v version.Version, step version.Step, named bool) (version.Version, error) {
	if !v.IsPrerelease() && !s.isExact(set, v) {
		v = version.Max(v, maxVersion(set, s.retractedMinimum))
	}
	for {
		var conflict error
		skip := version.Step{Scope: version.Next, Time: step.Time}
		for _, b := range set {
			usedUp, err := s.checkFree(b, version.Adopt(b.Versioning, v.String()), step)
			if err == nil {
				continue
			}
			usedUp = usedUp || b.taken // a further hotfix must not strand the merge again
			if !s.NextFree && (named || !usedUp) {
				return v, err
			}
			conflict = cmp.Or(conflict, err)
			if !usedUp {
				skip = step
			}
		}
		if conflict == nil {
			return v, s.checkNotRetracted(set, v)
		}
		if v.IsPrerelease() {
			skip.Scope = version.Prerelease
		}
		next, err := v.Increment(skip)
		if err != nil || next.Compare(v) <= 0 {
			return v, conflict
		}
		v = next
	}
}

// isExact reports whether a package of a set asks for the version v itself, and not for a level.
func (s *solver) isExact(set []*Base, v version.Version) bool {
	return slices.ContainsFunc(set, func(b *Base) bool { return s.moves[b].exact.Compare(v) == 0 })
}

// checkFree returns a [*ConflictError] if a tag or the history already has a version of a package. usedUp is set if
// that release has failed, is retracted or was withdrawn, so that there is nothing to pull or to wait for.
func (s *solver) checkFree(b *Base, v version.Version, step version.Step) (usedUp bool, err error) {
	conflict := func(what, origin, advice string) error {
		return Conflictf("%s@%s %s (%s).\n%s.", b, v, what, origin, advice)
	}
	chooseAnother := s.orNextFree("Choose another version with " + phrase.ShellQuote(b.ID+"=VERSION"))
	if b.IsRetracted(v) && (b.Tags.Has(v) || b.IgnoredTags.Has(v)) {
		return true, Conflictf("%s@%s is taken: its tag exists, although it is retracted.\n%s.", b, v, chooseAnother)
	}
	for _, tag := range b.Tags {
		isSibling := v.IsPrerelease() && isPrereleaseOf(tag.Version, v.Final()) && tag.Version.Compare(v) != 0
		if isSibling && b.SpellsAlike(tag.Version.String(), v.String()) {
			return true, Conflictf("%s@%s is taken: Python cannot tell it from %s.\n%s.", b, v, tag.Version, chooseAnother)
		}
	}
	a := b.Allocation(v)
	if tag, ok := b.IgnoredTags.Find(v); ok && (a == nil || a.IsRecorded()) {
		err := Conflictf("%s@%s is taken: tag %s exists, although it is ignored.\n%s.", b, v, tag.Name, chooseAnother)
		return b.disownedInHead.Has(v), err
	}
	tag, isTagged := b.Tags.Find(v)
	if !isTagged { // an ignored tag counts too, because its name is taken
		tag, isTagged = b.IgnoredTags.Find(v)
	}
	switch {
	case a.Is(Released) && a.Orphaned:
		return true, conflict("was uploaded by a failed release", a.origin(), chooseAnother)
	case isTagged && (a == nil || a.Is(Released)):
		return false, conflict("is already released", fmt.Sprintf("tag %s, commit %.7s", tag.Name, tag.Commit), s.releasedAdvice(b, v, step))
	case a == nil:
		return false, nil
	case a.Is(Released) && !a.IsByTesd():
		return false, conflict("is already released", a.origin(), s.recordedAdvice(a))
	case a.Is(Released):
		return false, conflict("is already released", a.origin(), s.releasedAdvice(b, v, step))
	case a.Is(Reserved):
		advice := fmt.Sprintf(`Wait for it and pull, or run "tesd abandon %d" if its job has died`, a.Reservation)
		return false, conflict("is reserved by another release", a.origin(), advice)
	case a.Is(Abandoned) && a.IsInCluster():
		advice := fmt.Sprintf(`%s. If the package index has no version of that release, "tesd abandon %d --reuse" frees them`, chooseAnother, a.Reservation)
		return true, conflict("was used up by a failed release", a.origin(), advice)
	case a.Is(Abandoned):
		return true, conflict("was used up by a failed release", a.origin(), chooseAnother)
	}
	return true, conflict("was reverted", a.origin(), chooseAnother)
}

// An unfitError reports a version that the scheme or the ecosystem of a package does not allow.
type unfitError struct {
	base *Base
	err  error
}

func (e *unfitError) Error() string {
	return fmt.Sprintf("%v; to choose another version, pass %s=VERSION", e.err, e.base)
}

// accept returns the version of a set as the package spells it, or the reason why the package cannot have it. A version
// must be above the last release. It can be below a declared 1.1.0 only as 1.1.0-rc.0, or if 1.1.0 has failed.
func (b *Base) accept(v version.Version) (version.Version, error) {
	own, err := b.Versioning.Parse(b.withBuildMetadata(v.String()))
	if err = cmp.Or(err, b.CheckVersion(v.String())); err != nil {
		return v, &unfitError{b, err}
	}
	const refusal = "%s cannot get version %s, because "
	switch {
	case !version.HasPrereleases(b.Versioning) && own.Compare(b.initial()) <= 0: // the cluster needs a lower one to start from
		return v, Conflictf(refusal+"%s stands for no release in its scheme. Name a higher version.", b, v, b.initial())
	case own.Compare(b.Last) < 0 && isPrereleaseOf(b.Last, own.Final()): // such as 1.1.0-beta.0 after 1.1.0-rc.0
		return v, Conflictf(refusal+"this branch has already released %s, and the names of pre-releases sort alphabetically.\n"+
			"Choose a name that sorts later, as alpha, beta and rc do, or release the final version first.", b, v, b.Last)
	case own.Compare(b.Last) <= 0:
		return v, Conflictf(refusal+"this branch has already released %s", b, v, b.Last)
	case own.Compare(b.Declared) < 0 && !isPrereleaseOf(own, b.Declared) && !b.failed:
		return v, Conflictf(refusal+"%s already has %s", b, v, b.Manifest, b.Declared)
	}
	return own, nil
}

// withBuildMetadata carries the build metadata of a crate over to its next version, so that 1.0.0+zstd.1.5 is followed
// by 1.0.1+zstd.1.5. In Cargo, the metadata names the version of the library or the specification inside.
func (b *Base) withBuildMetadata(text string) string {
	if b.Ecosystem != workspace.Cargo || strings.Contains(text, "+") || IsDevelopment(b.Declared) {
		return text
	}
	if _, build, ok := strings.Cut(b.Standing.Version, "+"); ok {
		return text + "+" + build
	}
	return text
}
