package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Keys of the stable store. A file with any other key is damaged.
const (
	IdentityKey = "tesd identity" // whose data directory it is
	DivergedKey = "tesd diverged" // why the node must not start again, if it diverged

	termKey      = "CurrentTerm"  // raft's
	votedTermKey = "LastVoteTerm" // raft's
	votedForKey  = "LastVoteCand" // raft's
)

// Set writes a value, prefixed with a CRC-32C of the key and the value.
func (d *Disk) Set(key, value []byte) error {
	sealed := append(binary.LittleEndian.AppendUint32(make([]byte, 0, 4+len(value)), valueChecksum(key, value)), value...)
	return d.write(operation{what: "writing " + string(key)}, func() error { return d.storage.Stable.Set(key, sealed) })
}

// Get reads a value. It returns nil for one that was never written.
func (d *Disk) Get(key []byte) ([]byte, error) {
	op := operation{what: "reading " + string(key)}
	var sealed []byte
	err := d.call(op, func() (err error) { sealed, err = d.storage.Stable.Get(key); return err })
	switch {
	case err != nil && (errors.Is(err, raftboltdb.ErrKeyNotFound) || err.Error() == "not found"): // raft's store in memory has no error value for it
		return nil, nil
	case err != nil:
		return nil, d.fail(op, err)
	case len(sealed) < 4 || binary.LittleEndian.Uint32(sealed) != valueChecksum(key, sealed[4:]):
		return nil, d.fail(op, fmt.Errorf("key %q: %w, or it was written by a tesd build that predates checksums", key, errChecksum))
	}
	return sealed[4:], nil
}

func valueChecksum(key, value []byte) uint32 {
	return checksum(binary.LittleEndian.AppendUint64(nil, uint64(len(key))), key, value)
}

func (d *Disk) SetUint64(key []byte, value uint64) error {
	return d.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 reads a number. It returns 0 for one that was never written.
func (d *Disk) GetUint64(key []byte) (uint64, error) {
	value, err := d.Get(key)
	if err != nil || value == nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, d.fail(operation{what: "reading " + string(key)}, fmt.Errorf("a number cannot have %d bytes", len(value)))
	}
	return binary.BigEndian.Uint64(value), nil
}

// RaftStable returns the stable store for raft.
func (d *Disk) RaftStable() raft.StableStore { return raftStable{d} }

type raftStable struct{ *Disk }

// SetUint64 writes a number. Raft would panic on failure, so the goroutine exits, as in [Disk.RaftLog].
func (s raftStable) SetUint64(key []byte, value uint64) error {
	err := s.Disk.SetUint64(key, value)
	if err != nil {
		runtime.Goexit()
	}
	return err
}
