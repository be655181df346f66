package journal

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// idleCheckpoints is the time between two checkpoints while nothing happens in the cluster.
const idleCheckpoints = 10 * time.Second

// A Follower appends the transactions of a cluster to a journal.
type Follower struct {
	file   *file
	header *line          // to write if the file is empty; nil unless the journal follows a backup
	client *client.Client // of the registry that was read last, so that it knows a node that responds

	checkpointed time.Time // when the round of the last checkpoint began, on the monotonic clock
	confirmed    int       // the entries that the file had then
}

// Open creates or continues a journal, which only one process may write. A new journal begins after the backup, or with
// all history that the cluster has kept if the backup is nil.
func Open(path string, c *client.Client, backup *fsm.View) (*Follower, error) {
	file, err := openFile(path)
	if err != nil {
		return nil, err
	}
	f := &Follower{file: file, client: c}
	if backup != nil {
		f.header = &line{Journal: formatVersion, ClusterID: backup.Cluster().ClusterID, After: headsOf(*backup)}
	}
	return f, nil
}

// Close releases the file.
func (f *Follower) Close() error { return f.file.disk.Close() }

// Status returns how far the journal goes.
func (f *Follower) Status() Status { return f.file.Status }

// Follow keeps the journal up to date until ctx ends. It survives outages, and calls report when one begins and, with
// nil, when it ends.
func (f *Follower) Follow(ctx context.Context, interval time.Duration, report func(error)) error {
	for failing := false; ; {
		err := f.round(ctx, idleCheckpoints)
		_, fromCall := errors.AsType[*client.Error](err)
		isOutage := errors.Is(err, client.ErrUnavailable) || fromCall && !errors.Is(err, client.ErrNotAllowed)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && !isOutage:
			return err
		case failing != isOutage:
			failing = isOutage
			report(err)
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return nil
		}
	}
}

// CatchUp appends every transaction that was acknowledged before the call, and a checkpoint.
func (f *Follower) CatchUp(ctx context.Context) error { return f.round(ctx, 0) }

// round appends what is new. It writes a checkpoint unless the last one is younger than idle and nothing has happened.
func (f *Follower) round(ctx context.Context, idle time.Duration) error {
	began := time.Now() // the list is a linearizable read, so it has all that was acknowledged before
	list, err := f.client.Registries(ctx)
	if err != nil {
		return err
	}
	if err := f.accept(ctx, list); err != nil {
		return err
	}
	err = f.copyAll(ctx, list)
	if wire.HasCode(err, client.CodeRegistryNotFound) && namesDeleted(list) { // the next list names it as deleted
		return f.round(ctx, idle)
	}
	hasNews := f.file.entries != f.confirmed
	if hasNews { // a checkpoint must not reach the disk before its entries
		if err := f.file.disk.Sync(); err != nil { // returned alone, so that it never passes for an outage
			return err
		}
	}
	switch {
	case err != nil:
		return err
	case len(f.file.gaps) > 0:
		return f.file.checkWhole()
	case !namesDeleted(list):
		return fail(client.ErrUnavailable, "a node of an older release cannot name the deleted registries, so the journal may be incomplete; upgrade all nodes")
	case !hasNews && began.Sub(f.checkpointed) < idle:
		return nil
	}
	checkpoint := &line{CompleteUntil: began.UTC().Truncate(time.Millisecond), ClusterID: f.file.ClusterID, Entries: f.file.entries}
	if err := f.file.append(checkpoint); err != nil {
		return err
	}
	f.checkpointed, f.confirmed = began, f.file.entries
	return f.file.disk.Sync()
}

// namesDeleted reports whether a list includes the deleted registries. It does not if the node runs an older release, or if the token
// may read only some registries.
func namesDeleted(list *client.RegistriesResponse) bool { return list.Deleted != nil }

// accept returns an error unless the list continues the journal. It writes the header of a new one.
func (f *Follower) accept(ctx context.Context, list *client.RegistriesResponse) error {
	clusterID := list.ClusterID
	if clusterID != "" && !namesDeleted(list) {
		return fail(client.ErrNotAllowed, "the token may read only some registries; create one without --registry")
	}
	if clusterID == "" {
		health, err := f.client.InRegistry("").Health(ctx)
		if err != nil {
			return err
		}
		clusterID = health.ClusterID
	}
	listed := make(map[string]uint64)
	for _, r := range list.Registries {
		listed[r.RegistryID] = r.Revision
	}
	if f.file.lines == 0 {
		header := cmp.Or(f.header, &line{Journal: formatVersion, ClusterID: clusterID, Listed: listed})
		if header.ClusterID != clusterID {
			return fail(client.ErrGap, "the backup belongs to cluster %s, but the nodes belong to cluster %s; take a new one", header.ClusterID, clusterID)
		}
		f.file.beginAt(header)
		if err := f.file.append(header); err != nil {
			return err
		}
	}
	if f.file.ClusterID != clusterID {
		return fail(client.ErrGap, "it belongs to cluster %s, but the nodes belong to cluster %s; %s", f.file.ClusterID, clusterID, startAnew)
	}
	for id, at := range f.file.heads {
		_, isDeleted := slices.BinarySearch(list.Deleted, id)
		mayBeDeleted := isDeleted || !namesDeleted(list) && listed[id] == 0
		if listed[id] < at.Revision && !mayBeDeleted {
			return errDiscontinued(fmt.Sprintf("registry %s has lost revision %d", id, at.Revision))
		}
	}
	return nil
}

// copyAll appends the deletions and the transactions that the list has and the journal lacks.
func (f *Follower) copyAll(ctx context.Context, list *client.RegistriesResponse) error {
	for _, id := range list.Deleted {
		if f.file.deleted[id] {
			continue
		}
		if err := f.file.append(&line{RegistryID: id, Deleted: true}); err != nil {
			return err
		}
	}
	for _, r := range list.Registries {
		if err := f.copyHistory(ctx, r); err != nil {
			return err
		}
		if r.LastHash == "" { // the registry is empty, or the node runs an older release
			continue
		}
		if err := f.file.reach(r.RegistryID, head{r.Revision, r.LastHash}); err != nil {
			return errDiscontinued(err)
		}
	}
	return nil
}

// copyHistory appends the transactions of a registry up to the listed one. Later ones wait for the next round, so that
// a busy registry cannot delay the checkpoint.
func (f *Follower) copyHistory(ctx context.Context, r client.RegistrySummary) error {
	definitions := sync.OnceValues(func() (map[string]fsm.Entity, error) { return f.readDefinitions(ctx) })
	for last := f.file.heads[r.RegistryID].Revision; last < r.Revision; last = f.file.heads[r.RegistryID].Revision {
		f.client = f.client.InRegistry(r.RegistryID)
		options := client.HistoryOptions{After: last, Limit: int(min(r.Revision-last, wire.MaxPage)), Receipts: true}
		page, err := f.client.History(ctx, options)
		if wire.HasCode(err, client.CodeRevisionCompacted) { // the rest is still worth having, and the file shows the gap
			options.After = 0
			page, err = f.client.History(ctx, options)
		}
		if err != nil {
			return err
		}
		if len(page.Events) == 0 || page.Events[0].Revision <= last {
			return fail(client.ErrUnavailable, "a node does not have the history of registry %s after revision %d", r.RegistryID, last)
		}
		var lines []*line
		for _, e := range page.Events {
			if e.Kind == client.KindPut || e.Kind == client.KindApply || e.Kind == client.KindMigrate {
				all, err := definitions()
				if err != nil {
					return err
				}
				lines = appendDefinitions(lines, r.RegistryID, e.Changes, all)
			}
			lines = append(lines, &line{Receipt: new(e.Receipt(r.RegistryID))})
		}
		if err := f.file.append(lines...); err != nil {
			return err
		}
	}
	return nil
}

// appendDefinitions adds a line with the definitions of those changed entities that still exist, if there are any.
func appendDefinitions(lines []*line, registry string, changes []client.Change, all map[string]fsm.Entity) []*line {
	l := &line{RegistryID: registry}
	for _, c := range changes {
		if e, exists := all[c.EntityID]; exists {
			l.Entities = append(l.Entities, e)
		}
	}
	if l.Entities == nil {
		return lines
	}
	return append(lines, l)
}

func (f *Follower) readDefinitions(ctx context.Context) (map[string]fsm.Entity, error) {
	definitions := make(map[string]fsm.Entity)
	for e, err := range f.client.Entities(ctx, client.RegistryOptions{}) {
		if err != nil {
			return nil, err
		}
		definition := fsm.Entity{Labels: map[string]string{}} // absent labels would keep those of the backup
		text, _ := json.Marshal(e)                            // the two types have the same JSON
		if err := json.Unmarshal(text, &definition); err != nil {
			return nil, err
		}
		definitions[e.ID] = definition
	}
	return definitions, nil
}
