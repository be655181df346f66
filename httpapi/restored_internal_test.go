package httpapi

import (
	"fmt"
	"testing"
	"time"

	"github.com/tesd/tesd/fsm"
)

// TestNeedsProof checks that a revision after a backup needs proof for a day, and no longer. The
// backup has revision 1 of the registry "kept". All times count from the restore.
func TestNeedsProof(t *testing.T) {
	const day = 24 * time.Hour
	restoredAt := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name       string
		registry   string
		revision   uint64
		undoes     bool          // the restore makes revision 2 itself
		firstWrite time.Duration // 0 for none
		now        time.Duration
		want       bool
	}{
		{name: "in the backup", registry: "kept", revision: 1, firstWrite: time.Hour, now: 2 * time.Hour},
		{name: "after the backup", registry: "kept", revision: 2, firstWrite: time.Hour, now: 2 * time.Hour, want: true},
		{name: "a day later", registry: "kept", revision: 2, firstWrite: time.Hour, now: day + time.Hour},
		{name: "a late first write", registry: "kept", revision: 2, firstWrite: 5 * day, now: 5*day + time.Hour, want: true},
		{name: "kept by an undo", registry: "kept", revision: 1, undoes: true, now: time.Hour},
		{name: "made by an undo", registry: "kept", revision: 2, undoes: true, now: time.Hour, want: true},
		{name: "a late write after an undo", registry: "kept", revision: 3, undoes: true, firstWrite: 5 * day, now: 5 * day, want: true},
		{name: "no write yet", registry: "kept", revision: 2, now: 5 * day, want: true},
		{name: "a registry that the backup lacks", registry: "lost", revision: 1, now: time.Hour, want: true},
		{name: "a registry of a later day", registry: "lost", revision: 1, now: 2 * day},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := fsm.New()
			apply := func(at time.Duration, registry string, op fsm.Op) {
				command := fsm.Command{Registry: registry, Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
				entry := fsm.Entry{Stamp: restoredAt.Add(at).UnixMilli(), Commands: []fsm.Command{command}}
				if refusal := m.Apply(m.View().Index()+1, entry)[0].Refusal; refusal != nil {
					t.Fatal(refusal)
				}
			}
			app := fsm.Entity{ID: "app", Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, DisplayName: "app", CurrentVersion: "1.0.0"}
			apply(-day, "", fsm.Genesis{ClusterID: "old", RegistryID: "kept", KeyID: "key"})
			apply(-day, "", fsm.Upgrade{Level: fsm.MaxLevel})
			apply(-day, "kept", fsm.Put{Entity: app})
			refound := func(clusterID string) {
				if err := m.Refound(clusterID); err != nil {
					t.Fatal(err)
				}
			}
			if c.undoes {
				refound(fsm.UndoPrefix + "0123456789abcdef")
				apply(0, "kept", fsm.Bump{Scope: fsm.Patch, EntityID: "app"})
			}
			refound(fmt.Sprintf("%032x", restoredAt.UnixMilli()))
			if c.firstWrite != 0 {
				apply(c.firstWrite, "kept", fsm.Bump{Scope: fsm.Patch, EntityID: "app"})
			}
			request := &call{s: &Server{now: func() time.Time { return restoredAt.Add(c.now) }}, registry: c.registry}

			if got := request.needsProof(m.View(), c.revision); got != c.want {
				t.Errorf("revision %d needs proof: %v, want %v", c.revision, got, c.want)
			}
		})
	}
}
