package release

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/config"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// rules are the settings that decide a plan.
type rules struct {
	dependents    config.Dependents
	inRange       bool // dependents also move if their range accepts the new version, as with Changesets' "always"
	preid         string
	finalize      bool // every candidate gets its final release
	nextFree      bool
	defaultBranch bool
	now           time.Time
	pinned        map[*pkg]version.Version // the result of an earlier run, or nil
}

// A move is the decision to release a package.
type move struct {
	level   level
	exact   version.Version
	named   bool // an argument gave exact, so no other version will do
	cause   *pkg // that brought it along
	why     string
	version version.Version
	err     error // why it cannot have version; a higher level may still resolve it
}

type dependent struct {
	*pkg
	dependency *workspace.Dependency
}

type solver struct {
	rules
	moves      map[*pkg]*move
	dependents map[string][]dependent // by the id of the dependency
	queue      []*group               // with a member that has started to move
	queued     map[*group]bool
}

// solve decides which packages move, and to which versions. It does no I/O and changes none of its arguments.
//
// It repeats two steps until nothing changes: a group with a moving member gets its version, and each new version moves
// the dependents that need it. That ends, because a package starts to move at most once.
func solve(packages []*pkg, in intents, r rules) (map[*pkg]*move, error) {
	s := solver{r, make(map[*pkg]*move), make(map[string][]dependent), nil, make(map[*group]bool)}
	for _, p := range packages {
		for _, d := range p.Dependencies {
			s.dependents[d.On.ID] = append(s.dependents[d.On.ID], dependent{p, d})
		}
		if m, err := ownMove(p, in[p]); err != nil {
			return nil, err
		} else if m != nil {
			s.start(p, m)
		}
	}
	s.propagate()
	for _, p := range packages { // last, so that those that are dependents have their cause
		switch {
		case !s.pinned[p].IsZero():
			s.start(p, &move{why: "reserved by an earlier run"})
		case p.failed:
			s.start(p, &move{level: patch, why: "the release of " + p.pending.String() + " failed"})
		case p.candidate && s.finalize:
			s.start(p, &move{level: patch, why: "ends the pre-release"})
		}
	}
	s.propagate()
	for _, p := range packages {
		if m := s.moves[p]; m != nil && m.err != nil {
			return nil, m.err
		}
	}
	return s.moves, nil
}

// ownMove returns what the intents and the manifest of a package ask for, or nil.
func ownMove(p *pkg, in []intent) (*move, error) {
	m, named := &move{}, false
	for _, i := range in {
		m.level, named = max(m.level, i.level), named || i.named
		if i.exact == "" {
			continue
		}
		if v := version.Adopt(p.scheme, i.exact); m.exact.IsZero() {
			m.exact, m.named = v, i.named
		} else if i.named && v.Compare(m.exact) != 0 {
			return nil, usagef("%s cannot get both %s and %s", p, m.exact, v)
		}
	}
	switch {
	case p.raised() && !named:
		m.exact, m.why = p.pending, "already in the files"
	case !m.exact.IsZero():
		m.why = "exact version"
	case m.level == none:
		return nil, nil
	default:
		m.why = m.level.String()
	}
	return m, nil
}

// start makes a package move, unless it does already or must not.
func (s *solver) start(p *pkg, m *move) {
	inherits := p.Group != "" && m.cause != nil && m.cause.group == p.group // its manifest has no version of its own
	if s.moves[p] != nil || p.ignored && !inherits || s.pinned != nil && s.pinned[p].IsZero() {
		return
	}
	if s.moves[p] = m; !s.queued[p.group] {
		s.queue, s.queued[p.group] = append(s.queue, p.group), true
	}
}

func (s *solver) propagate() {
	for ; len(s.queue) > 0; s.queue = s.queue[1:] {
		g := s.queue[0]
		sets := s.sharing(g)
		s.queued[g] = false
		for _, set := range sets {
			v, err := s.next(g, set)
			for _, p := range set {
				s.assign(p, v, err)
			}
		}
	}
}

// sharing moves the members that a group brings along, and returns the sets of members that get the same version.
func (s *solver) sharing(g *group) (sets [][]*pkg) {
	var (
		shared []*pkg
		last   version.Version
	)
	for _, p := range g.members {
		last = higher(last, p.last)
	}
	for _, p := range g.members {
		switch m := s.moves[p]; {
		case m == nil:
		case !m.exact.IsZero() && (g.linked || m.exact.Compare(last) == 0): // the latter joins the others
			sets = append(sets, []*pkg{p})
		default:
			shared = append(shared, p)
		}
	}
	if shared == nil {
		return sets
	}
	if g.linked {
		return append(sets, shared)
	}
	for _, p := range g.members {
		s.start(p, &move{cause: shared[0], why: "in a group with " + shared[0].ID})
		if m := s.moves[p]; m != nil && !m.named && m.exact.Compare(last) <= 0 {
			m.exact = version.Version{}
		}
	}
	return [][]*pkg{slices.DeleteFunc(slices.Clone(g.members), func(p *pkg) bool { return s.moves[p] == nil })}
}

// assign gives a package its version, and moves its dependents.
func (s *solver) assign(p *pkg, v version.Version, err error) {
	m := s.moves[p]
	if s.pinned != nil {
		v, err = s.pinned[p], nil
	} else if err == nil {
		v, err = p.accept(v)
	}
	if m.err = err; err != nil || v.Compare(m.version) == 0 {
		return
	}
	m.version = v
	for _, d := range s.dependents[p.ID] {
		if s.moves[d.pkg] == nil && s.follows(d, p, v) {
			s.start(d.pkg, &move{level: patch, cause: p, why: "depends on " + p.ID})
		}
	}
}

// follows reports whether a dependent must be released because p gets the version v.
func (s *solver) follows(d dependent, p *pkg, v version.Version) bool {
	switch kind := d.dependency.Kind; {
	case s.rules.dependents == config.Never:
		return false
	case s.rules.dependents == config.Always && kind != workspace.Peer:
		return true
	case kind == workspace.Dev || !d.dependency.Tied():
		return false
	}
	return s.inRange || d.candidate && p.candidate && !v.IsPrerelease() || !d.dependency.Accepts(v.String())
}

// An unfitError reports a version that the scheme or the ecosystem of a package does not allow.
type unfitError struct {
	pkg *pkg
	err error
}

func (e *unfitError) Error() string {
	return fmt.Sprintf("%v; to choose another version, pass %s=VERSION", e.err, e.pkg)
}

// accept returns v in the scheme of the package, or why the package cannot have it.
func (p *pkg) accept(v version.Version) (version.Version, error) {
	text := v.String()
	if _, build, ok := strings.Cut(p.Version, "+"); ok && p.Ecosystem == workspace.Cargo && !strings.Contains(text, "+") && !isDevelopment(p.manifest) {
		text += "+" + build // crates use it for the version of the library or specification that they contain
	}
	own, err := p.scheme.Parse(text)
	if err = cmp.Or(err, p.CheckVersion(v.String())); err != nil {
		return v, &unfitError{p, err}
	}
	if own.Compare(p.last) <= 0 {
		return v, conflictf("%s cannot get version %s, because this branch has already released %s", p, v, p.last)
	}
	if own.Compare(p.manifest) < 0 && own.Final().Compare(p.manifest) != 0 && !p.failed {
		return v, conflictf("%s cannot get version %s, because %s already has %s", p, v, p.Manifest, p.manifest)
	}
	return own, nil
}

// dependenciesFirst returns the packages in topological order. It breaks a cycle at a development dependency if it can,
// and else at a peer.
func dependenciesFirst(packages []*pkg) []*pkg {
	for _, ignored := range [][]workspace.Kind{nil, {workspace.Dev}, {workspace.Dev, workspace.Peer}} {
		unvisited := make(map[string]*pkg, len(packages))
		for _, p := range packages {
			unvisited[p.ID] = p
		}
		var (
			order []*pkg
			visit func(id string)
		)
		visit = func(id string) {
			p := unvisited[id]
			if p == nil {
				return
			}
			delete(unvisited, id)
			for _, d := range p.Dependencies {
				if !slices.Contains(ignored, d.Kind) {
					visit(d.On.ID)
				}
			}
			order = append(order, p)
		}
		for _, p := range packages {
			visit(p.ID)
		}
		packages = order
	}
	return packages
}
