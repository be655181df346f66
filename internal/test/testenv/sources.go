package testenv

import (
	"io/fs"
	"path/filepath"
	"testing"
)

// DependOnSources reads the folders of the product, from a package directly below internal/test. A test that builds the
// command calls it, because "go test" would otherwise repeat a cached result after the command has changed.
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
