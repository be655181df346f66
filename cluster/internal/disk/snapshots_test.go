package disk_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/test/powerloss"
)

// writeSnapshot writes a snapshot, or cancels it.
func writeSnapshot(s raft.SnapshotStore, index uint64, finish bool) error {
	_, addresses := raft.NewInmemTransport("")
	sink, err := s.Create(1, index, 2, members("n1", "n2"), 1, addresses)
	if err != nil {
		return err
	}
	if _, err := sink.Write([]byte("the state")); err != nil || !finish {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// TestSnapshots checks that the store keeps the two newest complete snapshots, and returns one without the header of
// its file.
func TestSnapshots(t *testing.T) {
	dir := t.TempDir()
	storage, _ := mustOpen(t, dir)
	defer storage.Close()
	for _, index := range []uint64{10, 20, 30, 40} {
		if err := writeSnapshot(storage.Snapshots, index, index < 40); err != nil { // the last one is not completed
			t.Fatal(err)
		}
	}
	all, err := storage.Snapshots.List()
	if err != nil || len(all) != 2 || all[0].Index != 30 || all[1].Index != 20 {
		t.Fatalf("the snapshots are %v, %v", all, err)
	}
	meta, r, err := storage.Snapshots.Open(all[0].ID)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(r)
	if r.Close(); err != nil || string(body) != "the state" || meta.Size != int64(len(body)) || meta.Index != 30 {
		t.Errorf("the snapshot has %q, %v, and says that it has %d bytes up to index %d", body, err, meta.Size, meta.Index)
	}
	if left, err := os.ReadDir(filepath.Join(dir, "snapshots")); err != nil || len(left) != 2 {
		t.Errorf("the directory has %v, %v", left, err)
	}
}

// TestAlteredSnapshotIsNotOffered checks that raft can neither list nor open a snapshot that was
// altered while the node ran. Raft's own checksum does not cover the metadata.
func TestAlteredSnapshotIsNotOffered(t *testing.T) {
	for name, test := range map[string]struct{ file, from, to string }{
		"another index":   {file: "meta.json", from: `"Index":10`, to: `"Index":11`},
		"another term":    {file: "meta.json", from: `"Term":2`, to: `"Term":3`},
		"another member":  {file: "meta.json", from: `"n2"`, to: `"n3"`},
		"another address": {file: "meta.json", from: "n2:9000", to: "n2:9001"},
		"a lost vote":     {file: "meta.json", from: `"Suffrage":0`, to: `"Suffrage":1`},
		"a shorter state": {file: "state.bin", from: "the state", to: "the"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := storeWithASnapshot(t, dir)
			id := wantListed(t, s, 1)[0].ID
			path := filepath.Join(dir, "snapshots", id, test.file)
			content, err := os.ReadFile(path)
			altered := strings.Replace(string(content), test.from, test.to, 1)
			if err := errors.Join(err, os.WriteFile(path, []byte(altered), 0o600)); err != nil {
				t.Fatal(err)
			}

			wantListed(t, s, 0)
			if _, r, err := s.Open(id); err == nil {
				r.Close()
				t.Error("opening the snapshot succeeded, want an error")
			}
		})
	}
}

// storeWithASnapshot opens the snapshots in dir, and writes one up to entry 10 of term 2.
func storeWithASnapshot(t *testing.T, dir string) raft.SnapshotStore {
	t.Helper()
	s, err := disk.OpenSnapshots(dir)
	if err == nil {
		err = writeSnapshot(s, 10, true)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func wantListed(t *testing.T, s raft.SnapshotStore, want int) []*raft.SnapshotMeta {
	t.Helper()
	all, err := s.List()
	if err != nil || len(all) != want {
		t.Fatalf("the store lists %d snapshots (%v), want %d", len(all), err, want)
	}
	return all
}

// TestSnapshotSurvivesAPowerLoss checks that a complete snapshot is durable, even if the store had to
// create the directory of the snapshots again.
func TestSnapshotSurvivesAPowerLoss(t *testing.T) {
	dir := t.TempDir()
	power := mustMount(t, dir)
	defer power.Close()
	s := storeWithASnapshot(t, dir)
	if err := errors.Join(os.RemoveAll(filepath.Join(dir, "snapshots")), writeSnapshot(s, 20, true)); err != nil {
		t.Fatal(err)
	}
	if _, err := power.Lose(nil); err != nil {
		t.Fatal(err)
	}
	wantListed(t, s, 1)
}

// TestDamagedSnapshotStaysAside checks that a power loss does not bring back a snapshot that the node
// has set aside.
func TestDamagedSnapshotStaysAside(t *testing.T) {
	dir := t.TempDir()
	power := mustMount(t, dir)
	defer power.Close()
	storage := newMemory().storage()
	storage.Snapshots = storeWithASnapshot(t, dir) // whose content is not a valid state
	d := mustNew(t, storage)
	err := errors.Join(durable.SyncDirStrictly(dir), d.SetUint64([]byte("CurrentTerm"), 2), d.StoreLogs(entries(1, 10, 2)))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Recover(true, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := power.Lose(nil); err != nil {
		t.Fatal(err)
	}
	wantListed(t, storage.Snapshots, 0)
}

// TestSnapshotOperationsFail lets each write, sync and rename of a snapshot fail. Then nothing of the
// snapshot is left. It may stay only if it was renamed before, and then it is complete.
func TestSnapshotOperationsFail(t *testing.T) {
	dir := t.TempDir()
	power := mustMount(t, dir)
	defer func() {
		runtime.GC() // raft does not close the file of a snapshot that it cannot sync
		if err := power.Close(); err != nil {
			t.Error(err)
		}
	}()
	s, err := disk.OpenSnapshots(dir)
	if err != nil {
		t.Fatal(err)
	}
	failed, index := 0, uint64(10)
	for _, kind := range []powerloss.Kind{powerloss.Write, powerloss.Sync, powerloss.Rename} {
		// Fail the nth operation of this kind, until a snapshot needs fewer than n.
		for n, hit := 1, true; hit; n++ {
			index++
			power.Fail(kind, n, syscall.EIO, false)
			err := writeSnapshot(s, index, true)
			path := power.Failed()
			if hit = path != ""; hit != (err != nil) {
				t.Errorf("%v %d, of %q: %v", kind, n, path, err)
			}
			if !hit {
				continue
			}
			failed++
			left, err := filepath.Glob(filepath.Join(dir, "snapshots", "*"))
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range left {
				// The directory /snapshots is synced after the rename, so only that failure may leave the snapshot.
				if strings.HasSuffix(name, ".tmp") || path != "/snapshots" && strings.Contains(name, fmt.Sprintf("-%d-", index)) {
					t.Errorf("%v %d, of %q, failed, and %s is there", kind, n, path, name)
				}
			}
			if all, err := s.List(); err != nil || len(all) != min(len(left), 2) {
				t.Errorf("%v %d, of %q, failed: of %v these can be used: %v, %v", kind, n, path, left, all, err)
			}
		}
	}
	if failed < 8 {
		t.Errorf("only %d operations failed", failed)
	}
}

// TestLargeSnapshotIsSyncedInParts checks that no single sync has to write a whole snapshot, which could outlast the
// watchdog. The file is synced every 8 MiB (syncEvery). The test makes the second sync fail, to see when it happens.
func TestLargeSnapshotIsSyncedInParts(t *testing.T) {
	dir := t.TempDir()
	power := mustMount(t, dir)
	defer power.Close()
	s, err := disk.OpenSnapshots(dir)
	if err != nil {
		t.Fatal(err)
	}
	_, addresses := raft.NewInmemTransport("")
	sink, err := s.Create(1, 10, 2, members("n1"), 1, addresses)
	if err != nil {
		t.Fatal(err)
	}
	defer sink.Cancel()
	power.Fail(powerloss.Sync, 2, syscall.EIO, false)
	written := 0
	for ; err == nil && written < 20; written++ {
		_, err = sink.Write(make([]byte, 1<<20))
	}
	if written != 16 || !errors.Is(err, syscall.EIO) || !strings.HasSuffix(power.Failed(), "state.bin") {
		t.Errorf("writing %d MiB ended with %v, want the second sync of state.bin to fail after 16 MiB", written, err)
	}
}

// TestPaced checks that a paced writer pauses after each piece of 256 KiB, for three times as long as the piece took,
// but at most 20 ms. Once its context is canceled, it no longer pauses.
func TestPaced(t *testing.T) {
	const pieces, writes, piece = 64, 4, 256 << 10
	for each, pause := range map[time.Duration]time.Duration{time.Millisecond: 3 * writes * time.Millisecond, time.Second: 20 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			ctx, hurry := context.WithCancel(t.Context())
			defer hurry()
			written := 0
			w := disk.Paced(ctx, writerFunc(func(p []byte) (int, error) {
				<-time.After(each)
				written += len(p)
				return len(p), nil
			}))

			// The first round is paced, and the second is not.
			for _, want := range []time.Duration{pieces * (writes*each + pause), pieces * writes * each} {
				began := time.Now()
				for range pieces * writes {
					if _, err := w.Write(make([]byte, piece/writes)); err != nil {
						t.Fatal(err)
					}
				}
				if took := time.Since(began); took != want {
					t.Errorf("with writes of %v it took %v, want %v", each, took, want)
				}
				hurry()
			}
			if written != 2*pieces*piece {
				t.Errorf("%d bytes were written", written)
			}
		})
	}
}

type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
