package disk

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/durable"
)

const (
	snapshotDir = "snapshots"         // in a data directory; raft's name
	damagedDir  = "damaged-snapshots" // in a data directory, for snapshots that could not be used
	unfinished  = ".tmp"              // end of the name of a snapshot that is being written

	retainedSnapshots = 2

	// The file of a snapshot begins with this and a CRC-32C of its metadata. raft's own checksum
	// covers the file, but not the index, the term and the members in meta.json.
	snapshotHead     = "tesd meta 1\n"
	snapshotHeadSize = len(snapshotHead) + 4
)

// fileSnapshots wraps raft's snapshot store with private file modes, metadata checksums and cleanup.
type fileSnapshots struct {
	files *raft.FileSnapshotStore
	dir   string

	mu     sync.Mutex
	newest *raft.SnapshotMeta // of those that this process has loaded or written; nil for none
	faults map[string]error   // by id: why a snapshot could not be read while it was the newest
}

// openSnapshots opens the snapshot store and removes partial snapshots. It syncs the directory, because
// the log may come to depend on a snapshot that a killed process renamed but never synced.
func openSnapshots(dir string, logger hclog.Logger) (*fileSnapshots, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, retainedSnapshots, logger)
	if err != nil {
		return nil, err
	}
	s := &fileSnapshots{files: files, dir: filepath.Join(dir, snapshotDir), faults: make(map[string]error)}
	const anyPrefix = ""
	return s, errors.Join(s.removeUnfinished(anyPrefix), durable.SyncDirStrictly(s.dir))
}

// removeUnfinished removes what is left of unfinished snapshots whose names begin with prefix.
func (s *fileSnapshots) removeUnfinished(prefix string) error {
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) && strings.HasSuffix(e.Name(), unfinished) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, e.Name())))
		}
	}
	return err
}

// Create begins a snapshot as raft's store does, but makes its files private, and starts it with snapshotHead.
func (s *fileSnapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := s.ensureDir(); err != nil {
		return nil, err
	}
	meta := &raft.SnapshotMeta{Version: version, Index: index, Term: term, Configuration: c, ConfigurationIndex: cIndex}
	sink, err := s.files.Create(version, index, term, c, cIndex, t)
	if err != nil { // the prefix spares any other snapshot in progress, whose index differs
		return nil, errors.Join(err, s.removeUnfinished(fmt.Sprintf("%d-%d-", term, index)))
	}
	dir := filepath.Join(s.dir, sink.ID()+unfinished)
	for _, name := range []string{"meta.json", "state.bin"} { // still empty
		err = errors.Join(err, os.Chmod(filepath.Join(dir, name), 0o600))
	}
	err = errors.Join(err, durable.SyncDirStrictly(dir)) // raft syncs the files and the directory above, but not this one
	if err == nil {
		_, err = sink.Write(binary.LittleEndian.AppendUint32([]byte(snapshotHead), metaChecksum(meta)))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating a snapshot: %w", err), sink.Cancel(), os.RemoveAll(dir))
	}
	meta.ID = sink.ID()
	return &fileSink{SnapshotSink: sink, store: s, meta: meta, dir: dir}, nil
}

// ensureDir creates the directory of the snapshots if somebody has removed it. It does not recreate the data directory.
func (s *fileSnapshots) ensureDir() error {
	err := os.Mkdir(s.dir, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return durable.SyncDirStrictly(filepath.Dir(s.dir))
}

// fileSink is a snapshot in progress. It is removed on failure.
type fileSink struct {
	raft.SnapshotSink
	store *fileSnapshots
	meta  *raft.SnapshotMeta
	dir   string

	unsynced int // bytes written since the last sync
}

// syncEvery bounds how much of a snapshot waits in the page cache. Raft syncs the file only when it is complete. For a large
// snapshot, that one sync would hold up the writes to the log, and the watchdog would mistake it for a hung disk.
const syncEvery = 8 << 20

func (f *fileSink) Write(b []byte) (int, error) {
	n, err := f.SnapshotSink.Write(b)
	f.unsynced += n
	if err != nil || f.unsynced < syncEvery {
		return n, err
	}
	f.unsynced = 0
	file, err := os.OpenFile(filepath.Join(f.dir, "state.bin"), os.O_WRONLY, 0) // raft does not expose its own descriptor
	if err != nil {
		return n, err
	}
	return n, errors.Join(file.Sync(), file.Close())
}

func (f *fileSink) Close() error {
	if err := f.SnapshotSink.Close(); err != nil {
		return errors.Join(err, os.RemoveAll(f.dir))
	}
	f.store.noteStored(f.meta)
	return nil
}

func (f *fileSink) Cancel() error {
	return errors.Join(f.SnapshotSink.Cancel(), os.RemoveAll(f.dir))
}

// List returns the snapshots that have intact metadata and their full size, and have not failed a read. The newest comes first.
func (s *fileSnapshots) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.files.List()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(m *raft.SnapshotMeta) bool { return s.faultOf(m.ID) != nil || s.checkMeta(m) != nil }), nil
}

// Open opens a snapshot after it has read and verified the whole file.
func (s *fileSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, r, err := s.files.Open(id)
	if err != nil {
		s.noteFault(id, err)
		return nil, nil, err
	}
	if err := readHead(meta, r); err != nil {
		return nil, nil, errors.Join(err, r.Close())
	}
	content := *meta
	content.Size -= int64(snapshotHeadSize) // the head is not sent: another node writes its own
	return &content, r, nil
}

// load reads the state of a snapshot without raft's checksum, and returns its size. List has checked the head of the file.
func (s *fileSnapshots) load(listed *raft.SnapshotMeta, blocks fsm.BlockStore) (*fsm.Machine, int64, error) {
	f, err := os.Open(filepath.Join(s.dir, listed.ID, "state.bin"))
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	state := io.NewSectionReader(f, int64(snapshotHeadSize), listed.Size-int64(snapshotHeadSize))
	machine, err := fsm.LoadWith(state, blocks)
	return machine, state.Size(), err
}

// checkMeta checks that a snapshot's file belongs to the metadata and has its full size. It does not read the state.
func (s *fileSnapshots) checkMeta(m *raft.SnapshotMeta) error {
	f, err := os.Open(filepath.Join(s.dir, m.ID, "state.bin"))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := readHead(m, f); err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && info.Size() != m.Size {
		return fmt.Errorf("state.bin has %d bytes instead of %d", info.Size(), m.Size)
	}
	return err
}

// readHead reads the head of a snapshot's file, and verifies the metadata with it.
func readHead(m *raft.SnapshotMeta, r io.Reader) error {
	var head [snapshotHeadSize]byte
	if _, err := io.ReadFull(r, head[:]); err != nil || string(head[:len(snapshotHead)]) != snapshotHead {
		return fmt.Errorf("state.bin does not begin with %q: it is damaged, or was written by another build of tesd", strings.TrimSpace(snapshotHead))
	}
	if binary.LittleEndian.Uint32(head[len(snapshotHead):]) != metaChecksum(m) {
		return fmt.Errorf("meta.json and state.bin do not belong together: %w", errChecksum)
	}
	return nil
}

// metaChecksum covers the metadata that raft relies on.
func metaChecksum(m *raft.SnapshotMeta) uint32 {
	b := binary.AppendUvarint(nil, uint64(m.Version))
	for _, n := range []uint64{m.Index, m.Term, m.ConfigurationIndex, uint64(len(m.Configuration.Servers))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, server := range m.Configuration.Servers {
		b = binary.AppendUvarint(b, uint64(server.Suffrage))
		for _, text := range []string{string(server.ID), string(server.Address)} {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
	}
	return checksum(b)
}

// damaged is a snapshot that cannot be used, and why.
type damaged struct {
	id      string
	entryID // of its last entry; zero if that is not known
	err     error
}

// damaged returns the snapshots that List leaves out because they are damaged.
func (s *fileSnapshots) damaged() (all []damaged, err error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, err
	}
	listed, err := s.files.List()
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		var fault error
		last := lastEntryOf(e.Name())
		at := slices.IndexFunc(listed, func(m *raft.SnapshotMeta) bool { return m.ID == e.Name() })
		switch {
		case !e.IsDir():
		case at >= 0:
			fault = s.checkMeta(listed[at])
		case len(listed) < retainedSnapshots || last.index > listed[len(listed)-1].Index:
			// Raft lists only the newest retainedSnapshots, and would have included this one if its metadata were intact.
			fault = errForeignMeta
		}
		if fault != nil {
			all = append(all, damaged{id: e.Name(), entryID: last, err: fault})
		}
	}
	return all, nil
}

// lastEntryOf returns the entry that a snapshot id of the form term-index-time names, or zero if the id has another form.
func lastEntryOf(id string) entryID {
	var last entryID
	if _, err := fmt.Sscanf(id, "%d-%d-", &last.term, &last.index); err != nil || strings.Count(id, "-") != 2 {
		return entryID{}
	}
	return last
}

// setAside moves a snapshot to damaged-snapshots, so that it does not count as one that is retained.
func (s *fileSnapshots) setAside(id string) error {
	aside := filepath.Join(filepath.Dir(s.dir), damagedDir)
	if err := os.MkdirAll(aside, 0o700); err != nil {
		return err
	}
	err := os.Rename(filepath.Join(s.dir, id), filepath.Join(aside, id))
	return errors.Join(err, durable.SyncDirStrictly(s.dir), durable.SyncDirStrictly(aside))
}

// Snapshots lists the snapshots, the newest first.
func (d *Disk) Snapshots() (all []*raft.SnapshotMeta, err error) {
	err = d.call(operation{what: "listing the snapshots"}, func() error { all, err = d.storage.Snapshots.List(); return err })
	return all, err
}

// RaftSnapshots returns raft's snapshot store. received gets the outcome of each snapshot from a leader.
// isLocal reports whether the snapshot that raft begins is one that the node has asked for.
//
// Local snapshots are written in the background, where a failure is retried and a hang delays only the
// next one. But raft installs a received snapshot on its main goroutine, so those writes run under the
// watchdog. After an error, the leader resends the snapshot.
func (d *Disk) RaftSnapshots(isLocal func() bool, received func(error)) raft.SnapshotStore {
	return raftSnapshots{SnapshotStore: d.storage.Snapshots, disk: d, isLocal: isLocal, received: received}
}

type raftSnapshots struct {
	raft.SnapshotStore
	disk     *Disk
	isLocal  func() bool
	received func(error)
}

// Create begins a snapshot. Raft does not say where it comes from, but only a leader can send one beyond the end of the log.
// A snapshot within the log can be from a leader too, if the log ends with entries that were never committed.
// One from a leader is written under the watchdog, because a hang would block raft; see [Disk.RaftSnapshots].
func (s raftSnapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, t raft.Transport) (sink raft.SnapshotSink, err error) {
	last, err := s.disk.LastIndex()
	if err != nil {
		return nil, err
	}
	if index <= last && s.isLocal() {
		return s.SnapshotStore.Create(version, index, term, c, cIndex, t)
	}
	err = s.disk.call(operation{what: "beginning a snapshot that was sent"}, func() (err error) {
		sink, err = s.SnapshotStore.Create(version, index, term, c, cIndex, t)
		return err
	})
	if err != nil {
		s.received(err)
		return nil, err
	}
	return receivedSink{SnapshotSink: sink, store: s}, nil
}

// receivedSink is a snapshot from a leader that is being written.
type receivedSink struct {
	raft.SnapshotSink
	store raftSnapshots
}

func (r receivedSink) Write(b []byte) (n int, err error) {
	err = r.store.disk.call(operation{what: "writing a snapshot that was sent"}, func() error { n, err = r.SnapshotSink.Write(b); return err })
	if err != nil {
		r.store.received(err)
	}
	return n, err
}

func (r receivedSink) Close() error {
	err := r.store.disk.call(operation{what: "finishing a snapshot that was sent"}, r.SnapshotSink.Close)
	r.store.received(err)
	return err
}

// Encoding a snapshot at full speed takes a whole core and slows bumps down, so the writer is throttled
// to a quarter of a core. Pauses are capped, so that a slow or busy node still finishes in time.
const (
	pacePiece  = 256 << 10 // bytes
	pacePauses = 3         // a pause is this many times as long as the work before it
	paceLimit  = 20 * time.Millisecond
)

// pacedWriter writes slowly until hurry ends.
type pacedWriter struct {
	hurry context.Context
	to    io.Writer
	piece int       // bytes since the last pause
	began time.Time // end of the last pause
}

// Paced returns a writer that is throttled until hurry is done.
func Paced(hurry context.Context, to io.Writer) io.Writer {
	return &pacedWriter{hurry: hurry, to: to, began: time.Now()}
}

// Write writes, and pauses after each piece.
func (w *pacedWriter) Write(p []byte) (n int, err error) {
	n, err = w.to.Write(p)
	w.piece += n
	if err != nil || w.piece < pacePiece {
		return n, err
	}
	select {
	case <-time.After(min(pacePauses*time.Since(w.began), paceLimit)):
	case <-w.hurry.Done():
	}
	w.piece, w.began = 0, time.Now()
	return n, nil
}
