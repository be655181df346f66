package git_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
)

// TestSiblingBlobs checks that files are found at any depth, also in folders with equal contents.
func TestSiblingBlobs(t *testing.T) {
	repo := newClone(t, `mkdir -p p/oak p/twin 'p/red elm'
		printf root > f; printf top > p/f; printf oak > p/oak/f; printf oak > p/twin/f; printf elm > 'p/red elm/f'
		git add f p; git commit -q -m files`)
	var at string
	if err := repo.Log(t.Context(), "HEAD", 1, func(c git.Commit) { at = c.ID + ":" }); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		at + "f": "root", at + "p/f": "top", at + "p/oak/f": "oak", at + "p/twin/f": "oak", at + "p/red elm/f": "elm",
	}
	missing := []string{at + "p/oak/none", at + "p/none/f", at + "none/oak/f", at + "f/oak/f"}

	got, err := repo.SiblingBlobs(t.Context(), slices.AppendSeq(missing, maps.Keys(want)))

	isSame := func(content []byte, text string) bool { return string(content) == text }
	if err != nil || !maps.EqualFunc(got, want, isSame) {
		t.Errorf("got %q and the error %v, want %q", got, err, want)
	}
}
