package git_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
)

// TestPartialCloneFetchesFilesTogether checks that a partial clone calls its remote once for the
// old files of several folders and commits, and not at all once it has them.
func TestPartialCloneFetchesFilesTogether(t *testing.T) {
	source := newClone(t, `mkdir -p p/oak p/elm
		for n in 1 2 3; do
			printf root$n > f; printf oak$n > p/oak/f; printf elm$n > p/elm/f
			git add f p; git commit -q -m files
		done
		git config uploadpack.allowFilter true
		git clone -q --template= --filter=blob:none "file://$PWD" partial
		git -C partial config remote.origin.uploadpack "printf x >> '$PWD/calls'; git-upload-pack"`)
	repo, err := git.Open(t.Context(), filepath.Join(source.Root, "partial"), []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"})
	if err != nil {
		t.Fatal(err)
	}
	var commits []string // newest first
	if err := repo.Log(t.Context(), "HEAD", 3, func(c git.Commit) { commits = append(commits, c.ID) }); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		commits[0] + ":p/oak/f": "oak3", commits[1] + ":p/oak/f": "oak2", commits[2] + ":p/elm/f": "elm1", commits[2] + ":f": "root1",
	}
	names := []string{commits[1] + ":p/none/f"}
	for name := range want {
		names = append(names, name)
	}

	for range 2 {
		got, err := repo.SiblingBlobs(t.Context(), names)
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range want {
			if string(got[name]) != text {
				t.Errorf("%s is %q, want %q", name, got[name], text)
			}
		}
	}

	if calls, _ := os.ReadFile(filepath.Join(source.Root, "calls")); len(calls) != 1 {
		t.Errorf("the clone has called its remote %d times, want once", len(calls))
	}
}
