package blockfile

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// TestTemporary checks that a temporary store works without a visible file, and is nil if it cannot be created.
func TestTemporary(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no files without a name")
	}
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	block, stored := Temporary().Put([]byte("history"))
	if !stored {
		t.Fatal("the store has refused the block")
	}
	if data, err := block.Read(); string(data) != "history" {
		t.Errorf("reading the block gives %q and %v, want its content", data, err)
	}
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		t.Errorf("the directory has %v, which a kill would leave behind", entries)
	}

	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	if store := Temporary(); store != nil {
		t.Errorf("without a directory, got the store %v, want none", store)
	}
}
