package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestSearchGivesNoFalseAllClear checks that a search lists every released or withdrawn version whose contents reach the
// component. Without merges, its answer must be exact, so it has no needless doubt either.
//
// A company makes random releases, reverts and renames, and keeps its own record of what each build contains. checkSearch compares
// a search for a random build with that record.
func TestSearchGivesNoFalseAllClear(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for name, merges := range map[string]bool{"ordinary history": false, "with merges": true} {
		t.Run(name, func(t *testing.T) {
			seen := make(map[verdict]int)
			level := uint64(fsm.MaxLevel)
			if merges { // later levels refuse to merge ids that share a version, but stored merges stay
				level = fsm.GuardLevel
			}
			for seed := range uint64(30) {
				c := &company{Grower: grow.NewAt(t, fsm.New(), keepAll, level), dice: seededDice(seed), t: t, merges: merges, seen: seen}
				for range 30 {
					for range 4 {
						c.step()
					}
					c.checkSearch()
				}
			}
			for _, v := range []verdict{cleared, matched, withdrawn, unchecked} {
				if seen[v] < 50 {
					t.Errorf("only %d versions were %s, which proves too little", seen[v], v)
				}
			}
		})
	}
}

// A company releases at random, and remembers what it has built. A pin points to a build, so the model never has to work out what a
// name means, or whether two versions are one release.
type company struct {
	*grow.Grower
	dice
	t        *testing.T
	merges   bool
	projects []*project
	story    []fsm.Op
	seen     map[verdict]int
}

type project struct {
	ids       []string // the latest first
	tier      int      // it contains only projects of lower tiers
	builds    []*build
	current   string
	deleted   bool
	isProduct bool
}

type build struct {
	fsm.EntityVersion
	project   *project
	pins      []*build
	withdrawn bool
}

// A verdict is what a search says about a version.
type verdict string

const (
	cleared   verdict = "not listed"
	matched   verdict = "a match"
	withdrawn verdict = "withdrawn"
	unchecked verdict = "no-contents"
)

func (c *company) do(op fsm.Op) fsm.Result {
	c.story = append(c.story, op)
	return c.Do(grow.Registry, noKey, op)
}

// unique returns a name that no earlier command has used.
func (c *company) unique(prefix string) string { return fmt.Sprintf("%s%03d", prefix, len(c.story)) }

// add runs a command that releases a version of a project.
func (c *company) add(p *project, op fsm.Op, pins []*build) (_ *build, revision uint64) {
	t := c.do(op).Transaction
	b := &build{EntityVersion: fsm.EntityVersion{EntityID: p.ids[0], Version: t.Versions()[0].NewVersion}, project: p, pins: pins}
	p.builds = append(p.builds, b)
	if len(t.Changes) > 0 {
		p.current = b.Version
	}
	return b, t.Revision
}

func (c *company) step() {
	if len(c.projects) < 7 {
		p := &project{ids: []string{c.unique("e")}, tier: c.dice(3)}
		c.projects = append(c.projects, p)
		c.add(p, fsm.Put{Entity: plainEntity(p.ids[0], "1.0.0")}, nil)
		return
	}
	p, other := pick(c.dice, c.projects...), pick(c.dice, c.projects...)
	switch action := c.dice(12); {
	case p.deleted: // its id is used again
		p.deleted = false
		c.add(p, fsm.Put{Entity: plainEntity(p.ids[0], fmt.Sprint(len(c.story), ".0.0"))}, nil)
	case action == 0:
		p.deleted = true
		c.do(fsm.Delete{EntityID: p.ids[0]})
	case action == 1 && len(p.ids) < 5:
		c.link(p, pick(c.dice, append([]string{c.unique("e")}, p.ids[1:]...)...))
	case action <= 4 && c.merges && p != other && p.tier == other.tier && len(p.ids)+len(other.ids) < 9:
		c.merge(p, other)
	case action <= 6:
		c.correct(pick(c.dice, p.builds...))
	default:
		c.release(p)
	}
}

// release makes a minor release or a hotfix, and sometimes withdraws it.
func (c *company) release(p *project) {
	op := fsm.Bump{EntityID: p.ids[0], Scope: fsm.Minor, Ref: c.unique("ref")}
	if base := pick(c.dice, p.builds...); !base.withdrawn && !base.hasTwin() && c.rarely(3) {
		op.Scope, op.From = fsm.Patch, base.Version
	}
	pins, contents := c.choosePins(p)
	if pins != nil {
		op.Contents = &contents
	}
	before := p.current
	b, revision := c.add(p, op, pins)
	if c.rarely(4) {
		reuse := c.rarely(4)
		c.do(fsm.Revert{Revision: revision, Reuse: reuse})
		b.withdrawn, p.current = true, before
		if reuse { // it was never published, and another build can get its number
			p.builds = p.builds[:len(p.builds)-1]
		}
	}
}

func (c *company) correct(b *build) {
	if b.hasTwin() {
		return
	}
	if pins, contents := c.choosePins(b.project); pins != nil {
		c.do(fsm.SetContents{EntityID: b.EntityID, Version: b.Version, Ref: c.unique("ref"), Contents: contents, Replace: true, Reason: "wrong"})
		b.pins = pins
	}
}

// choosePins returns builds whose names are unambiguous now. A later merge can change that.
func (c *company) choosePins(p *project) (pins []*build, contents fsm.Contents) {
	for _, part := range c.projects {
		if b := pick(c.dice, part.builds...); part.tier < p.tier && !b.hasTwin() && c.rarely(2) {
			pins = append(pins, b)
			contents = append(contents, fsm.EntityVersion{EntityID: pick(c.dice, part.ids...), Version: b.Version})
			p.isProduct = true
		}
	}
	return pins, contents
}

// link continues a project under another id.
func (c *company) link(p *project, id string) {
	e := plainEntity(id, "")
	e.Formerly = new(p.ids[0])
	c.do(fsm.Apply{Entities: []fsm.Entity{e}, Delete: []string{p.ids[0]}})
	p.ids = append([]string{id}, slices.DeleteFunc(p.ids, func(old string) bool { return old == id })...)
}

// merge continues a project under the id of another, which may have been deleted.
func (c *company) merge(p, other *project) {
	c.link(p, other.ids[0])
	p.ids = append(p.ids, other.ids[1:]...)
	p.isProduct = p.isProduct || other.isProduct
	for _, b := range other.builds {
		b.project = p
		p.builds = append(p.builds, b)
	}
	c.projects = slices.DeleteFunc(c.projects, func(q *project) bool { return q == other })
}

// equals returns the builds of the same project with the same number, including b.
func (b *build) equals() []*build {
	return slices.DeleteFunc(slices.Clone(b.project.builds), func(other *build) bool { return other.Version != b.Version })
}

func (b *build) hasTwin() bool { return len(b.equals()) > 1 }

func (b *build) reaches(wanted *build) bool {
	return slices.ContainsFunc(b.pins, func(pin *build) bool { return pin == wanted || pin.reaches(wanted) })
}

func (b *build) hasGap() bool {
	return b.project.isProduct && b.pins == nil || slices.ContainsFunc(b.pins, (*build).hasGap)
}

func (b *build) verdict(wanted *build) verdict {
	switch {
	case b.reaches(wanted) && b.withdrawn:
		return withdrawn
	case b.reaches(wanted):
		return matched
	case b.hasGap():
		return unchecked
	}
	return cleared
}

// search reads all pages of a search for released versions.
func (c *company) search(wanted *build) map[fsm.EntityVersion]fsm.Hit {
	r, _ := c.Machine.View().Registry(grow.Registry)
	component := fsm.Wanted{EntityID: pick(c.dice, wanted.project.ids...), Matches: func(v string) bool { return v == wanted.Version }}
	f := fsm.ContainingFilter{Components: []fsm.Wanted{component}, Limit: pick(c.dice, 3, 100, 100)}
	f.State = fsm.VersionReleased
	found := make(map[fsm.EntityVersion]fsm.Hit)
	for {
		hits, next, err := r.Containing(f)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, hit := range hits {
			found[fsm.EntityVersion{EntityID: hit.EntityID, Version: hit.Version}] = hit
		}
		if next == "" {
			return found
		}
		f.After = next
	}
}

func (c *company) checkSearch() {
	wanted := pick(c.dice, pick(c.dice, c.projects...).builds...)
	found := c.search(wanted)
	answer := func(b *build) verdict {
		if hit, ok := found[b.EntityVersion]; !ok {
			return cleared
		} else if hit.Doubt != "" {
			return verdict(hit.Doubt)
		}
		return matched
	}
	for _, p := range c.projects {
		for _, b := range p.builds {
			want, isCurrent := b.verdict(wanted), !p.deleted && b.Version == p.current
			c.seen[want]++
			isRight := answer(b) == want && (want == cleared || found[b.EntityVersion].Current == isCurrent)
			if c.merges { // the search may be too cautious, and may list a number under only one id
				isRight = want == cleared || slices.ContainsFunc(b.equals(), func(equal *build) bool {
					return answer(equal) == want || want == unchecked && answer(equal) != cleared
				})
			}
			if !isRight {
				for _, op := range c.story {
					c.t.Logf("%T %s", op, modelJSON(op))
				}
				c.t.Fatalf("in a search for %v, %v is %s (current: %t), want %s (current: %t)",
					wanted.EntityVersion, b.EntityVersion, answer(b), found[b.EntityVersion].Current, want, isCurrent)
			}
		}
	}
}

// BenchmarkSearch searches 1,500 versions of a product with 20 components, under its first id and after a rename.
func BenchmarkSearch(b *testing.B) {
	g := grow.New(b, fsm.New(), keepAll)
	g.Do(grow.Registry, noKey, fsm.Put{Entity: plainEntity("shop", "1.0.0")})
	pins := make(fsm.Contents, 20)
	for i := range pins {
		pins[i] = fsm.EntityVersion{EntityID: fmt.Sprint("part", i), Version: "1.0.0"}
		g.Do(grow.Registry, noKey, fsm.Put{Entity: plainEntity(pins[i].EntityID, "1.0.0")})
	}
	for i := range 1500 {
		pin := &pins[i%len(pins)]
		pin.Version = g.Do(grow.Registry, noKey, minorOf(pin.EntityID)).Transaction.Changes[0].NewVersion
		g.Do(grow.Registry, noKey, fsm.Bump{EntityID: "shop", Scope: fsm.Minor, Ref: fmt.Sprint(i), Contents: new(slices.Clone(pins))})
	}
	search := func(b *testing.B) {
		r, _ := g.Machine.View().Registry(grow.Registry)
		wanted := fsm.Wanted{EntityID: "part0", Matches: func(v string) bool { return strings.HasPrefix(v, "1.1") }}
		for b.Loop() {
			if hits, _, err := r.Containing(fsm.ContainingFilter{Components: []fsm.Wanted{wanted}, Limit: 1000}); len(hits) != 221 {
				b.Fatalf("got %d hits and %v, want 221", len(hits), err)
			}
		}
	}
	b.Run("plain", search)
	g.Do(grow.Registry, noKey, renaming("shop", "store"))
	b.Run("renamed", search)
}
