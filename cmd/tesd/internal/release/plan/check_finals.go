package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// checkFinalsNeedNoPrerelease reports the public final versions that start to require a pre-release
// of the same run. If core gets 1.5.0-rc.0, ui follows with 2.0.1 and the range ^1.5.0-rc.0, so
// everybody who installs the latest ui gets the candidate.
//
// That is a refusal, unless a person has chosen the final version too, or has merged it.
func (p *planner) checkFinalsNeedNoPrerelease(run map[*Base]*move) {
	if p.IsSnapshot || p.Pinned != nil {
		return
	}
	var problems, arguments []string
	for _, r := range p.Releases {
		for _, on := range p.newlyNeededPrereleases(r, run) {
			v := run[on].version.String()
			problem := fmt.Sprintf("the final %s would require the pre-release %s@%s", r, on, v)
			if p.IsMerge || slices.ContainsFunc(p.members(r.Base.VersionGroup), p.hasChosenFinal) {
				p.Warnings.add("%s, so its users get that too", problem)
				continue
			}
			problems = append(problems, problem)
			arguments = append(arguments, on.ID+"="+v, r.EntityID+"="+r.NewVersion)
		}
	}
	if problems == nil {
		return
	}
	var advice string
	if p.CouldBePrerelease() {
		advice = "To make them all pre-releases, use a branch in publish.preid, or pass --preid.\n"
	}
	slices.Sort(arguments)
	p.refusals = append(p.refusals, Conflictf("%s.\n%s"+
		"For a final release, name a final version where you have named the pre-release.\n"+
		"If users should get the pre-release, choose each final version yourself: in its manifest if that has the version, "+
		"or with a Release-As footer if commits decide the release. To release only these packages, pass %s.",
		strings.Join(problems, ", and\n"), advice, phrase.ShellCommand(slices.Compact(arguments)...)))
}

// newlyNeededPrereleases returns the public members whose pre-releases a public final release
// starts to require. A final package may follow a dependency from one beta to the next.
func (p *planner) newlyNeededPrereleases(r *Release, run map[*Base]*move) (needed []*Base) {
	if r.Private || r.New.IsPrerelease() || run[r.Base] == nil {
		return nil
	}
	last := r.Base.lastPublished()
	wasFinal := !last.IsZero() && !last.IsPrerelease()
	for _, d := range r.Base.Dependencies {
		on := p.target(d)
		switch m := run[on]; {
		case d.Kind == workspace.Dev, !on.IsDistributed(), slices.Contains(needed, on):
		case m == nil, !m.version.IsPrerelease():
		case wasFinal && on.lastPublished().IsPrerelease():
		case p.movesRange(r, d, m.version.String()):
			needed = append(needed, on)
		}
	}
	return needed
}

// lastPublished returns the last release. Without a known one, it returns the declared version,
// which may have been published without a tag, unless that version awaits its release.
func (b *Base) lastPublished() version.Version {
	if b.isPending() {
		return b.Last
	}
	return orElse(b.Last, b.Declared)
}

// movesRange reports whether the run changes a range of a release to the new version v.
func (p *planner) movesRange(r *Release, d *workspace.Dependency, v string) bool {
	standing := p.target(d).Standing
	switch {
	case d.MovesInUploadAt(standing, v):
		return true
	case p.IsMerge:
		return false
	case d.Excludes(v):
		return d.MovesAt(standing)
	}
	raisesBounds := p.Config.Ranges != config.Keep && r.New.Compare(r.Base.Declared) != 0
	return raisesBounds && d.RisesAt(standing, v)
}

// hasChosenFinal reports whether an argument, a footer or a manifest gives a package a final version.
func (p *planner) hasChosenFinal(b *Base) bool {
	isChosen := p.hasExactVersion(b) || p.Arguments.intents[b.Package] != nil
	return isChosen && p.moves[b] != nil && !p.moves[b].version.IsPrerelease()
}
