package plan

import (
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// An argument such as ui=patch counts as a person's decision, so it lifts the checks of the version
// that it gives. Advice may therefore name only an argument that would pass them anyway.

// adviseLevels returns the level for an argument that releases each of some packages. It is the one
// that the changes of the package and its group ask for, with any sign of a break counted as true.
// A package is left out if no argument is harmless.
func (p *Plan) adviseLevels(bases []*Base) map[*Base]intent.Level {
	breaking := p.findBreaking(bases)
	levels := make(map[*Base]intent.Level)
	for _, b := range bases {
		group := p.Bases.members(b.VersionGroup)
		level := intent.Patch
		for _, member := range group {
			for _, i := range p.asked[member] {
				level = max(level, i.Level)
			}
		}
		if breaking[b.VersionGroup] {
			level = max(level, b.breakingLevel())
		}
		if !slices.ContainsFunc(group, func(member *Base) bool { return p.needsDecision(member, level) }) {
			levels[b] = level
		}
	}
	// A dependent follows a break by itself, and is then checked for peers and exported types.
	breaks := func(b *Base) bool { return levels[b] >= b.breakingLevel() }
	advised := maps.Clone(levels)
	for b := range levels {
		for _, d := range b.Dependencies {
			if on := p.Bases.target(d); breaks(on) && !breaks(b) && d.MeansCheckout() {
				delete(advised, b)
			}
		}
	}
	return advised
}

// needsDecision reports whether an argument with a level would do more to a package than give it
// its next version: end a pre-release, overrule a stated version, or leave the range of the branch.
func (p *Plan) needsDecision(b *Base, level intent.Level) bool {
	endsPrerelease := b.current().IsPrerelease() && !IsDevelopment(b.current()) && p.Bases.Preid == ""
	line, hasLine := lineOfBranch(p.Bases.Branch.Name)
	leavesLine := hasLine && level > intent.Patch && line.Contains(b.LastFinal()) && !line.Contains(b.after(level))
	isStated := b.raised || slices.ContainsFunc(p.asked[b], func(i intent.Intent) bool { return i.Exact != "" })
	return endsPrerelease || isStated || leavesLine
}

// after returns the version to which a level leads from the last final release, or zero.
func (b *Base) after(level intent.Level) (next version.Version) {
	if last := b.LastFinal(); !last.IsZero() {
		next, _ = last.Increment(version.Step{Scope: level.Scope()})
	}
	return next
}

// findBreaking returns those groups of some packages in which a patch would meet a sign of a break.
// If the signs cannot be read, that is all of them.
func (p *Plan) findBreaking(bases []*Base) map[*Group]bool {
	patches := make(map[*Base]version.Version)
	for _, b := range bases {
		for _, member := range p.Bases.members(b.VersionGroup) {
			if next := member.after(intent.Patch); member.looksCompatible(next) {
				patches[member] = next
			}
		}
	}
	breaks, err := p.findBreaks(patches)
	breaking := make(map[*Group]bool)
	for b := range patches {
		breaking[b.VersionGroup] = err != nil
	}
	for _, found := range breaks {
		breaking[found.Base.VersionGroup] = true
	}
	return breaking
}

// AdviseArguments returns the sorted arguments that release some packages, such as ui=patch and
// core=major. It leaves out those for which no argument is harmless, such as a pre-release.
func (p *Plan) AdviseArguments(bases []*Base) (arguments []string) {
	for b, level := range p.adviseLevels(bases) {
		arguments = append(arguments, b.ID+"="+level.String())
	}
	return sortedSet(arguments)
}
