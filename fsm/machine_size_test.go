package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
	"pgregory.net/rapid"
)

// A grower fills a machine as a node does: each command comes from its encoding, and so has memory of its own.
type grower struct {
	t      testing.TB
	m      *fsm.Machine
	random *rand.Rand
	stamp  int64
}

func newGrower(t testing.TB, m *fsm.Machine, keep uint64) *grower {
	g := &grower{t: t, m: m, random: rand.New(rand.NewPCG(1, 2)), stamp: 1_700_000_000_000}
	g.try(founding(keep))
	g.try(fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}})
	return g
}

func (g *grower) try(c fsm.Command) fsm.Result {
	c, err := fsm.DecodeCommand(fsm.EncodeCommand(nil, c))
	if err != nil {
		g.t.Fatal(err)
	}
	g.stamp++
	return g.m.Apply(g.m.View().Index()+1, fsm.Entry{Stamp: g.stamp, Commands: []fsm.Command{c}})[0]
}

// do applies a command that must succeed.
func (g *grower) do(registry, key string, op fsm.Op) fsm.Result {
	result := g.try(fsm.Command{Registry: registry, Actor: "anonymous", Key: key, Op: op})
	if result.Refusal != nil {
		g.t.Fatalf("%T: %v", op, result.Refusal)
	}
	return result
}

// waitADay lets all idempotency keys expire.
func (g *grower) waitADay() {
	const step = 10 * 60 * 1000
	for waited := 0; waited <= fsm.KeyTTL || g.m.View().Keys() > 0; waited += step {
		g.stamp += step
		g.try(fsm.Command{Op: fsm.Lead{}})
	}
}

// digest returns 40 hexadecimal digits, like the id of a commit.
func (g *grower) digest() string { return commitHash(g.random.Int()) }

// text returns words that compress about as well as release notes.
func (g *grower) text(size int) string {
	var b strings.Builder
	for b.Len() < size {
		word := g.random.IntN(1 + g.random.IntN(2000))
		b.WriteString(commitHash(word)[:3+word%6] + " ")
	}
	return b.String()[:size]
}

func packageName(i int) string { return fmt.Sprint("@acme/package-", i) }

// create adds entities to a registry. shape may be nil.
func (g *grower) create(registry string, count int, shape func(i int, e *fsm.Entity)) {
	entities := make([]fsm.Entity, count)
	for i := range entities {
		entities[i] = fsm.Entity{ID: packageName(i), CurrentVersion: "1.0.0"}
		entities[i].SetDefaults(func(string) bool { return false })
		if shape != nil {
			shape(i, &entities[i])
		}
	}
	g.do(registry, "", fsm.Apply{Entities: entities})
}

// repeat creates ten entities in the default registry, and calls write with each in turn.
func (g *grower) repeat(times int, write func(id string)) {
	g.create(defaultRegistry, 10, nil)
	for i := range times {
		write(packageName(i % 10))
	}
}

func patchOf(id string) fsm.Bump { return fsm.Bump{EntityID: id, Scope: fsm.Patch} }

// release makes the five writes of a release that has 2 KB of notes and ten requirements.
func (g *grower) release(registry, id string) {
	r, _ := g.m.View().Registry(registry)
	url, commit, tree := "https://git.example.com/acme/"+registry, g.digest(), g.digest()
	claim := &fsm.ReleaseClaim{
		Source: fsm.Source{Repository: url, Branch: "main", Commit: g.digest()},
		Basis:  r.Revision(),
		Lease:  fsm.Lease{Run: g.digest()[:26], Millis: 600_000},
	}
	reserved := g.do(registry, g.digest(), fsm.Reserve{Bump: patchOf(id), Claim: claim})
	number, version := reserved.Revision, reserved.Transaction.Reserved[0].NewVersion
	upload := fsm.Upload{EntityID: id, Version: version, Command: g.digest()}
	g.do(registry, "", fsm.Progress{Reservation: number, Commit: commit, Tree: tree})
	g.do(registry, "", fsm.Progress{Reservation: number, Commit: commit, Tree: tree, Uploads: []fsm.Upload{upload}})
	g.do(registry, "", fsm.Commit{Reservation: number, Ref: commit})
	details := fsm.Details{Commit: commit, Tag: id + "@" + version, Repository: url, URL: url + "/actions/runs/1", Notes: g.text(2000)}
	for i := range 10 {
		library := fsm.Package{Ecosystem: "npm", Name: fmt.Sprint("library-", i)}
		details.Requires = append(details.Requires, fsm.Requirement{Package: library, Range: fmt.Sprintf("^%d.1.0", g.random.IntN(20))})
	}
	g.do(registry, "", fsm.Describe{Versions: []fsm.Described{{EntityID: id, Version: version, Details: details}}})
}

// measureHeap returns a machine, and the live heap that it has added.
func measureHeap(build func() *fsm.Machine) (*fsm.Machine, float64) {
	before := heap()
	m := build()
	return m, float64(heap()) - float64(before)
}

// TestSizeFollowsTheHeap grows a state in each way, and compares its size with the live heap, before and after a restart.
func TestSizeFollowsTheHeap(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for name, grow := range map[string]func(g *grower){
		"bumps": func(g *grower) {
			g.repeat(8000, func(id string) { g.do(defaultRegistry, "", patchOf(id)) })
		},
		"bumps with reasons and refs": func(g *grower) {
			g.repeat(2000, func(id string) {
				g.do(defaultRegistry, "", fsm.Bump{EntityID: id, Scope: fsm.Patch, Reason: g.text(200), Ref: g.digest()})
			})
		},
		"cascades": func(g *grower) {
			g.create(defaultRegistry, 100, nil)
			for range 100 {
				g.do(defaultRegistry, "", fsm.Bump{Scope: fsm.Patch, Cascade: true})
			}
		},
		"releases": func(g *grower) {
			g.repeat(400, func(id string) { g.release(defaultRegistry, id) })
		},
		"entities": func(g *grower) { g.create(defaultRegistry, 3000, nil) },
		"entities with files": func(g *grower) {
			g.create(defaultRegistry, 300, func(_ int, e *fsm.Entity) {
				e.Description = g.text(1000)
				for i := range 20 {
					e.Files = append(e.Files, fsm.File{Path: fmt.Sprintf("src/%d/version.ts", i), Pattern: `VERSION = "(.*)"`})
				}
			})
		},
		"entities with links": func(g *grower) {
			g.create(defaultRegistry, 1000, func(i int, e *fsm.Entity) {
				e.Group = new(fmt.Sprint("group-", i/10))
				for on := max(i-10, 0); on < i; on++ {
					e.UpdateStrategy, e.ParentVersionID = fsm.LinkedToParent, packageName(on)
					e.DependsOn = append(e.DependsOn, fsm.Dependency{ID: packageName(on), From: "patch"})
				}
			})
		},
		"registries": func(g *grower) {
			for i := range 900 {
				g.create(fmt.Sprint("team-", i), 1, nil)
			}
		},
		"deleted registries": func(g *grower) {
			for i := range 1000 {
				g.create(fmt.Sprint("team-", i), 5, nil)
				g.do(fmt.Sprint("team-", i), "", fsm.DeleteRegistry{})
			}
		},
		"idempotency keys": func(g *grower) {
			g.repeat(10_000, func(id string) { g.do(defaultRegistry, g.digest(), patchOf(id)) })
		},
		"idempotency keys of refusals": func(g *grower) {
			for range 10_000 {
				g.try(fsm.Command{Registry: defaultRegistry, Key: g.digest(), Op: patchOf("missing")})
			}
		},
		"open reservations": func(g *grower) {
			g.repeat(3000, func(id string) { g.do(defaultRegistry, g.digest(), fsm.Reserve{Bump: patchOf(id)}) })
		},
		"reverts": func(g *grower) {
			g.repeat(1000, func(id string) {
				bumped := g.do(defaultRegistry, "", fsm.Bump{EntityID: id, Scope: fsm.Minor})
				g.do(defaultRegistry, "", fsm.Revert{Revision: bumped.Revision})
			})
		},
		"audit log": func(g *grower) {
			for range 5000 {
				g.do("", "", fsm.Audit{Action: "member.add", Subject: g.digest(), Detail: g.text(100)})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			grown, grownHeap := measureHeap(func() *fsm.Machine {
				g := newGrower(t, fsm.New(), 0)
				grow(g)
				return g.m
			})
			file := snapshot(t, grown.View())
			restored, restoredHeap := measureHeap(func() *fsm.Machine { return restore(t, file) })
			runtime.KeepAlive(file)
			size := grown.View().Size()
			if got := restored.View().Size(); got != size {
				t.Errorf("the size is %d, but %d after a restore", size, got)
			}
			ratios := []float64{float64(size) / grownHeap, float64(size) / restoredHeap}
			t.Logf("the size is %d bytes, or %.2f times the heap before and after a restore", size, ratios)
			if min(ratios[0], ratios[1]) < 0.8 || max(ratios[0], ratios[1]) > 1.35 {
				t.Error("the size does not follow the heap")
			}
		})
	}
}

// TestSizeSurvivesRestore compares the running count with that of a restore, which starts from nothing.
func TestSizeSurvivesRestore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := fsm.New()
		rapidDice(t).runLog(m, rapid.IntRange(1, 60).Draw(t, "commands"), func(step, fsm.View, fsm.Result) {})
		if got, want := m.View().Size(), restore(t, snapshot(t, m.View())).View().Size(); got != want {
			t.Fatalf("the size is %d, but %d after a restore", got, want)
		}
	})
}

func TestSizeFalls(t *testing.T) {
	for name, c := range map[string]struct {
		keep         uint64
		grow, shrink func(g *grower)
	}{
		"a registry is deleted": {
			grow:   func(g *grower) { g.create("team", 100, nil); g.release("team", packageName(0)) },
			shrink: func(g *grower) { g.do("team", "", fsm.DeleteRegistry{}) },
		},
		"an entity is deleted": {
			grow: func(g *grower) {
				g.create(defaultRegistry, 1, func(_ int, e *fsm.Entity) {
					for range 100 {
						e.Files = append(e.Files, fsm.File{Path: "VERSION", Pattern: "(.*)"})
					}
				})
			},
			shrink: func(g *grower) { g.do(defaultRegistry, "", fsm.Delete{EntityID: packageName(0)}) },
		},
		"idempotency keys expire": {
			grow:   func(g *grower) { g.repeat(200, func(string) { g.do(defaultRegistry, g.digest(), fsm.Freeze{}) }) },
			shrink: (*grower).waitADay,
		},
		"history and reservations expire": {
			keep: 10,
			grow: func(g *grower) {
				g.repeat(400, func(id string) {
					bump := fsm.Bump{EntityID: id, Scope: fsm.Patch, Reason: g.text(1000)}
					reserved := g.do(defaultRegistry, g.digest(), fsm.Reserve{Bump: bump})
					g.do(defaultRegistry, g.digest(), fsm.Commit{Reservation: reserved.Revision})
				})
			},
			shrink: func(g *grower) { g.waitADay(); g.do(defaultRegistry, "", patchOf(packageName(0))) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGrower(t, fsm.New(), c.keep)
			c.grow(g)
			full := g.m.View()
			size := full.Size()
			c.shrink(g)
			got := g.m.View().Size()
			if got > size/2 || full.Size() != size {
				t.Errorf("the size goes from %d to %d, and the earlier view now has %d", size, got, full.Size())
			}
			if want := restore(t, snapshot(t, g.m.View())).View().Size(); got != want {
				t.Errorf("the size is %d, but %d after a restore", got, want)
			}
		})
	}
}
