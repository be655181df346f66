package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// chooseVersions decides which packages move, and to which versions.
//
// A commit can ask for a version that its package cannot have, such as 2.0.0 for a Go module without /v2. Unlike an
// argument or a changeset, a commit cannot be corrected. So that group is held back, as long as anything else moves.
func (p *planner) chooseVersions() (err error) {
	commitsDecide := p.Changesets == nil && !p.NamePackages()
	var reasons []error
	for {
		p.moves, err = p.solve()
		unfit, isUnfit := errors.AsType[*unfitError](err)
		if !isUnfit || !commitsDecide {
			break
		}
		for _, member := range p.members(unfit.base.VersionGroup) {
			p.held[member] = true
		}
		reasons = append(reasons, p.withCauses(unfit))
	}
	if len(p.moves) == 0 {
		return cmp.Or(err, errors.Join(reasons...))
	}
	for _, reason := range reasons {
		p.Warnings.add("held back: %v", reason)
	}
	return nil
}

// withCauses adds the commits that ask for an unfit version, and a way out that needs no argument.
func (p *planner) withCauses(unfit *unfitError) error {
	var causes []string
	for _, member := range p.members(unfit.base.VersionGroup) {
		for _, i := range p.intents[member] {
			if c := p.Ancestry.Get(i.Commit); c != nil && (i.Level == intent.Major || i.Exact != "") {
				causes = append(causes, fmt.Sprintf("\n  %.7s %s", c.ID, c.Parsed().Title))
			}
		}
	}
	if causes == nil {
		return unfit
	}
	return fmt.Errorf("%w.\nThese commits ask for it:%s\nTo overrule them without an argument, state the version:\n  %s -m 'Release-As: VERSION'",
		unfit, strings.Join(sortedSet(causes), ""), emptyCommit+phrase.ShellQuote("chore("+unfit.base.ID+"): choose the version"))
}

// A solver spreads the moves of some packages to their groups and their dependents.
type solver struct {
	*planner
	moves      map[*Base]*move // of this attempt; the planner gets them only if it succeeds
	dependents map[*Base][]dependent
	queue      []*Group // the groups that need a version, because a member has started to move
	queued     map[*Group]bool
	waiting    map[*Base]bool // the packages that would move, but wait for the promotion
}

// A dependent is a package together with its dependency on another one.
type dependent struct {
	*Base
	dependency *workspace.Dependency
}

// solve returns the packages' own moves and all that follow from them, with their versions.
//
// It repeats two steps until nothing changes: a group with a moving member gets its version, and each new version moves
// the dependents that need it. That ends, because a package starts to move at most once.
func (p *planner) solve() (map[*Base]*move, error) {
	s := solver{
		planner: p, moves: map[*Base]*move{}, dependents: map[*Base][]dependent{},
		queued: map[*Group]bool{}, waiting: map[*Base]bool{},
	}
	for _, b := range p.List {
		for _, d := range b.Dependencies {
			on := p.target(d)
			s.dependents[on] = append(s.dependents[on], dependent{b, d})
		}
		if m, err := p.ownMove(b); err != nil {
			return nil, err
		} else if m != nil && !p.isUnchangedCandidate(b) {
			s.start(b, m)
		}
	}
	s.propagate()
	s.startUnfinished() // after the dependents, so that a package which is both shows the dependency as its cause
	s.propagate()
	for s.startNewMembers() {
		s.propagate()
	}
	for _, b := range p.List {
		if m := s.moves[b]; m != nil && m.err != nil {
			return nil, m.err
		}
	}
	if err := p.leaveToPromotion(s.waiting); err != nil {
		return nil, err
	}
	return s.moves, nil
}

// start gives a package a move, and queues its group for a version. It does nothing if the package already has a move,
// or if a rerun would release more than the first run did. An excluded or held package gets a move only if its manifest
// inherits the version of its group, as in Cargo, because its version then changes anyway.
func (s *solver) start(b *Base, m *move) {
	isOutsideRerun := s.Pinned != nil && s.Pinned[b.Package].IsZero()
	if s.moves[b] != nil || isOutsideRerun {
		return
	}
	if s.waits(b) {
		s.waiting[b] = true
		return
	}
	inheritsVersion := b.Group != "" && m.cause != nil && m.cause.VersionGroup == b.VersionGroup
	if (b.Excluded || s.held[b]) && !inheritsVersion {
		return
	}
	s.moves[b] = m
	if !s.queued[b.VersionGroup] {
		s.queued[b.VersionGroup] = true
		s.queue = append(s.queue, b.VersionGroup)
	}
}

// propagate gives each queued group its versions. That can move dependents, whose groups join the queue.
func (s *solver) propagate() {
	for ; len(s.queue) > 0; s.queue = s.queue[1:] {
		g := s.queue[0]
		sets := s.versionSets(g)
		s.queued[g] = false // only now, so that the members which came along do not queue the group again
		for _, set := range sets {
			v, err := s.datedVersion(set)
			for _, b := range set {
				s.assign(b, v, err)
			}
		}
	}
}

// versionSets returns the moving members of a group, in sets that get one version each.
//
// In a linked group, a member with an exact version is a set of its own. In any other group, all members move as one
// set. The exception is a member that only catches up: if a has 1.2.0 and b has 1.0.0, then b=1.2.0 releases b alone.
func (s *solver) versionSets(g *Group) (sets [][]*Base) {
	members := s.members(g)
	last := maxVersion(members, func(b *Base) version.Version { return b.Last })
	var shared []*Base
	for _, b := range s.moving(members) {
		exact := s.moves[b].exact
		catchesUp := exact.Compare(last) == 0
		if !exact.IsZero() && (g.Linked || catchesUp) {
			sets = append(sets, []*Base{b})
		} else {
			shared = append(shared, b)
		}
	}
	if shared == nil {
		return sets
	}
	if g.Linked {
		return append(sets, shared)
	}
	for _, b := range members {
		s.start(b, &move{cause: shared[0], why: "in a group with " + shared[0].ID})
		if m := s.moves[b]; m != nil && !m.named && m.exact.Compare(last) <= 0 {
			m.exact = version.Version{} // the group is already past that version
		}
	}
	return [][]*Base{s.moving(members)}
}

func (s *solver) moving(bases []*Base) []*Base {
	return slices.DeleteFunc(slices.Clone(bases), func(b *Base) bool { return s.moves[b] == nil })
}

// assign gives a package the version of its set, and moves the dependents that must follow. If the set has an error
// instead, assign only keeps it, because the group may get another turn. A rerun takes the version of the first run.
func (s *solver) assign(b *Base, v version.Version, err error) {
	if s.Pinned != nil {
		v, err = s.Pinned[b.Package], nil
	} else if err == nil {
		v, err = b.accept(v)
	}
	m := s.moves[b]
	m.err = err
	if err != nil || v.Compare(m.version) == 0 {
		return
	}
	m.version = v
	if b.IsRetracted(v) { // it only carries retractions, so no range moves to it
		return
	}
	for _, d := range s.dependents[b] {
		if s.moves[d.Base] == nil && s.follows(d, b, v) {
			s.start(d.Base, &move{level: intent.Patch, cause: b, why: "depends on " + b.ID})
		}
	}
}

// follows reports whether a dependent must be released because the package on gets the version v. Unless a setting says
// otherwise, it must if its users could not get v: a range of ^1.0.0 follows 2.0.0, but not 1.1.0.
func (s *solver) follows(d dependent, on *Base, v version.Version) bool {
	setting := s.Config.Dependents
	changesetsSayAlways := s.Changesets != nil && s.Changesets.Experimental.UpdateInternalDependents == "always"
	isPromotion := on.lastIsCandidate && !v.IsPrerelease()
	switch {
	case setting == config.Never:
		return false
	case setting == config.Always && d.dependency.Kind != workspace.Peer: // a peer follows only by the rules below
		return true
	case !on.reachesUsersThrough(d.dependency):
		return false
	case setting == "" && changesetsSayAlways:
		return true
	case isPromotion && d.lastIsCandidate: // the two end their pre-releases together
		return true
	case isPromotion && d.missedPrerelease(on):
		return true
	}
	return !d.dependency.AcceptsAt(on.Standing, v.String())
}

// reachesUsersThrough reports whether a dependency on the package gives the dependent's users its current version. A
// development dependency does not, nor does a pin of 0.9.0 when the package is at 1.0.0.
func (b *Base) reachesUsersThrough(d *workspace.Dependency) bool {
	return d.Kind != workspace.Dev && d.TiedAt(b.Standing)
}

func (bs *Bases) members(g *Group) (members []*Base) {
	for _, p := range g.Members {
		members = append(members, bs.Of(p))
	}
	return members
}

// maxVersion returns the highest version that versionOf gives for any of the packages.
func maxVersion(bases []*Base, versionOf func(*Base) version.Version) (v version.Version) {
	for _, b := range bases {
		v = version.Max(v, versionOf(b))
	}
	return v
}
