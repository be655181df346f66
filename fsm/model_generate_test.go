package fsm_test

import (
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/tesd/tesd/fsm"
	"pgregory.net/rapid"
)

// dice returns a random number from 0 to n-1. All random commands in these tests are made with it. The numbers
// come from rapid, which can shrink a failing case, from a seeded generator, or from a fuzzer.
type dice func(n int) int

func rapidDice(t *rapid.T) dice {
	return func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "dice") }
}

func seededDice(seed uint64) dice {
	r := rand.New(rand.NewPCG(seed, seed))
	return r.IntN
}

// bytesDice takes the numbers from b, and zeros after its end.
func bytesDice(b *[]byte) dice {
	return func(n int) int {
		if len(*b) == 0 {
			return 0
		}
		v := int((*b)[0])
		*b = (*b)[1:]
		return v % n
	}
}

func pick[T any](d dice, from ...T) T { return from[d(len(from))] }

// rarely returns true once in n times.
func (d dice) rarely(n int) bool { return d(n) == n-1 }

// The commands use few names, so that they often concern the same things.
const (
	defaultRegistry = "tes-registry-v1"
	clusterID       = "00112233445566778899aabbccddeeff"
)

func (d dice) registry() string {
	return pick(d, defaultRegistry, defaultRegistry, defaultRegistry, "other", "third")
}

func (d dice) id() string {
	return pick(d, "global:main", "a", "b", "c/d", "c:e", "z")
}

// living returns an id that mostly exists.
func (d dice) living(view fsm.View, registry string) string {
	var ids []string
	if r, ok := view.Registry(registry); ok && !d.rarely(6) {
		for e := range r.Entities("") {
			ids = append(ids, e.ID)
		}
	}
	if len(ids) == 0 {
		return d.id()
	}
	return pick(d, ids...)
}

func (d dice) version() string {
	return pick(d, "1.0.0", "1.0", "2.1.02", "v1.2.3", "1.2.3-rc.1", "2.0.0-beta.2", "1.0.0-beta", "2.0.0-9.x.9007199254740991+b", "0.0.1+build.7", "3",
		fmt.Sprintf("0.0.%d", int64(math.MaxInt64)), "1.2.x", "")
}

func (d dice) entity(view fsm.View, registry string) fsm.Entity {
	e := fsm.Entity{
		ID: d.id(), CurrentVersion: d.version(), UpdateStrategy: fsm.LinkedToParent,
		Type:        pick(d, fsm.TypeComponent, fsm.TypeGlobal, fsm.TypeAPIScope, fsm.TypeCLITool, fsm.TypeDocumentation),
		DisplayName: pick(d, "A name", "\"Ünïcode\" \\ <&>\t\u2028"),
	}
	switch d(8) {
	case 0, 1:
		e.UpdateStrategy = fsm.Independent
	case 2:
		e.UpdateStrategy, e.ParentVersionID = fsm.Independent, d.id()
	case 3: // a linked entity without a parent
	default:
		e.ParentVersionID = d.living(view, registry)
	}
	if r, ok := view.Registry(registry); ok && !d.rarely(4) {
		if old, ok := r.Entity(e.ID); ok {
			e.CurrentVersion = old.CurrentVersion
		}
	}
	if view.Level() >= 5 && d.rarely(4) {
		for range 1 + d(2) {
			e.DependsOn = append(e.DependsOn, fsm.Dependency{ID: d.living(view, registry), From: pick(d, "patch", "patch", "minor", "major")})
		}
	}
	if d.rarely(4) {
		e.DisplayInUI, e.Description = true, "text"
		e.APIEndpointPrefix, e.CLICommandName = pick(d, "", "/api"), pick(d, "", "tool")
		e.Files = []fsm.File{{Path: "package.json", Pattern: `"(\d+)"`, Replacement: "$1", Required: d.rarely(2)}}
		if view.Level() >= 5 && d.rarely(2) {
			e.Files[0].From = "minor"
		}
	}
	if view.Level() >= fsm.LedgerLevel && d.rarely(4) {
		e.Scheme, e.Group = d.scheme(), pick(d, nil, new(""), new("g"))
	}
	if d.rarely(40) {
		*pick(d, &e.ID, &e.ParentVersionID, &e.DisplayName) = pick(d, "a//b", "\xff", "..", "")
	}
	return e
}

func (d dice) bump(view fsm.View, registry string) fsm.Bump {
	b := fsm.Bump{Scope: pick(d, fsm.Patch, fsm.Minor, fsm.Major), EntityID: d.living(view, registry), Cascade: !d.rarely(5)}
	if d.rarely(8) {
		b.EntityID = ""
	}
	if d.rarely(5) {
		b.ExpectedVersion = d.version()
		if r, ok := view.Registry(registry); ok && !d.rarely(4) {
			e, _ := r.Entity(b.EntityID)
			b.ExpectedVersion = e.CurrentVersion
		}
	}
	if d.rarely(6) {
		b.Reason = "because"
	}
	if d.rarely(60) {
		b.Scope = 0
	}
	if view.Level() < 4 && !d.rarely(20) {
		return b
	}
	switch d(6) {
	case 0:
		b.Scope = pick(d, fsm.Premajor, fsm.Preminor, fsm.Prepatch, fsm.Prerelease)
		b.Preid = pick(d, "", "rc", "beta")
	case 1:
		b.Scope = pick(d, fsm.Prerelease, fsm.Release)
	case 2:
		b.Scope, b.Cascade, b.Version = 0, d.rarely(10), pick(d, "1.2.4", "2.0.0-rc.1", "2.0.0", "v3.1", "4.0.0+build", "x")
	case 3:
		b.Ref = "0123abcd"
	}
	return b
}

// command returns a command that often succeeds on the given state.
func (d dice) command(view fsm.View) fsm.Command {
	who := d.caller(view)
	c := fsm.Command{Registry: d.registry(), Actor: who.Actor, Grant: who.Grant}
	if !view.Founded() && !d.rarely(4) || d.rarely(60) {
		return fsm.Command{Op: fsm.Genesis{ClusterID: clusterID, RegistryID: defaultRegistry, KeyID: "0123456789abcdef",
			Key: []byte("a key of the cluster's own making"), HistoryKeep: pick(d, uint64(0), 2, 10)}}
	}
	if view.Level() < fsm.MaxLevel && d.rarely(16) {
		return fsm.Command{Op: fsm.Upgrade{Level: uint64(d(fsm.MaxLevel + 1))}}
	}
	if d.rarely(3) {
		c.Key = fmt.Sprintf("key %d", d(20))
	}
	if d.rarely(8) {
		var at uint64
		if r, ok := view.Registry(c.Registry); ok {
			at = r.Revision()
		}
		at += pick(d, uint64(0), 0, 0, 1)
		c.IfMatch = &at
	}
	if d.rarely(60) {
		*pick(d, &c.Registry, &c.Key, &c.Actor) = pick(d, "-x", "\x7f", "ünï")
	}
	if view.Level() >= 5 && d.rarely(20) {
		return fsm.Command{Actor: who.Actor, Grant: who.Grant, Op: d.access(view)}
	}
	c.Op = d.op(view, c.Registry)
	return c
}

func (d dice) op(view fsm.View, registry string) fsm.Op {
	if frozen(view, registry) && d.rarely(3) {
		if view.Level() >= fsm.RecoveryLevel && d.rarely(2) { // the two freezes meet
			return pick(d, fsm.Freeze{General: true}, fsm.Freeze{Frozen: true, General: true}, fsm.Freeze{Frozen: true, Reason: "own"})
		}
		return fsm.Freeze{}
	}
	if r, ok := view.Registry(registry); (!ok || r.Revision() == 0) && d.rarely(8) {
		root := d.entity(view, registry)
		root.UpdateStrategy, root.ParentVersionID = fsm.Independent, ""
		return fsm.Migrate{Source: "test", Entities: []fsm.Entity{root, d.entity(view, registry)}[:1+d(2)]}
	}
	if d.rarely(25) {
		return pick[fsm.Op](d, fsm.Freeze{Frozen: true, Reason: pick(d, "", "because")}, fsm.Freeze{}, fsm.DeleteRegistry{})
	}
	if view.Level() >= 4 && d.rarely(2) || d.rarely(40) {
		return d.release(view, registry)
	}
	switch d(20) {
	case 0, 1, 2:
		b := fsm.Batch{Requests: make([]fsm.Bump, d(4))}
		for i := range b.Requests {
			b.Requests[i] = d.bump(view, registry)
		}
		return b
	case 3, 4, 5, 6, 7, 8:
		return fsm.Put{Entity: d.entity(view, registry), CreateOnly: d.rarely(5)}
	case 9, 10:
		return fsm.Delete{EntityID: d.living(view, registry)}
	case 11:
		m := fsm.Migrate{Source: "test", Entities: make([]fsm.Entity, d(4))}
		for i := range m.Entities {
			m.Entities[i] = d.entity(view, registry)
		}
		return m
	case 12:
		if view.Level() < 5 && !d.rarely(4) {
			return fsm.Delete{EntityID: d.living(view, registry)}
		}
		a := fsm.Apply{Prune: d.rarely(2)}
		if r, ok := view.Registry(registry); ok && !d.rarely(4) {
			for e := range r.Entities("") {
				if !d.rarely(4) {
					a.Entities = append(a.Entities, e)
				}
			}
		}
		for range d(3) {
			a.Entities = append(a.Entities, d.entity(view, registry))
		}
		return a
	case 13:
		return fsm.Lead{Node: "n1", Term: uint64(d(5))}
	}
	return d.bump(view, registry)
}

func frozen(view fsm.View, registry string) (yes bool) {
	if r, ok := view.Registry(registry); ok {
		_, yes = r.Frozen()
	}
	return yes
}

// release returns a command about reservations and earlier transactions.
func (d dice) release(view fsm.View, registry string) fsm.Op {
	known := []uint64{uint64(d(30))}
	var last uint64
	if r, ok := view.Registry(registry); ok {
		last = r.Revision()
		for v := range r.Reservations(0, true) {
			known = append(known, v.Made.Revision)
		}
	}
	switch d(6) {
	case 0:
		return fsm.Commit{Reservation: pick(d, known...), Ref: d.ref(), Reason: pick(d, "", "published")}
	case 1:
		reuse := d.rarely(2)
		return fsm.Abandon{Reservation: pick(d, known...), Reuse: reuse, Exclusive: reuse && d.rarely(2), Reason: pick(d, "", "because")}
	case 2, 3:
		return fsm.Revert{Revision: max(last+1, 6) - uint64(d(6)), Rest: d.rarely(2), Reuse: d.rarely(3)}
	}
	return fsm.Reserve{Bump: d.bump(view, registry)}
}

// pause returns the milliseconds before an entry: often none, and sometimes the clock goes back.
func (d dice) pause() int64 {
	const minute = 60 * 1000
	return pick(d, int64(0), 0, 0, 0, 1, 999, 10*minute, 366*24*60*minute, -5*minute)
}

// step is an entry with one command, or with none if Op is nil.
type step struct {
	stamp   int64
	command fsm.Command
}

func (s step) entry() fsm.Entry {
	if s.command.Op == nil {
		return fsm.Entry{Stamp: s.stamp}
	}
	return fsm.Entry{Stamp: s.stamp, Commands: []fsm.Command{s.command}}
}

// runLog applies about n random commands, each in its own entry. It calls after with each step, the view
// before it, and the result.
func (d dice) runLog(m *fsm.Machine, n int, after func(step, fsm.View, fsm.Result)) {
	stamp, index := int64(1_700_000_000_000), m.View().Index()
	take := func(s step, before fsm.View) {
		index++
		results := append(m.Apply(index, s.entry()), fsm.Result{})
		after(s, before, results[0])
	}
	var keyed []fsm.Command
	command := pick(d, d.command, d.releaseCommand, d.releaseCommand)
	for range n {
		if d.rarely(100) { // a day passes, in steps that the age clock follows
			for range 6 * 24 {
				stamp += 10 * 60 * 1000
				take(step{stamp: stamp}, m.View())
			}
		}
		stamp += d.pause()
		before := m.View()
		c := command(before)
		if len(keyed) > 0 && d.rarely(6) {
			c = pick(d, keyed...)
			if rerun, ok := c.Op.(fsm.Reserve); ok && rerun.Bump.Contents != nil && d.rarely(2) {
				rerun.Bump.Contents = nil
				c.Op = rerun
			}
		} else if c.Key != "" {
			keyed = append(keyed, c)
		}
		take(step{stamp, c}, before)
	}
}
