package blockfile

import (
	"errors"
	"os"

	"github.com/tesd/tesd/fsm"
)

// This file has the stores for the history of a backup that a command reads. A node has a store of its own.

// Temporary returns a store in a temporary file. The file has no name, so it disappears with the process. If there can be no such
// file, or if its disk is full, the blocks stay in memory.
func Temporary() fsm.BlockStore {
	file, err := os.CreateTemp("", "tesd-history-")
	if err != nil {
		return nil
	}
	if err := os.Remove(file.Name()); err != nil { // Windows cannot remove an open file
		file.Close()
		os.Remove(file.Name())
		return nil
	}
	return temporary{&File{path: file.Name(), file: file}}
}

type temporary struct{ file *File }

func (t temporary) Put(data []byte) (fsm.StoredBlock, bool) {
	block, err := t.file.Put(data)
	return block, err == nil
}

// Discard is a store for a state that is only verified, so that its history takes no memory.
type Discard struct{}

// Put accepts every block.
func (d Discard) Put([]byte) (fsm.StoredBlock, bool) { return d, true }

// Read always fails.
func (Discard) Read() ([]byte, error) { return nil, errors.New("the block was discarded") }
