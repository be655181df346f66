package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A move is the decision to release a package.
type move struct {
	level   intent.Level
	exact   version.Version
	named   bool  // an argument gave exact, so no other version will do
	cause   *Base // the package that brought it along
	why     string
	version version.Version
	skipped withdrawal // the withdrawn version whose line is left out
	err     error      // why the package cannot have version; a higher level may still resolve it
}

type dependent struct {
	*Base
	dependency *workspace.Dependency
}

type solver struct {
	*Bases
	held       map[*Base]bool
	old        OldFiles
	moves      map[*Base]*move
	dependents map[string][]dependent // by the id of the dependency
	queue      []*Group               // each has a member that has started to move
	queued     map[*Group]bool
}

// solve decides which packages move, and to which versions. The held packages do not.
//
// It repeats two steps until nothing changes: a group with a moving member gets its version, and each new version moves
// the dependents that need it. That ends, because a package starts to move at most once.
func solve(bs *Bases, intents map[*Base][]intent.Intent, held map[*Base]bool, old OldFiles) (map[*Base]*move, error) {
	s := solver{Bases: bs, held: held, old: old, moves: make(map[*Base]*move), dependents: make(map[string][]dependent), queued: make(map[*Group]bool)}
	for _, b := range bs.List {
		for _, d := range b.Dependencies {
			s.dependents[d.On.ID] = append(s.dependents[d.On.ID], dependent{b, d})
		}
		if m, err := ownMove(b, intents[b]); err != nil {
			return nil, err
		} else if m != nil {
			s.start(b, m)
		}
	}
	s.propagate()
	s.startUnfinished() // last, so that a package that is also a dependent has its cause
	s.propagate()
	for s.startNewMembers() {
		s.propagate()
	}
	for _, b := range bs.List {
		if m := s.moves[b]; m != nil && m.err != nil {
			return nil, m.err
		}
	}
	return s.moves, nil
}

// ownMove returns what the intents and the manifest of a package ask for, or nil.
func ownMove(b *Base, intents []intent.Intent) (*move, error) {
	m, named := &move{}, false
	for _, i := range intents {
		m.level, named = max(m.level, i.Level), named || i.Named
		if i.Exact == "" {
			continue
		}
		if v := version.Adopt(b.Versioning, i.Exact); m.exact.IsZero() {
			m.exact, m.named = v, i.Named
		} else if i.Named && v.Compare(m.exact) != 0 {
			return nil, Usagef("%s cannot get both %s and %s", b, m.exact, v)
		}
	}
	switch {
	case !b.due.IsZero() && !named:
		m.exact, m.why = b.due, m.level.String()+", which "+b.pending.String()+" in the files does not cover"
	case b.Raised() && !named:
		m.exact, m.why = b.pending, "already in the files"
	case !m.exact.IsZero():
		m.why = "exact version"
	case m.level == intent.None:
		return nil, nil
	default:
		m.why = m.level.String()
	}
	return m, nil
}

// startUnfinished moves the packages of the run that is being repeated, of failed releases, and of release candidates.
func (s *solver) startUnfinished() {
	mergedCandidate := slices.ContainsFunc(s.List, func(b *Base) bool { return b.Raised() && b.pending.IsPrerelease() })
	endsCandidates := s.Command == BareCommand && !mergedCandidate
	partial := s.partialReleases()
	for _, b := range s.List {
		switch missed := s.missedVersion(b, partial); {
		case !s.Pinned[b.Package].IsZero():
			s.start(b, &move{why: "reserved by an earlier run"})
		case b.failed:
			s.start(b, &move{level: intent.Patch, why: "the release of " + b.pending.String() + " failed"})
		case !missed.IsZero():
			s.start(b, &move{exact: missed, why: "the release of " + missed.String() + " failed"})
		case b.candidate && endsCandidates:
			s.start(b, &move{level: intent.Patch, why: "ends the pre-release"})
		}
	}
}

// partialReleases returns the reservations of this branch that have uploaded a version.
func (s *solver) partialReleases() map[uint64]bool {
	reservations := make(map[uint64]bool)
	for _, b := range s.List {
		for _, a := range b.History {
			if a.Uploaded && s.Ancestry.Contains(a.Ref) {
				reservations[a.Reservation] = true
			}
		}
	}
	return reservations
}

// missedVersion returns the final version that one of the reservations did not upload for a package, unless a later release
// has made up for it. If the release commit is lost, nothing else shows that the package is still due.
func (s *solver) missedVersion(b *Base, reservations map[uint64]bool) (missed version.Version) {
	for _, a := range b.History {
		due := !a.Version.IsPrerelease() && a.Version.Compare(version.Max(b.Last, b.Declared)) > 0
		if due && a.Is(Abandoned) && reservations[a.Reservation] {
			missed = version.Max(missed, a.Version)
		}
	}
	return missed
}

// startNewMembers moves the new members that the moving packages need, and reports whether there were any.
func (s *solver) startNewMembers() bool {
	moving := len(s.moves)
	for _, b := range s.List {
		if s.moves[b] != nil {
			for _, on := range s.newMembers(b, s.old) {
				s.start(on, firstMove(on, b))
			}
		}
	}
	return len(s.moves) > moving
}

// start makes a package move, unless it does already or must not.
func (s *solver) start(b *Base, m *move) {
	if s.moves[b] != nil || s.Pinned != nil && s.Pinned[b.Package].IsZero() {
		return
	}
	// A package whose manifest shares the version of its group cannot stay behind.
	inherits := b.Group != "" && m.cause != nil && m.cause.Peers == b.Peers
	if (b.Excluded || s.held[b]) && !inherits {
		return
	}
	s.moves[b] = m
	if !s.queued[b.Peers] {
		s.queue, s.queued[b.Peers] = append(s.queue, b.Peers), true
	}
}

func (s *solver) propagate() {
	for ; len(s.queue) > 0; s.queue = s.queue[1:] {
		g := s.queue[0]
		sets := s.sharing(g)
		s.queued[g] = false
		for _, set := range sets {
			v, err := s.next(g, set)
			for _, b := range set {
				s.assign(b, v, err)
			}
		}
	}
}

// sharing moves the members that a group brings along, and returns the sets of members that get the same version.
func (s *solver) sharing(g *Group) (sets [][]*Base) {
	var (
		members, shared []*Base
		last            version.Version
	)
	for _, p := range g.Members {
		members, last = append(members, s.Of(p)), version.Max(last, s.Of(p).Last)
	}
	for _, b := range members {
		switch m := s.moves[b]; {
		case m == nil:
		case m.exact.IsZero():
			shared = append(shared, b)
		case g.Linked, m.exact.Compare(last) == 0: // in the second case, the package catches up with the others
			sets = append(sets, []*Base{b})
		default:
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
			m.exact = version.Version{}
		}
	}
	return [][]*Base{slices.DeleteFunc(members, func(b *Base) bool { return s.moves[b] == nil })}
}

// assign gives a package its version, and moves its dependents.
func (s *solver) assign(b *Base, v version.Version, err error) {
	m := s.moves[b]
	if s.Pinned != nil {
		v, err = s.Pinned[b.Package], nil
	} else if err == nil {
		v, err = b.accept(v)
	}
	m.err = err
	if err != nil || v.Compare(m.version) == 0 {
		return
	}
	m.version = v
	for _, d := range s.dependents[b.ID] {
		if s.moves[d.Base] == nil && s.follows(d, b, v) {
			s.start(d.Base, &move{level: intent.Patch, cause: b, why: "depends on " + b.ID})
		}
	}
}

// follows reports whether a dependent must be released because a package gets the version v.
func (s *solver) follows(d dependent, on *Base, v version.Version) bool {
	switch setting, kind := s.Config.Dependents, d.dependency.Kind; {
	case setting == config.Never:
		return false
	case setting == config.Always && kind != workspace.Peer:
		return true
	case kind == workspace.Dev || !d.dependency.TiedAt(on.Standing):
		return false
	case setting == "" && s.Changesets != nil && s.Changesets.Experimental.UpdateInternalDependents == "always":
		return true
	case d.candidate && on.candidate && !v.IsPrerelease(): // the two end their pre-releases together
		return true
	}
	return !d.dependency.AcceptsAt(on.Standing, v.String())
}

// An unfitError reports a version that the scheme or the ecosystem of a package does not allow.
type unfitError struct {
	base *Base
	err  error
}

func (e *unfitError) Error() string {
	return fmt.Sprintf("%v; to choose another version, pass %s=VERSION", e.err, e.base)
}

// accept returns v in the scheme of the package, or the reason why the package cannot have it.
func (b *Base) accept(v version.Version) (version.Version, error) {
	own, err := b.Versioning.Parse(b.withBuildMetadata(v.String()))
	if err = cmp.Or(err, b.CheckVersion(v.String())); err != nil {
		return v, &unfitError{b, err}
	}
	if own.Compare(b.Last) < 0 && b.Last.IsPrerelease() && own.Final().Compare(b.Last.Final()) == 0 {
		return v, Conflictf("%s cannot get version %s, because this branch has already released %s, and the names of pre-releases sort alphabetically.\n"+
			"Choose a name that sorts later, as alpha, beta and rc do, or release the final version first.", b, v, b.Last)
	}
	if own.Compare(b.Last) <= 0 {
		return v, Conflictf("%s cannot get version %s, because this branch has already released %s", b, v, b.Last)
	}
	if own.Compare(b.Declared) < 0 && own.Final().Compare(b.Declared) != 0 && !b.failed {
		return v, Conflictf("%s cannot get version %s, because %s already has %s", b, v, b.Manifest, b.Declared)
	}
	return own, nil
}

// withBuildMetadata keeps the build metadata of a crate, which names the version of the library or specification inside.
func (b *Base) withBuildMetadata(text string) string {
	if b.Ecosystem != workspace.Cargo || strings.Contains(text, "+") || IsDevelopment(b.Declared) {
		return text
	}
	if _, build, ok := strings.Cut(b.Standing.Version, "+"); ok {
		return text + "+" + build
	}
	return text
}

// dependenciesFirst returns the packages in topological order. It breaks a cycle at a development dependency if it can,
// and otherwise at a peer.
func dependenciesFirst(bs *Bases) []*Base {
	order := bs.List
	for _, ignored := range [][]workspace.Kind{nil, {workspace.Dev}, {workspace.Dev, workspace.Peer}} {
		previous, visited := order, make([]bool, len(order))
		order = make([]*Base, 0, len(previous))
		var visit func(b *Base)
		visit = func(b *Base) {
			if visited[b.index] {
				return
			}
			visited[b.index] = true
			for _, d := range b.Dependencies {
				if !slices.Contains(ignored, d.Kind) {
					visit(bs.named(d.On.ID))
				}
			}
			order = append(order, b)
		}
		for _, b := range previous {
			visit(b)
		}
	}
	return order
}
