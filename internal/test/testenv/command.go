package testenv

import (
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// BinaryVariable names the variable that holds the absolute path of a build of this checkout. .ci/run sets it, so that
// the command is linked only once.
const BinaryVariable = "TESD_TEST_BINARY"

// Command returns the path of the tesd command, which it builds unless [BinaryVariable] is set. It is meant for TestMain,
// which calls cleanup when the tests have ended.
func Command() (path string, cleanup func()) {
	if path := os.Getenv(BinaryVariable); path != "" {
		return path, func() {}
	}
	dir, err := os.MkdirTemp("", "tesd-command-")
	if err != nil {
		log.Fatal(err)
	}
	path = filepath.Join(dir, "tesd")
	// Debug information would take half of the linker's time.
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "github.com/tesd/tesd/cmd/tesd")
	if output, err := build.CombinedOutput(); err != nil {
		os.RemoveAll(dir)
		log.Fatalf("building the command: %v\n%s", err, output)
	}
	return path, func() { os.RemoveAll(dir) }
}

// DependOnSources reads the folders of the product, from a package directly below internal/test. A test that uses
// [Command] calls it, because "go test" would otherwise repeat a cached result after the command has changed.
func DependOnSources(t testing.TB) {
	t.Helper()
	for _, dir := range []string{"client", "cluster", "cmd", "fsm", "httpapi", "internal"} {
		err := filepath.WalkDir(filepath.Join("../../..", dir), func(_ string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Name() == "testdata" {
				return filepath.SkipDir
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
