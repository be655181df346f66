package archive_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
)

// TestDifferences checks that two archives differ only in the files that users get from the
// sources.
func TestDifferences(t *testing.T) {
	for name, c := range map[string]struct {
		file         string
		ours, theirs []string // names and contents
		want         []string
	}{
		"the order of files and keys": {
			file:   "a.tgz",
			ours:   []string{"package.json", `{"a": 1, "b": 2}`, "a.js", ""},
			theirs: []string{"a.js", "", "package.json", `{"b":2,"a":1}`},
		},
		"a changed, a missing and an added file": {
			file:   "a.tgz",
			ours:   []string{"package.json", `{"a": 1}`, "ours.js", ""},
			theirs: []string{"package.json", `{"a": 2}`, "theirs.js", ""},
			want:   []string{"ours.js", "package.json", "theirs.js"},
		},
		"the commit and the lock file of a crate": {
			file:   "a.crate",
			ours:   []string{"Cargo.toml", "[package]", ".cargo_vcs_info.json", "1", "Cargo.lock", "1"},
			theirs: []string{"Cargo.toml", "[package]", ".cargo_vcs_info.json", "2", "Cargo.lock", "2"},
		},
		"the version of a build backend": {
			file:   "a.whl",
			ours:   []string{"a-1.dist-info/METADATA", "Name: a", "a-1.dist-info/WHEEL", "1", "a-1.dist-info/RECORD", "1", "a/RECORD", "1"},
			theirs: []string{"a-1.dist-info/METADATA", "Name: a", "a-1.dist-info/WHEEL", "2", "a-1.dist-info/RECORD", "2", "a/RECORD", "2"},
			want:   []string{"a/RECORD"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			write := func(files []string) string {
				file := filepath.Join(t.TempDir(), c.file)
				if err := os.WriteFile(file, pack(t, c.file, files...), 0o666); err != nil {
					t.Fatal(err)
				}
				return file
			}

			got, err := archive.Differences(t.Context(), write(c.ours), write(c.theirs))

			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}
