package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// An argument such as ui=patch counts as a person's decision, so it lifts the checks of the version
// that it gives. Advice may therefore name only an argument that would pass them anyway.

// adviseLevels returns the level for an argument that releases each of some packages. It is the one
// that the changes of the package and its group ask for, with any sign of a break counted as true.
// A package is left out if no argument is known to be harmless.
func (p *Plan) adviseLevels(bases []*Base) map[*Base]intent.Level {
	breaking, err := p.findBreaking(bases)
	if err != nil || p.isStopped {
		return nil
	}
	levels := make(map[*Base]intent.Level) // also for the other members of their groups
	for _, b := range bases {
		group, level := p.namedWith(b), intent.Patch
		for _, member := range group {
			for _, i := range p.asked[member] {
				level = max(level, i.Level)
			}
			if breaking[member] {
				level = max(level, member.breakingLevel())
			}
		}
		if !slices.ContainsFunc(group, func(member *Base) bool { return p.needsDecision(member, level) }) {
			for _, member := range group {
				levels[member] = level
			}
		}
	}
	// A dependent follows a break by itself, and is then checked for peers and exported types.
	breaks := func(b *Base) bool { return levels[b] >= b.breakingLevel() }
	isOnBreak := func(d *workspace.Dependency) bool { return d.MeansCheckout() && breaks(p.Bases.target(d)) }
	follows := func(b *Base) bool { return !breaks(b) && slices.ContainsFunc(b.Dependencies, isOnBreak) }
	advised := make(map[*Base]intent.Level)
	for _, b := range bases {
		if levels[b] != intent.None && !slices.ContainsFunc(p.namedWith(b), follows) {
			advised[b] = levels[b]
		}
	}
	return advised
}

// namedWith returns the packages for which an argument for b decides.
func (p *Plan) namedWith(b *Base) []*Base {
	if b.VersionGroup.Linked {
		return []*Base{b}
	}
	return p.Bases.members(b.VersionGroup)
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

// findBreaking returns the packages whose patches would meet a sign of a break, if arguments
// released some packages.
func (p *Plan) findBreaking(named []*Base) (map[*Base]bool, error) {
	patches := make(map[*Base]version.Version)
	for _, b := range named {
		for _, member := range p.namedWith(b) {
			if next := member.after(intent.Patch); member.looksCompatible(next) {
				patches[member] = next
			}
		}
	}
	breaks, err := p.findBreaks(patches)
	breaking := make(map[*Base]bool)
	for _, found := range breaks {
		breaking[found.Base] = true
	}
	return breaking, err
}

// adviseFinal names the argument that ends a pre-release with the version v, or with an
// incompatible one if v would meet a sign of a break.
func (p *Plan) adviseFinal(b *Base, v version.Version) string {
	if b.looksCompatible(v) {
		if breaking, err := p.findBreaking([]*Base{b}); err != nil {
			return phrase.ShellQuote(b.ID + "=VERSION")
		} else if len(breaking) > 0 || p.hidesBreak(b) {
			next, _ := nextLine(b.LastFinal())
			return phrase.ShellQuote(b.ID+"="+next.String()) + ", because there is a sign of a break"
		}
	}
	return phrase.ShellQuote(b.ID + "=" + v.String())
}

// AdviseArguments returns the sorted arguments that release some packages, such as ui=patch and
// core=major. It leaves out those for which no argument is harmless, such as a pre-release.
func (p *Plan) AdviseArguments(bases []*Base) (arguments []string) {
	for b, level := range p.adviseLevels(bases) {
		arguments = append(arguments, b.ID+"="+level.String())
	}
	return sortedSet(arguments)
}
