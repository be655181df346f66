package fsm_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
	"github.com/tesd/tesd/internal/test/testenv"
	"pgregory.net/rapid"
)

// measureHeap returns a machine, and the live heap that it and the timelines of its registries have added.
func measureHeap(t *testing.T, build func() *fsm.Machine) (*fsm.Machine, float64) {
	before := heap()
	m := build()
	var timelines []fsm.Timeline
	for r := range m.View().Registries() {
		timeline, err := fsm.Timeline{}.Update(r)
		if err != nil {
			t.Fatal(err)
		}
		timelines = append(timelines, timeline)
	}
	defer runtime.KeepAlive(timelines)
	return m, float64(heap()) - float64(before)
}

// TestSizeFollowsTheHeap checks that the computed size of a state is 0.8 to 1.35 times its live heap, however it has
// grown, and also after a restore.
func TestSizeFollowsTheHeap(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for name, fill := range map[string]func(g *grow.Grower){
		"bumps": func(g *grow.Grower) {
			g.Repeat(8000, func(id string) { g.Do(grow.Registry, noKey, grow.Patch(id)) })
		},
		"bumps with reasons and refs": func(g *grow.Grower) {
			g.Repeat(2000, func(id string) {
				g.Do(grow.Registry, noKey, fsm.Bump{EntityID: id, Scope: fsm.Patch, Reason: g.Text(200), Ref: g.Digest()})
			})
		},
		"cascades": func(g *grow.Grower) {
			g.Create(grow.Registry, 100, nil)
			for range 100 {
				g.Do(grow.Registry, noKey, fsm.Bump{Scope: fsm.Patch, Cascade: true})
			}
		},
		"releases": func(g *grow.Grower) {
			g.Repeat(400, func(id string) { g.Release(grow.Registry, id) })
		},
		"entities": func(g *grow.Grower) { g.Create(grow.Registry, 3000, nil) },
		"entities with files": func(g *grow.Grower) {
			g.Create(grow.Registry, 300, func(_ int, e *fsm.Entity) {
				e.Description = g.Text(1000)
				for i := range 20 {
					e.Files = append(e.Files, fsm.File{Path: fmt.Sprintf("src/%d/version.ts", i), Pattern: `VERSION = "(.*)"`})
				}
			})
		},
		"entities with links": func(g *grow.Grower) {
			g.Create(grow.Registry, 1000, func(i int, e *fsm.Entity) {
				e.Group = new(fmt.Sprint("group-", i/10))
				for on := max(i-10, 0); on < i; on++ {
					e.UpdateStrategy, e.ParentVersionID = fsm.LinkedToParent, grow.Package(on)
					e.DependsOn = append(e.DependsOn, fsm.Dependency{ID: grow.Package(on), From: "patch"})
				}
			})
		},
		"registries": func(g *grow.Grower) {
			for i := range 900 {
				g.Create(fmt.Sprint("team-", i), 1, nil)
			}
		},
		"deleted registries": func(g *grow.Grower) {
			for i := range 1000 {
				g.Create(fmt.Sprint("team-", i), 5, nil)
				g.Do(fmt.Sprint("team-", i), noKey, fsm.DeleteRegistry{})
			}
		},
		"idempotency keys": func(g *grow.Grower) {
			g.Repeat(10_000, func(id string) { g.Do(grow.Registry, g.Digest(), grow.Patch(id)) })
		},
		"idempotency keys of refusals": func(g *grow.Grower) {
			for range 10_000 {
				g.Try(fsm.Command{Registry: grow.Registry, Key: g.Digest(), Op: grow.Patch("missing")})
			}
		},
		"open reservations": func(g *grow.Grower) {
			g.Repeat(3000, func(id string) { g.Do(grow.Registry, g.Digest(), fsm.Reserve{Bump: grow.Patch(id)}) })
		},
		"reverts": func(g *grow.Grower) {
			g.Repeat(1000, func(id string) {
				bumped := g.Do(grow.Registry, noKey, fsm.Bump{EntityID: id, Scope: fsm.Minor})
				g.Do(grow.Registry, noKey, fsm.Revert{Revision: bumped.Revision})
			})
		},
		"audit log": func(g *grow.Grower) {
			for range 5000 {
				g.Do("", noKey, fsm.Audit{Action: "member.add", Subject: g.Digest(), Detail: g.Text(100)})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			grown, grownHeap := measureHeap(t, func() *fsm.Machine {
				g := grow.New(t, fsm.New(), keepAll)
				fill(g)
				return g.Machine
			})
			file := snapshot(t, grown.View())
			restored, restoredHeap := measureHeap(t, func() *fsm.Machine { return restore(t, file) })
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

// TestSizeSurvivesRestore checks that the size which a machine keeps up to date during random commands equals the size that a
// restore counts from scratch.
func TestSizeSurvivesRestore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := fsm.New()
		rapidDice(t).runLog(m, rapid.IntRange(1, 60).Draw(t, "commands"), func(step, fsm.View, fsm.Result) {})
		if got, want := m.View().Size(), restore(t, snapshot(t, m.View())).View().Size(); got != want {
			t.Fatalf("the size is %d, but %d after a restore", got, want)
		}
	})
}

// TestSizeFalls checks that the size of the state falls by at least half when most of it is deleted or expires. An
// earlier view keeps its size, and a restore counts the same.
func TestSizeFalls(t *testing.T) {
	for name, c := range map[string]struct {
		keep         uint64
		grow, shrink func(g *grow.Grower)
	}{
		"a registry is deleted": {
			grow:   func(g *grow.Grower) { g.Create("team", 100, nil); g.Release("team", grow.Package(0)) },
			shrink: func(g *grow.Grower) { g.Do("team", noKey, fsm.DeleteRegistry{}) },
		},
		"an entity is deleted": {
			grow: func(g *grow.Grower) {
				g.Create(grow.Registry, 1, func(_ int, e *fsm.Entity) {
					for range 100 {
						e.Files = append(e.Files, fsm.File{Path: "VERSION", Pattern: "(.*)"})
					}
				})
			},
			shrink: func(g *grow.Grower) { g.Do(grow.Registry, noKey, fsm.Delete{EntityID: grow.Package(0)}) },
		},
		"idempotency keys expire": {
			grow:   func(g *grow.Grower) { g.Repeat(200, func(string) { g.Do(grow.Registry, g.Digest(), fsm.Freeze{}) }) },
			shrink: (*grow.Grower).WaitADay,
		},
		"history and reservations expire": {
			keep: 10,
			grow: func(g *grow.Grower) {
				g.Repeat(400, func(id string) {
					bump := fsm.Bump{EntityID: id, Scope: fsm.Patch, Reason: g.Text(1000)}
					reserved := g.Do(grow.Registry, g.Digest(), fsm.Reserve{Bump: bump})
					g.Do(grow.Registry, g.Digest(), fsm.Commit{Reservation: reserved.Revision})
				})
			},
			shrink: func(g *grow.Grower) { g.WaitADay(); g.Do(grow.Registry, noKey, grow.Patch(grow.Package(0))) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := grow.New(t, fsm.New(), c.keep)
			c.grow(g)
			full := g.Machine.View()
			size := full.Size()
			c.shrink(g)
			got := g.Machine.View().Size()
			if got > size/2 || full.Size() != size {
				t.Errorf("the size goes from %d to %d, and the earlier view now has %d", size, got, full.Size())
			}
			if want := restore(t, snapshot(t, g.Machine.View())).View().Size(); got != want {
				t.Errorf("the size is %d, but %d after a restore", got, want)
			}
		})
	}
}
