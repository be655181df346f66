package checkout

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/internal/test/powerloss"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestUndoLogSurvivesAPowerLoss checks that the undo log is on disk when its methods return. After a loss of power, it still has
// the copy of a file that was about to be discarded, and the id of the commit whose work tree the run was going to edit.
func TestUndoLogSurvivesAPowerLoss(t *testing.T) {
	root := t.TempDir()
	disk, err := powerloss.New(root)
	if errors.Is(err, powerloss.ErrUnavailable) {
		testenv.MissingPrivilege(t, err)
	} else if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	log := (&Checkout{Repo: &git.Repo{GitDir: root}}).UndoLog()
	if err := log.keepCopy("docs/notes.txt", []byte("the only copy")); err != nil {
		t.Fatal(err)
	}
	if _, err := log.Borrow("0123abcd"); err != nil {
		t.Fatal(err)
	}
	if _, err := disk.Lose(nil); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{discardedDir + "/docs/notes.txt": "the only copy", editsFile: "0123abcd"} {
		if got, err := os.ReadFile(log.path(name)); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("after the loss of power, %s has %q (%v), want %q in it", name, got, err, want)
		}
	}
}
