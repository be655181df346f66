package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// checkStranded makes a merge [Plan.Outdated] if it releases a package whose range it leaves behind.
// That happens to ^1.0.0 if a person has raised the proposed 1.1.0 of the dependency to 2.0.0. The
// next pull request moves the range.
func (ch *checker) checkStranded() {
	if !ch.IsMerge || ch.Pinned != nil {
		return
	}
	run := ch.run.byBase()
	for _, dependent := range ch.run.Releases {
		for _, d := range dependent.Base.Dependencies {
			if r := run[ch.target(d)]; r != nil && ch.Outdated == nil && !ch.reported[d.Source()] && strands(r, dependent.Base, d) {
				ch.Outdated = fmt.Errorf("%s is not released, because its range at %s does not accept %s", dependent, d.Source().Position(), r)
			}
		}
	}
}

// strands reports whether the users of b get a range d that excludes the release r, and that a
// release commit would have moved.
func strands(r *Release, b *Base, d *workspace.Dependency) bool {
	reachesUsers := d.Kind != workspace.Dev && b.IsDistributed() && !r.Base.Private
	isExcluded := d.Excludes(r.NewVersion) && d.Excludes(r.New.Final().String()) // skipping a pre-release does no harm
	return reachesUsers && isExcluded && d.MovesAt(r.Base.Standing) && !d.On.Retracts(r.NewVersion)
}

// warnOfPins reports the ranges that a release leaves behind. pnpm can take a sibling from the index unless its range
// starts with "workspace:". A plain ^1.0.0 then stays when the sibling gets 2.0.0, which its author may not expect.
//
// A merge can also strand the range of a package that it does not release. In Go, that does not
// matter, because a requirement is just a lower bound.
func (ch *checker) warnOfPins() {
	run := ch.run.byBase()
	for _, b := range ch.List {
		for _, d := range b.Dependencies {
			on := ch.target(d)
			switch r := run[on]; {
			case r == nil, d.Kind == workspace.Dev, b.Private, ch.reported[d.Source()]:
			case d.StaysBehind(r.NewVersion):
				ch.Warnings.add(`%s: %s stays at %s %s, because the lock file takes that from the package index. `+
					`To move it with each release, write "workspace:%[4]s"`, d.Position(), b, d.On.ID, d.Range)
			case !ch.IsMerge, ch.Outdated != nil, b.Ecosystem == workspace.Go:
			case strands(r, b, d):
				ch.Warnings.add("%s: %s stays at %s %s, because a merge is released as it is. "+
					"Make the range accept %s", d.Source().Position(), b, on, d.Source().Text, r.New)
				ch.reported[d.Source()] = true
			}
		}
	}
}

// EarlierSiblings returns the siblings of a Go module in go.work that its users get from earlier
// releases, each with the version that r will require. Within go.work, the module is built with the
// checkout instead.
func (p *Plan) EarlierSiblings(r *Release) map[*Package]string {
	if r.Private || !p.Bases.Workspace.IsInGoWork(r.Base.Package.Package) {
		return nil
	}
	f := needFinder{Bases: p.Bases, run: p.byBase()}
	required := make(map[*Package]string)
	current := make(map[*Package]bool) // those that users get as this run releases them
	var visit func(b *Base)
	visit = func(b *Base) {
		for _, d := range b.Dependencies {
			on := f.target(d)
			if on.ModulePath() == "" || on.Private || current[on.Package] || f.isUnchecked(b, on.ID) {
				continue
			}
			text := f.rangeOf(need{Dependency: d, dependent: b, release: f.run[b], member: on})
			if next := f.run[on]; next != nil && text == "v"+next.NewVersion {
				current[on.Package] = true
				visit(on) // Go takes the highest version that any module requires
			} else if b == r.Base {
				required[on.Package] = text
			}
		}
	}
	visit(r.Base)
	maps.DeleteFunc(required, func(sibling *Package, _ string) bool { return current[sibling] })
	return required
}

// checkPeers refuses the releases that look compatible, but whose users must upgrade a peer to a
// new major version. An example is a plugin that gets 1.0.1 only because its range for the peer
// core moves from ^1.0.0 to ^2.0.0.
func (ch *checker) checkPeers() {
	run := ch.run.byBase()
	var problems []string
	var dependents []*Base
	var lifts []need
	for _, r := range ch.run.Releases {
		last := r.Base.LastFinal()
		looksCompatible := !last.IsZero() && sameLine(last, r.New)
		if r.Private || !looksCompatible || ch.isNamed(r.Base) {
			continue
		}
		for _, d := range r.Base.Dependencies {
			peer := run[ch.target(d)]
			if d.Kind != workspace.Peer || peer == nil || !ch.forcesMajor(d, peer.Base, peer.New) || ch.isUnchecked(r.Base, peer.EntityID) {
				continue
			}
			problems = append(problems, fmt.Sprintf("%s: %s looks compatible, but would require the new major version %s of its peer %s",
				d.Source().Position(), r, peer.New, peer.Base))
			dependents = append(dependents, r.Base)
			ch.breaks = append(ch.breaks, Break{Base: r.Base})
			lifts = append(lifts, need{dependent: r.Base, Member: peer.EntityID})
		}
	}
	if problems != nil {
		ch.refuse("%s.\nThat breaks the updates of users who have the old peer. Give %s a breaking change too. "+
			"If the old peer still works, add the new major version to the range with \"||\".\n"+
			"If users expect such updates, name every package in the arguments, or %s.",
			strings.Join(problems, ", and\n"), phrase.AllOf(ch.withPeerDependents(dependents)), adviseUnchecked(lifts))
	}
}

// withPeerDependents returns the IDs of some packages, and of all that [checker.checkPeers] would
// refuse in turn once those have a breaking change.
func (ch *checker) withPeerDependents(breaking []*Base) (ids []string) {
	run := ch.run.byBase()
	for i := 0; i < len(breaking); i++ {
		peer := breaking[i]
		ids = append(ids, peer.ID)
		next, _ := nextLine(peer.LastFinal())
		for _, b := range ch.List {
			isForced := func(d *workspace.Dependency) bool {
				return d.Kind == workspace.Peer && ch.target(d) == peer && ch.forcesMajor(d, peer, next)
			}
			staysCompatible := !b.Excluded && ch.Config.Dependents != config.Never
			if r := run[b]; r != nil {
				staysCompatible = sameLine(b.LastFinal(), r.New)
			}
			isExempt := b.Private || b.LastFinal().IsZero() || ch.isNamed(b) || ch.isUnchecked(b, peer.ID)
			if staysCompatible && !isExempt && !slices.Contains(breaking, b) && slices.ContainsFunc(b.Dependencies, isForced) {
				breaking = append(breaking, b)
			}
		}
	}
	return sortedSet(ids)
}

// forcesMajor reports whether the next version of a peer moves the range d to a new major version.
// A range with alternatives only gains another one, and a merge moves only what the upload writes.
func (bs *Bases) forcesMajor(d *workspace.Dependency, on *Base, next version.Version) bool {
	if sameLine(on.current(), next) || !d.TiedAt(on.Standing) || d.AcceptsAt(on.Standing, next.String()) {
		return false
	}
	text := d.RangeAfter(on.Standing, next.String(), workspace.RangeOptions{KeepFiles: bs.IsMerge})
	return !d.RangeAccepts(text, on.current().String())
}
