package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A needFinder finds the needs that a run leaves unmet.
type needFinder struct {
	*Bases
	Evidence
	plan *Plan
	run  map[*Base]*Release
}

// findUnmet returns the unmet needs of the releases. Those of a missing member follow, because the
// user would otherwise learn of them only after mending the first. The search ends at a published
// member, whose users get the manifest of its release, and not today's.
func (p *Plan) findUnmet(e Evidence) (unmet []need, err error) {
	f := needFinder{Bases: p.Bases, Evidence: e, plan: p, run: p.byBase()}
	var open []need
	for _, r := range p.Releases {
		if !r.Private && f.Config.Packages[r.EntityID].Upload != config.Off {
			open = append(open, f.openNeeds(r.Base)...)
		}
	}
	seen := make(map[*Base]bool)
	for open != nil {
		found, err := f.judge(open)
		if err != nil {
			return nil, err
		}
		unmet = append(unmet, found...)
		open = nil
		for _, n := range found {
			if n.isMissing() && !n.mayBeMet && f.run[n.member] == nil && !seen[n.member] {
				seen[n.member] = true
				open = append(open, f.openNeeds(n.member)...)
			}
		}
	}
	return unmet, nil
}

// openNeeds returns the needs of a package that the run does not meet by itself.
func (f needFinder) openNeeds(b *Base) (open []need) {
	for _, own := range f.Workspace.Needs(b.Package.Package, f.Packed[b.ID]) {
		n := need{Need: own, dependent: b, release: f.run[b]}
		if n.On != nil {
			n.member = f.target(n.Dependency)
			n.IsPrivate = n.IsPrivate && !f.isMadePublic(n.member)
		}
		if n.member != nil && !n.IsPacked {
			n.Text = f.rangeOf(n)
		}
		isMetByRun := !n.IsPrivate && f.lastMeeting(n, f.newVersions(n.member)) != ""
		n.awaitsOtherJob = isMetByRun && f.hasIndex(n) && !f.usesPackageManager(n.member)
		if (!isMetByRun || n.awaitsOtherJob) && !f.isUnchecked(b, n.Member) {
			open = append(open, n)
		}
	}
	return open
}

// isMadePublic reports whether the settings publish a package, whatever its manifest says.
func (bs *Bases) isMadePublic(b *Base) bool {
	settings := bs.Config.Packages[b.ID]
	hasCommand := settings.Upload != "" && settings.Upload != config.Off
	return hasCommand || settings.Private != nil && !*settings.Private
}

// isUnchecked reports whether somebody has said that the users of b can install a member.
func (bs *Bases) isUnchecked(b *Base, member string) bool {
	return slices.Contains(bs.Unchecked, member) || slices.Contains(bs.Config.Packages[b.ID].UncheckedDependencies, member)
}

// newVersions returns the version that the run gives a package, or nil.
func (f needFinder) newVersions(b *Base) []string {
	if r := f.run[b]; r != nil {
		return []string{r.NewVersion}
	}
	return nil
}

// rangeOf returns the range of a need as the run leaves it.
func (f needFinder) rangeOf(n need) string {
	next := ""
	if r := f.run[n.member]; r != nil {
		next = r.NewVersion
	}
	changesVersion := n.release != nil && n.release.New.Compare(n.dependent.Declared) != 0
	o := workspace.RangeOptions{KeepFiles: f.IsMerge, Raise: changesVersion && f.Config.Ranges != config.Keep}
	return n.RangeAfter(n.member.Standing, next, o)
}

// judge returns those of the needs that no published version meets either.
func (f needFinder) judge(needs []need) (unmet []need, err error) {
	known, err := f.knownReleases(needs)
	if err != nil {
		return nil, err
	}
	offers := f.askIndexes(needs)
	for _, n := range needs {
		offer, hasOffer := offers[n.Artifact.Key()]
		isOnlyInIndex := hasOffer && !offer.IsAbsent() && known[n.member] == nil
		switch {
		case f.Dependents != nil && (!hasOffer || offer.IsAbsent() && !f.listsDependent(n, offer.Index)):
		case n.IsPrivate:
			n.cause = isPrivate
		case f.lacksProofOfUpload(n, offer, hasOffer):
			n.cause = isNotUploaded
		case n.awaitsOtherJob:
		case isOnlyInIndex && !f.IsRerun && !offer.IsFromRepositoryOf(n.Artifact) && !f.predatesReleases(n, nil):
			n.cause = isStrangers
		case hasOffer && !(f.TrustsKnown && f.lastMeeting(n, known[n.member]) != ""):
			n.cause, n.version = f.judgeByIndex(n, offer, known[n.member])
		default:
			n.cause, n.version = f.judgeByReleases(n, known[n.member])
		}
		if n.cause != isMet {
			// A hook may correct a range, or remove a member that was never meant for the index. But if
			// the index lacks a released member, nobody should wait for the build to learn that.
			lacksUpload := n.cause != isPrivate && hasOffer && offer.IsAbsent() && known[n.member] != nil
			n.mayBeMet = !lacksUpload && f.awaitsEvidence(n)
			unmet = append(unmet, n)
		}
	}
	return unmet, nil
}

// listsDependent reports whether an index has shown this job the package that has a need.
func (f needFinder) listsDependent(n need, index string) bool {
	offer := f.Dependents[workspace.Artifact{Ecosystem: n.Artifact.Ecosystem, Name: n.dependent.Name}.Key()]
	return !offer.IsAbsent() && offer.Index == index
}

// lacksProofOfUpload reports whether a member has "upload: false", and no index is known to have
// it. Its tags prove nothing, because they do not show whether another job uploads it.
func (f needFinder) lacksProofOfUpload(n need, offer workspace.Offer, hasOffer bool) bool {
	switch {
	case f.Ask == nil, f.TrustsKnown, !f.hasIndex(n), f.usesPackageManager(n.member):
		return false
	case !hasOffer:
		return !f.IsLoggedOut
	}
	// Another job can upload the version of this run only afterwards, so its last one stands in.
	return offer.IsAbsent() || n.awaitsOtherJob && n.member.ParseListed(offer.Latest).Compare(n.member.LastFinal()) < 0
}

// judgeByIndex completes a partial offer with the known releases that it does not rule out.
func (f needFinder) judgeByIndex(n need, offer workspace.Offer, known []string) (cause, string) {
	listed := offer.Versions
	if offer.IsPartial {
		latest := n.member.ParseListed(offer.Latest)
		listed = slices.DeleteFunc(slices.Clone(known), func(text string) bool {
			v := n.member.Parse(text)
			return !v.IsPrerelease() && v.Compare(latest) > 0
		})
		if offer.Latest != "" {
			listed = append(listed, offer.Latest)
		}
	}
	if f.lastMeeting(n, listed) != "" || offer.IsPartial && f.predatesReleases(n, known) {
		return isMet, ""
	}
	if v := f.lastMeeting(n, known); v != "" {
		return isAwaited, v
	}
	if v := n.lastAccepted(listed, f.newVersions(n.member)); v != "" {
		return isPrerelease, v
	}
	return isUnlisted, ""
}

func (f needFinder) judgeByReleases(n need, known []string) (cause, string) {
	if f.lastMeeting(n, known) != "" || f.predatesReleases(n, known) {
		return isMet, ""
	}
	if v := n.lastAccepted(known, f.newVersions(n.member)); v != "" {
		return isPrerelease, v
	}
	if known == nil && !n.member.Last.IsZero() {
		return wasPrivate, ""
	}
	return isUnknown, ""
}

// lastMeeting returns the last of the versions that meets a need, or "".
func (f needFinder) lastMeeting(n need, versions []string) string {
	for _, v := range slices.Backward(versions) { // most ranges accept a recent version
		if n.RangeAccepts(n.Text, v) && (!n.member.ParseListed(v).IsPrerelease() || f.mayBePrerelease(n)) {
			return v
		}
	}
	return ""
}

// lastAccepted returns the last of the versions that is in the range, or "".
func (n need) lastAccepted(versions ...[]string) string {
	for _, v := range slices.Backward(slices.Concat(versions...)) {
		if n.RangeAccepts(n.Text, v) {
			return v
		}
	}
	return ""
}

// mayBePrerelease reports whether a pre-release can meet a need.
func (f needFinder) mayBePrerelease(n need) bool {
	if n.release == nil || n.release.New.IsPrerelease() || f.IsSnapshot {
		return true
	}
	return f.plan.isNamed(n.dependent) && f.plan.isNamed(n.member)
}

// predatesReleases reports whether a need pins a version below all that tesd knows of. The package
// manager installs that version from the index, so it is published. But a Go module has no releases
// except its tags.
func (f needFinder) predatesReleases(n need, known []string) bool {
	on := n.member
	if on.Ecosystem == workspace.Go && !f.mayHideTags() {
		return false
	}
	first := on.current().String()
	if known != nil {
		first = known[0]
	}
	return n.IsPinBelow(on.Standing, first)
}

// knownReleases returns the released versions of the needed members. A member has none if its
// manifest was private at its last release, because that has uploaded nothing.
func (f needFinder) knownReleases(needs []need) (map[*Base][]string, error) {
	known := make(map[*Base][]string)
	members := make(map[string]*Base) // by the name of their released manifest
	for _, n := range needs {
		if n.IsPrivate || known[n.member] != nil {
			continue
		}
		known[n.member] = n.member.ReleasedVersions()
		if last := n.member.lastCommit(); last != nil {
			members[last.ID+":"+n.member.Manifest] = n.member
		}
	}
	if f.plan.changes.ReadOld == nil || len(members) == 0 {
		return known, nil
	}
	old, err := f.plan.changes.ReadOld(slices.Sorted(maps.Keys(members)))
	if err != nil {
		return nil, fmt.Errorf("cannot read the manifests of earlier releases, which show whether users can install this one: %v\n"+
			"If this is a partial clone, make sure that it can reach its remote, or use a full clone", err)
	}
	for name, content := range old {
		if members[name].HasBecomePublic(content) {
			known[members[name]] = nil
		}
	}
	return known, nil
}

// askIndexes returns what the indexes have of the needed members, by [workspace.Artifact.Key].
func (f needFinder) askIndexes(needs []need) map[string]workspace.Offer {
	if f.Ask == nil {
		return nil
	}
	var artifacts []workspace.Artifact
	for _, n := range needs {
		isListed := slices.ContainsFunc(artifacts, func(a workspace.Artifact) bool { return a.Key() == n.Artifact.Key() })
		isWanted := f.hasIndex(n)
		if f.Dependents != nil {
			isWanted = !isWanted && !n.IsPrivate && n.Artifact.Name != ""
		}
		if isWanted && !isListed {
			n.Artifact.Version = n.member.Version
			artifacts = append(artifacts, n.Artifact)
		}
	}
	return f.Ask(artifacts)
}

// hasIndex reports whether the index decides about a needed member. It does if tesd uploads with
// package managers, unless the member has a command of its own.
func (f needFinder) hasIndex(n need) bool {
	if n.IsPrivate || n.Artifact.Name == "" {
		return false
	}
	return f.usesPackageManager(n.member) || f.ExpectsUploads && !f.IsRerun && f.Config.Packages[n.member.ID].Upload == config.Off
}

func (bs *Bases) usesPackageManager(b *Base) bool {
	return bs.ExpectsUploads && bs.Config.Packages[b.ID].Upload == ""
}

// awaitsEvidence reports whether the archive or the index may yet show that a need is met. No index
// has a final version that is as new as a pre-release of this run.
func (f needFinder) awaitsEvidence(n need) bool {
	if n.cause == isPrivate || f.AwaitsArchives {
		return n.HasHook && !n.IsPacked && f.usesPackageManager(n.dependent)
	}
	return f.Ask == nil && f.hasIndex(n) && !slices.Contains(f.newVersions(n.member), n.version)
}
