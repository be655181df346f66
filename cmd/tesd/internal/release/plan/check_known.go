package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// A plan counts from the last release that it knows of. The checks in this file look for signs of a
// later one: a package may have been published by hand, or have moved here without its tags.

// checkFirstVersions refuses to start a package below the placeholder in its manifest, which may be
// the version of its last release elsewhere. A placeholder that another member has too means
// nothing.
func (ch *checker) checkFirstVersions() {
	isReleased := func(b *Base) bool { return !b.neverReleased() }
	if !slices.ContainsFunc(ch.List, isReleased) {
		return
	}
	for _, r := range ch.run.Releases {
		b := r.Base
		if r.Private || r.isStated || isReleased(b) || !b.KeepsPlaceholder() {
			continue
		}
		written := b.Parse(b.Placeholder())
		isShared := slices.ContainsFunc(ch.List, func(other *Base) bool { return other != b && other.Placeholder() == b.Placeholder() })
		if !isShared && written.Compare(r.New) > 0 {
			ch.refuse("%s has no release here, so it would start at %s, although its manifest has %s.\n"+
				"If that version is published, tag the commit that has its code, and push the tag: git tag %s COMMIT\n"+
				"Otherwise, write 0.0.0 into %s.", b, r.New, written, phrase.ShellQuote(b.TagFormat.Tag(written.String())), b.Manifest)
		}
	}
}

// A Latest is the version that users get of a released package, according to one of its indexes.
type Latest struct {
	Release *Release
	Version string // as the index spells it

	HasDistTags bool // an upload becomes the latest even if it is lower
	HasOwnTag   bool // the settings give the upload another dist-tag than "latest"
}

// CheckLatest returns an error if an index has a latest version that the plan has not taken into
// account. The release would then replace newer code, or start again at 0.1.0.
func (p *Plan) CheckLatest(all []Latest) error {
	var problems, tags, firsts []string
	for _, l := range all {
		r, b := l.Release, l.Release.Base
		latest := b.ParseListed(l.Version)
		isBelow := r.New.Compare(latest) < 0
		isHotfix := r.Backport || isBelow && !l.HasDistTags && !p.Bases.Branch.IsDefault
		leavesLatest := r.New.IsPrerelease() || isHotfix || l.HasOwnTag
		isFirst := b.Last.IsZero() && !l.HasDistTags // such an upload replaces nothing
		switch {
		case r.knows(latest):
		case latest.IsPrerelease() && !l.HasDistTags && !b.Last.IsZero(): // no plain install gets it
		case r.isStated && !isBelow:
		case isFirst && p.hasExactArgument(r): // a private index can forward a stranger's package
		case leavesLatest && (r.isStated || !b.Last.IsZero()):
		default:
			problems = append(problems, fmt.Sprintf("%s would ignore %s@%s", r, b, latest))
			tags = append(tags, "git tag "+phrase.ShellQuote(b.TagFormat.Tag(latest.String()))+" COMMIT")
			if isFirst {
				firsts = append(firsts, phrase.ShellQuote(b.ID+"="+r.NewVersion))
			}
		}
	}
	if problems == nil {
		return nil
	}
	namesake := ""
	if firsts != nil {
		namesake = "\nIf your index only forwards somebody else's package of that name, state your first version with an argument: " +
			strings.Join(sortedSet(firsts), " ")
	}
	return Conflictf("the latest version in the index is no release that this clone knows: %s.\n"+
		"Fetch all branches and tags. If that release has no tag, tag the commit that has its code, and push the tag:\n  %s\n"+
		"If the code of this commit should replace it, state a higher version: in the manifest, in a Release-As footer, "+
		"or with an argument of the form PACKAGE=VERSION.%s",
		phrase.AllOf(sortedSet(problems)), strings.Join(sortedSet(tags), "\n  "), namesake)
}

// hasExactArgument reports whether an argument has stated the version, in this run or in the one that
// wrote the proposal.
func (p *Plan) hasExactArgument(r *Release) bool {
	isExact := func(i intent.Intent) bool { return i.Exact != "" }
	return p.Bases.proposed(r.Base).Named || slices.ContainsFunc(SoleGroup([]*Package{r.Base.Package}), func(member *Package) bool {
		return slices.ContainsFunc(p.Bases.Arguments.intents[member], isExact)
	})
}

// knows reports whether the plan of r has taken a version into account, or needs not. Before the
// first release, a version such as 0.0.1 only reserves the name.
func (r *Release) knows(v version.Version) bool {
	b := r.Base
	reservesName := b.Last.IsZero() && v.Part(0) == 0 && v.Part(1) == 0 && v.Compare(r.New) < 0
	isInFiles := !b.raised && v.Compare(b.Declared) <= 0
	if v.IsZero() || reservesName || isInFiles || v.Compare(b.Last) <= 0 {
		return true
	}
	return b.Tags.Has(v) || b.Allocation(v) != nil || b.IgnoredTags.Has(v) || b.Disowns(v)
}
