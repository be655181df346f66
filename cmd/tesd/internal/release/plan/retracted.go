package plan

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// The go.mod of a Go module can retract versions. Their tags stay, so their releases have not
// failed, and their versions are used up. What else follows depends on which go.mod says so:
//
//   - If only that of the checkout does, the module counts from its last other tag. But it does
//     not go back below a release of tesd: it counts from one that the cluster has, and otherwise
//     [Bases.retractedMinimum] applies.
//   - A tag whose own go.mod retracts it is withdrawn, and so is every tag that it retracts. The
//     module goes back below those. Package history still has their releases as committed, so that
//     a rerun can push such a tag. Nobody would get the retractions without it.

// FindTag returns the tag of a released version, even if that is retracted.
func (p *Package) FindTag(v version.Version) (ReleaseTag, bool) {
	if tag, ok := p.Tags.Find(v); ok {
		return tag, true
	}
	return p.retracted.Find(v)
}

// HasTag reports whether [Package.FindTag] finds the tag of a version.
func (p *Package) HasTag(v version.Version) bool { return p.Tags.Has(v) || p.retracted.Has(v) }

// TagsWithRetracted returns the tags that [Package.FindTag] finds, in no particular order.
func (p *Package) TagsWithRetracted() []ReleaseTag { return slices.Concat(p.Tags, p.retracted) }

// IsRetracted reports whether the go.mod of the checkout retracts a version, or a tag that
// retracts itself has withdrawn it.
func (p *Package) IsRetracted(v version.Version) bool {
	return p.TagPrefix != "" && (p.Retracts(v.String()) || p.selfRetractions.withdraw(v))
}

// passesOver reports whether a package does not count from a version because it is retracted.
func (pr *Project) passesOver(p *Package, v version.Version) bool {
	if !p.IsRetracted(v) {
		return false
	}
	isReleaseInCluster := p.History.Get(v).Is(Released) && !pr.ReleasedOutsideTesd(p, v)
	return p.selfRetractions.withdraw(v) || !isReleaseInCluster
}

// retractedMinimum returns the highest retracted version whose release commit is in HEAD, or zero.
// A version does not count if it is withdrawn, or if the module has been released below it since.
func (bs *Bases) retractedMinimum(b *Base) version.Version {
	for _, tag := range slices.Backward(b.retracted) {
		v := tag.Version
		written := bs.Ancestry.ReleaseCommit(b.Package, v)
		if written == nil || b.selfRetractions.withdraw(v) || b.History.Get(v).Is(Reverted) {
			continue
		}
		if last := b.lastCommit(); last == nil || !last.Follows(written) {
			return v.Final()
		}
	}
	return version.Version{}
}

// checkNotRetracted returns an error if tesd has counted its way to a version that would retract
// itself. Somebody has to ask for such a release, because it is withdrawn as soon as it is made.
func (s *solver) checkNotRetracted(set []*Base, v version.Version) error {
	becomesPrerelease := s.Preid != "" && !v.IsPrerelease()
	i := slices.IndexFunc(set, func(b *Base) bool { return b.IsRetracted(v) })
	if i < 0 || becomesPrerelease || s.isExact(set, v) {
		return nil
	}
	b := set[i]
	return &unfitError{b, fmt.Errorf("%s: %s cannot have version %s, because go.mod retracts it", b.Position, b, v)}
}

// warnOfSelfRetraction reports a release that is withdrawn as soon as it is made, and the members
// of its group for which the same version is a real release.
func (ch *checker) warnOfSelfRetraction(r *Release) {
	if !r.Base.IsRetracted(r.New) || ch.Pinned != nil {
		return
	}
	var selected []string
	for _, member := range ch.members(r.Base.VersionGroup) {
		m := ch.moves[member]
		if m != nil && m.version.Compare(r.New) == 0 && !member.IsRetracted(m.version) {
			selected = append(selected, member.ID)
		}
	}
	warning := fmt.Sprintf("%s retracts itself, so Go will never select it. It only carries the retractions", r)
	if selected != nil {
		warning += ". In its group, that version is a real release of " + phrase.AllOf(selected)
	}
	ch.Warnings.add("%s", warning)
}

// warnOfUnreadRetractions reports the retracted or withdrawn tags that Go would still prefer to a
// release of the default branch. Go reads retractions only from the highest final version.
func (ch *checker) warnOfUnreadRetractions(r *Release) {
	b, above := r.Base, ch.finalModuleTagsAbove(r.Base.Package, r.New)
	if !ch.Branch.IsDefault || above == nil {
		return
	}
	highest, isRead := ch.Modules[above[0].Name]
	var offered, directives []string
	for _, tag := range slices.Backward(above) {
		v := tag.Version
		if !b.IsRetracted(v) && !b.disowned.Has(v) && !b.History.Get(v).Is(Reverted) {
			continue
		}
		directives = append(directives, retractDirective(v))
		if !highest.Retracts(v.String()) {
			offered = append(offered, tag.Name)
		}
	}
	next, err := above[0].Version.Increment(version.Step{Scope: version.Patch})
	if !isRead || offered == nil || err != nil {
		return
	}
	ch.Warnings.add("%s is below %s, which Go still offers, because it reads retractions only from the highest version.\n"+
		`Make sure that go.mod has %s, commit that, and run "%s". That version only carries the retractions`,
		r, phrase.List(offered), phrase.AllOf(append(directives, retractDirective(next))),
		phrase.Tesd("publish", []string{b.ID + "=" + next.String()}))
}

// finalModuleTagsAbove returns the final tags above v that Go accepts for a module, highest first.
func (pr *Project) finalModuleTagsAbove(p *Package, v version.Version) (above []ReleaseTag) {
	for _, tag := range pr.moduleTags(p.Package) {
		if tag.Version.Compare(v) <= 0 {
			break
		}
		if !tag.Version.IsPrerelease() && p.CheckVersion(tag.Version.String()) == nil {
			above = append(above, tag)
		}
	}
	return above
}

func retractDirective(v version.Version) string { return strconv.Quote("retract v" + v.String()) }

// highestOfLaterMajors returns the highest final release that a Go module has under the path of a
// higher major version, such as v2.1.0 with /v2, or zero.
func (pr *Project) highestOfLaterMajors(p *Package, tags []ReleaseTag) version.Version {
	higher, _ := splitAtMajor(p.Package, tags)
	for _, tag := range higher {
		stands := !pr.IgnoresTag(tag.Name) && !p.selfRetractions.withdraw(tag.Version)
		if stands && !tag.Version.IsPrerelease() && pr.Modules[tag.Name].Continues(p.Package, tag.Version.String()) {
			return tag.Version
		}
	}
	return version.Version{}
}
