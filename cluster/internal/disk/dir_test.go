package disk_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/powerloss"
	"github.com/tesd/tesd/internal/test/testenv"
)

// mustOpen opens a data directory.
func mustOpen(t testing.TB, dir string) (*disk.Storage, *disk.Disk) {
	t.Helper()
	storage, err := disk.OpenDir(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	return storage, mustNew(t, storage)
}

func mustNew(t testing.TB, storage *disk.Storage) *disk.Disk {
	t.Helper()
	d, err := disk.New(storage)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func mustClose(t testing.TB, storage *disk.Storage) {
	t.Helper()
	if err := storage.Close(); err != nil {
		t.Fatal(err)
	}
}

func members(ids ...string) (c raft.Configuration) {
	for _, id := range ids {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id + ":9000")})
	}
	return c
}

// usedDataDir makes the data directory of a node with 90 log entries and snapshots at the 20th and the 50th.
// It returns the state.
func usedDataDir(t testing.TB) (dir string, state fsm.View) {
	t.Helper()
	return usedDataDirWithPages(t, os.Getpagesize())
}

// usedDataDirWithPages is like usedDataDir on a machine with the given page size.
func usedDataDirWithPages(t testing.TB, pageSize int) (dir string, state fsm.View) {
	t.Helper()
	dir = emptyDataDir(t, pageSize)
	storage, d := mustOpen(t, dir)
	reason := strings.Repeat("x", min(pageSize/64, fsm.MaxReason)) // so that the log needs several pages
	machine := fsm.New()
	err := d.Set([]byte(disk.IdentityKey), []byte(`{"nodeId":"n1"}`))
	for index := uint64(1); index <= 90; index++ {
		command := fsm.Command{Registry: "r", Actor: "test", Op: fsm.Bump{Scope: fsm.Patch, EntityID: "api:a", Reason: reason}}
		switch index {
		case 1:
			command = fsm.Command{Actor: "system", Op: fsm.Genesis{ClusterID: strings.Repeat("0", 32), RegistryID: "r", KeyID: "k"}}
		case 2:
			api := fsm.Entity{ID: "api:a", Type: fsm.TypeAPIScope, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: "a"}
			command.Op = fsm.Migrate{Source: "test", Entities: []fsm.Entity{api}}
		}
		entry := fsm.Entry{Stamp: int64(index), Commands: []fsm.Command{command}}
		data, encodeErr := fsm.JoinEntry(entry.Stamp, [][]byte{fsm.EncodeCommand(nil, command)})
		err = errors.Join(err, encodeErr, d.StoreLog(&raft.Log{Index: index, Term: 1, Data: data}))
		if result := machine.Apply(index, entry)[0]; result.Refusal != nil {
			t.Fatal(result.Refusal)
		}
		if index == 20 || index == 50 {
			err = errors.Join(err, d.BeginWith(machine.View(), members("n1")), d.DeleteRange(1, index-1))
		}
	}
	if err := errors.Join(err, storage.Close()); err != nil {
		t.Fatal(err)
	}
	return dir, machine.View()
}

// start reads what a node reads at its start, and returns the state.
func start(dir string) (fsm.View, error) {
	storage, err := disk.OpenDir(dir, nil)
	if err != nil {
		return fsm.View{}, err
	}
	d, err := disk.New(storage)
	if err == nil {
		_, err = d.Get([]byte(disk.IdentityKey))
	}
	if err == nil {
		_, err = d.Recover(true, nil)
	}
	var state fsm.View
	if err == nil {
		state, err = disk.SalvageFrom(storage)
	}
	return state, errors.Join(err, storage.Close())
}

// TestDirectoryIsLocked checks that a data directory cannot be opened while it is in use.
func TestDirectoryIsLocked(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	dir := t.TempDir()
	storage, _ := mustOpen(t, dir)
	defer storage.Close()
	if _, err := disk.OpenDir(dir, nil); err == nil || !strings.Contains(err.Error(), "in use by another process") {
		t.Errorf("a second process opens the directory: %v", err)
	}
}

// TestSalvageOfNothing checks that Salvage fails for a missing directory and for an empty one, and tells them apart.
func TestSalvageOfNothing(t *testing.T) {
	dir := t.TempDir()
	if _, err := disk.Salvage(filepath.Join(dir, "none"), nil); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a directory that does not exist: %v", err)
	}
	if _, err := disk.Salvage(dir, nil); err == nil || !strings.Contains(err.Error(), "holds no state") {
		t.Errorf("an empty directory: %v", err)
	}
}

// mustMount mounts a disk that loses what was not synced when the power fails.
func mustMount(t *testing.T, dir string) *powerloss.Disk {
	t.Helper()
	d, err := powerloss.New(dir)
	if errors.Is(err, powerloss.ErrUnavailable) {
		testenv.MissingPrivilege(t, err)
	} else if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestParentsAreSynced opens a data directory after another process has made some of its parents and
// was killed before it synced their names. A loss of power must not take them.
func TestParentsAreSynced(t *testing.T) {
	for _, made := range []string{"", "a", "a/b", "a/b/c", "a/b/c/data"} {
		root := t.TempDir()
		power := mustMount(t, root)
		if err := os.MkdirAll(filepath.Join(root, made), 0o700); err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join(root, "a", "b", "c", "data")
		if err := disk.MakeDir(dir); err != nil {
			t.Fatal(err)
		}
		if _, err := power.Lose(nil); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("with %q made before: %v", made, err)
		}
		if err := power.Close(); err != nil {
			t.Error(err)
		}
	}
}
