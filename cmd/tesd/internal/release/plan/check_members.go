package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A need says that the users of a dependent must download a public member that the run leaves out.
type need struct {
	dependent, member *Base
	dependency        *workspace.Dependency
}

// warnOfMissingMembers warns if the run needs a member that it leaves out, and no release shows
// that the member is published: it has none, or its manifest was private at the last one. Somebody
// may have uploaded it by hand, so the result never changes or stops the release.
//
// The evidence is weaker if the clone may hide tags, or if the dependent is not uploaded. Then only
// a direct need that stands out gets a warning, and a release pull request does not repeat it.
func (p *planner) warnOfMissingMembers(run map[*Base]*move) {
	var dependents []*Base
	var doubtful []need
	for _, r := range p.Releases {
		isUploaded := r.Base.IsDistributed() && p.Config.Packages[r.EntityID].Upload != config.Off
		switch {
		case r.Private, run[r.Base] == nil:
		case isUploaded && !p.mayHideTags():
			dependents = append(dependents, r.Base)
		default:
			for _, n := range p.needsOf(run, r.Base) {
				if p.standsOut(n) {
					doubtful = append(doubtful, n)
				}
			}
		}
	}
	missing := p.findMissing(run, dependents)
	p.MissingMembers = p.describeMissing(missing)
	p.Warnings = append(p.Warnings, p.describeMissing(slices.Concat(missing, doubtful))...)
}

// standsOut reports whether a member lacks a release although its dependent has tags, or although
// the plan has the member and only the merge leaves it out.
func (p *planner) standsOut(n need) bool {
	isExpected := n.dependent.Tags != nil || p.moves[n.member] != nil
	return isExpected && n.member.Last.IsZero() && n.dependency.TiedAt(n.member.Standing)
}

// needsOf returns the direct needs of some packages, except those that another check has reported.
func (p *planner) needsOf(run map[*Base]*move, dependents ...*Base) (needs []need) {
	for _, b := range dependents {
		for _, d := range b.Dependencies {
			switch on := p.target(d); {
			case d.Kind == workspace.Dev, run[on] != nil, p.reported[d.Source()]:
			case on.Private, on.Excluded, p.held[on]: // no change would publish it
			default:
				needs = append(needs, need{dependent: b, member: on, dependency: d})
			}
		}
	}
	return needs
}

// findMissing returns the needs that no published version is known to meet. What a missing member
// needs counts too. The search ends at a published member, because its users get the manifest of
// its release, and not today's.
func (p *planner) findMissing(run map[*Base]*move, dependents []*Base) (missing []need) {
	seen := make(map[*Base]bool)
	for len(dependents) > 0 {
		needs := p.needsOf(run, dependents...)
		wasPrivate := p.findFormerlyPrivate(needs)
		dependents = nil
		for _, n := range needs {
			isPublished := !n.member.Last.IsZero() && !wasPrivate[n.member]
			if isPublished || n.acceptsOtherVersion() {
				continue
			}
			missing = append(missing, n)
			if !seen[n.member] {
				seen[n.member] = true
				dependents = append(dependents, n.member)
			}
		}
	}
	return missing
}

// acceptsOtherVersion reports whether the dependent can do without the member as this branch has
// it, because the range pins another version, or accepts a release of another branch.
func (n need) acceptsOtherVersion() bool {
	d, on := n.dependency, n.member
	meansMember := d.NeedsUnreleased(nil)
	switch {
	case n.acceptsLaterRelease():
		return true
	case on.TagsOnly: // only a release of this branch replaces a placeholder in the range
		return !meansMember && !n.hasFixedRange()
	case !d.TiedAt(on.Standing) && d.Excludes(on.current().String()):
		return true
	case on.Last.IsZero():
		return !d.NeedsUnreleased(on.ReleasedVersions())
	}
	return !meansMember
}

// acceptsLaterRelease reports whether the range accepts a release that is newer than this branch.
func (n need) acceptsLaterRelease() bool {
	on := n.member
	return slices.ContainsFunc(on.ReleasedVersions(), func(v string) bool {
		isLater := on.Last.IsZero() || on.Parse(v).Compare(on.Last) > 0
		return isLater && n.dependency.Includes(v)
	})
}

// hasFixedRange reports whether the range means a member whose version is in tags, but does not
// follow its placeholder. Such a range accepts the member's last release, or else the first one
// that it would get, as ^0.1.0 does. No release rewrites it.
func (n need) hasFixedRange() bool {
	v := "0.1.0"
	if !n.member.Last.IsZero() {
		v = n.member.Last.String()
	}
	return n.member.TagsOnly && n.dependency.Includes(v)
}

// findFormerlyPrivate returns the needed members whose manifest was private at their last release.
func (p *planner) findFormerlyPrivate(needs []need) map[*Base]bool {
	if p.changes.ReadOld == nil {
		return nil
	}
	var names []string
	members := make(map[string]*Base)
	for _, n := range needs {
		last := n.member.lastCommit()
		if last == nil {
			continue
		}
		if name := last.ID + ":" + n.member.Manifest; members[name] == nil {
			members[name] = n.member
			names = append(names, name)
		}
	}
	wasPrivate := make(map[*Base]bool)
	for name, content := range p.changes.ReadOld(names) {
		wasPrivate[members[name]] = members[name].HasBecomePublic(content)
	}
	return wasPrivate
}

// describeMissing returns one warning for all the members that have the same ways out.
//
// The advice must also work once the dependent is uploaded, perhaps with a pin of a version that
// will never exist. So either every missing member gets exactly the version in its manifest, or
// the dependents get another release together with the members.
func (p *planner) describeMissing(missing []need) (warnings Warnings) {
	namesVersions := !slices.ContainsFunc(missing, func(n need) bool { return !p.canPublishDeclared(n.member) })
	byProof := make(map[string][]need)
	for _, n := range missing {
		proof := p.adviseOnProof(n.member)
		byProof[proof] = append(byProof[proof], n)
	}
	for _, proof := range slices.Sorted(maps.Keys(byProof)) {
		var members, packages, arguments []string
		for _, n := range byProof[proof] {
			members = append(members, n.member.ID)
			packages = append(packages, n.member.ID, n.dependent.ID)
			arguments = append(arguments, n.member.ID+"="+n.member.Declared.String())
		}
		release := p.adviseOnChange(sortedSet(packages))
		if slices.ContainsFunc(byProof[proof], need.hasFixedRange) {
			release += `. Before you release, make the ranges between them accept the versions that "tesd plan" shows`
		}
		if namesVersions {
			release += ". Alternatively, first publish " + phrase.ShellCommand(sortedSet(arguments)...)
		}
		warnings = append(warnings, missingWarning(sortedSet(members), proof, release))
	}
	return warnings
}

// missingWarning words the warning about some members. proof is from [planner.adviseOnProof], and
// release says how to release them.
func missingWarning(members []string, proof, release string) string {
	subject, others := "it", ""
	if len(members) > 1 {
		subject, others = "one of them", " The same goes for "+phrase.List(members[1:])+"."
	}
	if proof == "" {
		return fmt.Sprintf("%s is a dependency of this release, but was private at its last release, "+
			"so it may not be published.%s To release what is missing, %s", members[0], others, release)
	}
	return fmt.Sprintf("%s is a dependency of this release, but has no release tag.%s "+
		"If %s is published, %s. Otherwise, %s", members[0], others, subject, proof, release)
}

// adviseOnProof says how to show tesd that a missing member is published. It returns "" for one
// that was private, because only its next release can show that.
func (p *planner) adviseOnProof(member *Base) (advice string) {
	switch {
	case !member.Last.IsZero():
		return ""
	case member.Untagged:
		advice = "set its baseline in " + config.FileName
	case p.mayHideTags(), p.Clone.SingleBranch:
		advice = "fetch the full history and all tags, or tag its last release"
	case !member.neverReleased():
		advice = "merge the branch that has released it"
	default:
		advice = "tag its last release"
	}
	if member.KeepsPlaceholder() { // an earlier upload of a dependent may require the placeholder
		advice += ", and then make a new release of its dependents"
	}
	return advice
}

// adviseOnChange says how to release some packages together, in a way that also works from CI.
func (p *planner) adviseOnChange(packages []string) string {
	commitType := "feat"
	isBackport := slices.ContainsFunc(p.Releases, func(r *Release) bool { return r.Backport })
	if isBackport || IsMaintenanceBranch(p.Branch.Name) { // the next minor version may be taken
		commitType = "fix"
	}
	advice := fmt.Sprintf("add a %q commit that changes %s", commitType, phrase.AllOf(packages))
	if p.Changesets != nil {
		advice = "add a changeset for " + phrase.AllOf(packages)
	}
	if p.NamePackages() {
		advice += ", then publish without naming packages"
	}
	return advice
}

// canPublishDeclared reports whether an argument such as core=1.0.0 would certainly release the
// version in a member's manifest, and leave a tag that ends the warning. That version must be a
// real, final one, and free for the whole group.
func (p *planner) canPublishDeclared(member *Base) bool {
	v := member.Declared
	isPlaceholder := member.TagsOnly || hasOnlyZeros(v) || v.Compare(member.initial()) == 0 || IsDevelopment(v)
	isPrerelease := v.IsPrerelease() || p.Preid != ""
	mayBeTaken := p.mayHideTags() || p.Clone.SingleBranch
	if isPlaceholder || isPrerelease || mayBeTaken || member.Untagged {
		return false
	}
	for _, b := range p.members(member.VersionGroup) {
		isFree := b.neverReleased() && b.Allocation(v) == nil && !b.IgnoredTags.Has(v)
		if !isFree || b.Declared.Compare(v) != 0 {
			return false
		}
	}
	return true
}

func sortedSet(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }
