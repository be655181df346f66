package upload_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestCanceledLookUpLeavesNoFile checks that a package manager can remove its temporary file after
// its look-up was canceled. The next release would refuse a work tree with that file. The late
// answer does not count.
func TestCanceledLookUpLeavesNoFile(t *testing.T) {
	testenv.Need(t, "sh", "mkfifo")
	bin, root := t.TempDir(), t.TempDir()
	pipe, temporary := filepath.Join(bin, "pipe"), filepath.Join(root, "temporary")
	if err := exec.Command("mkfifo", pipe).Run(); err != nil {
		t.Fatal(err)
	}
	writeFile(t, bin, "pnpm", `#!/bin/sh
case $1 in
  --version) echo 11.0.0 ;;
  view)
    touch "$TEMPORARY"
    cat "$PIPE"
    ls "$TEMPORARY" >&2 && rm "$TEMPORARY" ;;
esac
`)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "package.json", `{"name": "a", "version": "1.0.0", "packageManager": "pnpm@11.0.0"}`)
	b := newBatch(t, root, []string{"PIPE=" + pipe, "TEMPORARY=" + temporary}, packagesOf(artifactsOf(t, root)))

	// Opening the pipe waits until pnpm has created its file, and closing it lets pnpm continue.
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		w, err := os.OpenFile(pipe, os.O_WRONLY, 0)
		if err != nil {
			t.Error(err)
		}
		cancel()
		w.Close()
	}()
	_, err := b.Existing(ctx, stopAtOnce)
	wantError(t, err, "context canceled")
	if _, err := os.Stat(temporary); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("looking for pnpm's file after the canceled look-up: got %v, want %v", err, fs.ErrNotExist)
	}
}
