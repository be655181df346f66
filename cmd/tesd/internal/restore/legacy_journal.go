// This file reads an older stored format: the journals of releases 0.6.0 to 0.11.6.

package restore

import (
	"fmt"
	"os"

	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
)

// replayJournal adds the versions in a journal to the state of a backup.
func replayJournal(m *fsm.Machine, path string, signingKeys [][]byte) (*journal.Replayed, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("the journal %s: %w", path, err)
	}
	defer f.Close()
	replayed, err := journal.Replay(m, f, signingKeys...)
	if err != nil {
		return nil, fmt.Errorf("the journal %s: %w", path, err)
	}
	return replayed, nil
}
