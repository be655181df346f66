package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/solo"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// stateWith returns a state with so many entities in each registry, and so many keys of refused bumps.
func stateWith(t *testing.T, entities map[string]int, keys int) fsm.View {
	t.Helper()
	noon := func() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC) }
	node := solo.New(solo.Config{ClusterID: "c", Registry: "default", Now: noon})
	propose := func(c fsm.Command) {
		c.Actor = fsm.Anonymous
		if _, err := node.Propose(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	for registry, count := range entities {
		for i := range count {
			entity := clustertest.Entities()[0]
			entity.ID, entity.Type = fmt.Sprint("part", i), fsm.TypeComponent
			propose(fsm.Command{Registry: registry, Op: fsm.Put{Entity: entity}})
		}
	}
	for i := range keys {
		propose(fsm.Command{Registry: "default", Key: fmt.Sprint(i), Op: fsm.Bump{EntityID: "typo", Scope: fsm.Patch}})
	}
	return node.View()
}

// TestAdviceNamesEveryNodeThatNeedsHelp checks that the warning of a full cluster gives each full voter its own remedy.
func TestAdviceNamesEveryNodeThatNeedsHelp(t *testing.T) {
	view := stateWith(t, map[string]int{"default": 50}, 0)

	// voter returns a node that holds old history in memory because its disk is short. That history and the node's
	// state limit are in percent of the rest of the state.
	voter := func(id string, historyPercent, limitPercent int64) cluster.Room {
		history := view.Size() * historyPercent / 100
		return cluster.VoterRoom(id, view.Size()+history, history, view.Size()*limitPercent/100)
	}
	for name, test := range map[string]struct {
		room cluster.Room
		want string
	}{
		"two short disks": {
			cluster.RoomOf(voter("n3", 120, 200), voter("n1", 110, 200)),
			"free some disk space on n1 and n3, and then restart those nodes one at a time.",
		},
		"a short disk and a small node": {
			cluster.RoomOf(voter("n3", 120, 200), voter("n2", 0, 100)),
			"free some disk space on n3, and then restart that node; also raise the state-limit of n2 (",
		},
		"freeing the disk leaves another node full": {
			cluster.RoomOf(voter("n3", 50, 110), voter("n2", 0, 100)),
			"raise the state-limit of n2 and n3 (",
		},
	} {
		if got := test.room.Warning(view, cluster.Audience{}); !strings.Contains(got, "To make room, "+test.want) {
			t.Errorf("%s: the warning is %q, want the advice %q", name, got, test.want)
		}
	}
}

// TestAdviceSaysHowMuchToDelete checks that the advice to delete a registry names a size only if the state exceeds its
// limit.
func TestAdviceSaysHowMuchToDelete(t *testing.T) {
	view := stateWith(t, map[string]int{"shop": 50}, 0)
	for excess, want := range map[int64]string{
		-2048: "no longer need.",
		0:     "no longer need.",
		2048:  "no longer need and that is larger than 2.0 KiB.",
	} {
		room := cluster.RoomOf(cluster.VoterRoom("n3", view.Size(), 0, view.Size()-excess))
		if got := room.Warning(view, cluster.Audience{}); !strings.HasSuffix(got, want) {
			t.Errorf("%d bytes over the limit: the warning is %q, want the ending %q", excess, got, want)
		}
	}
}

// TestAdviceFitsTheCause checks that the warning of a full cluster names what fills it, and suggests exactly the
// remedies that would help.
//
// A state is nearly full from 80% of its limit. It includes old history that the node could not write to disk. The remedies are:
//   - "disk" alone, if the state without that history would be below 80%. Otherwise, "memory" is always suggested.
//   - "disk" for history and "wait" for keys, if that part is at least 2% of a full state, and freeing it would let writes resume.
//     If the state is only nearly full, the part must be at least 20%.
//   - "delete", if neither of those helps, one deletion would be enough, and deletable registries are at least half of the state.
//     The default registry cannot be deleted.
func TestAdviceFitsTheCause(t *testing.T) {
	remedies := map[string]string{
		"disk": "free some disk space on n3", "wait": "the last one at 2026-03-02T12:00:00Z",
		"memory": "raise the state-limit of n3 ", "delete": "delete a registry",
	}
	for name, test := range map[string]struct {
		entities       map[string]int // the number in each registry
		keys           int            // the number of idempotency keys
		history, limit int64          // in percent of the state without the history
		cause, want    string         // a part of the warning, and the keys of remedies
	}{
		"a registry": {
			entities: map[string]int{"shop": 50, "web": 1}, limit: 100, cause: `in "shop")`, want: "memory delete",
		},
		"nearly full": {entities: map[string]int{"shop": 50}, limit: 110, cause: "nearly full", want: "memory delete"},
		"the default registry": {
			entities: map[string]int{"default": 50, "web": 1}, limit: 100, cause: `in "default")`, want: "memory",
		},
		"too little can be freed": {entities: map[string]int{"default": 30, "web": 50}, limit: 20, cause: `in "web", `, want: "memory"},
		"keys": {
			entities: map[string]int{"shop": 5}, keys: 500, limit: 100, cause: "from callers without a token",
			want: "wait memory",
		},
		"still full without the keys": {
			entities: map[string]int{"default": 50}, keys: 150, limit: 20, cause: "idempotency keys take", want: "memory",
		},
		"below 80% without the history": {
			entities: map[string]int{"shop": 50}, history: 100, limit: 200, cause: "old history that n3", want: "disk",
		},
		"nearly full without the history": {
			entities: map[string]int{"default": 50}, history: 100, limit: 110, cause: "old history that n3",
			want: "disk memory",
		},
		"still full without the history": {
			entities: map[string]int{"default": 50}, history: 100, limit: 90, cause: "old history that n3", want: "memory",
		},
		"enough room": {entities: map[string]int{"shop": 50}, limit: 130, want: ""},

		"keys tip it over": {
			entities: map[string]int{"shop": 100}, keys: 30, limit: 100, cause: "idempotency keys take", want: "wait memory",
		},
		"history tips it over": {
			entities: map[string]int{"shop": 50}, history: 10, limit: 105, cause: "old history that n3", want: "disk memory",
		},
		"keys are below 2% of a full state": {
			entities: map[string]int{"shop": 100}, keys: 1, limit: 100, cause: "registries take", want: "memory delete",
		},
		"keys are below 20% of a nearly full state": {
			entities: map[string]int{"shop": 100}, keys: 30, limit: 110, cause: "nearly full", want: "memory delete",
		},
		"one deletion is enough": {
			entities: map[string]int{"api": 5, "shop": 40, "web": 5},
			limit:    50,
			cause:    "that is larger than",
			want:     "memory delete",
		},
		"no deletion is enough": {
			entities: map[string]int{"api": 20, "shop": 20, "web": 20}, limit: 50, cause: "registries take", want: "memory",
		},
	} {
		t.Run(name, func(t *testing.T) {
			view := stateWith(t, test.entities, test.keys)
			history := view.Size() * test.history / 100
			room := cluster.RoomOf(cluster.VoterRoom("n3", view.Size()+history, history, view.Size()*test.limit/100))
			got := room.Warning(view, cluster.Audience{Registry: func(string) bool { return true }})
			if !strings.Contains(got, test.cause) || test.cause == "" && got != "" {
				t.Errorf("the warning is %q, want the cause %q", got, test.cause)
			}
			for remedy, text := range remedies {
				if strings.Contains(got, text) != strings.Contains(test.want, remedy) {
					t.Errorf("the warning is %q, want exactly the remedies %q", got, test.want)
				}
			}
		})
	}
}
