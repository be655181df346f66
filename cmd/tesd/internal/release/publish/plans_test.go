package publish_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
)

// TestRecordedPlans compares plans with those that Changesets made for real workspaces. TESD_WORKSPACES names a folder
// with a folder for each: the manifests in tree, and one plan in each line of plans.jsonl.
func TestRecordedPlans(t *testing.T) {
	folder := os.Getenv("TESD_WORKSPACES")
	if folder == "" {
		t.Skip("TESD_WORKSPACES is not set")
	}
	files, err := filepath.Glob(filepath.Join(folder, "*", "plans.jsonl"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no plans: %v", folder, err)
	}
	for _, file := range files {
		dir := t.TempDir() // outside of any repository
		if err := os.CopyFS(dir, os.DirFS(filepath.Join(filepath.Dir(file), "tree"))); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			var recorded struct {
				Seed, Type string
				Released   map[string][2]string // the scope and the new version
			}
			if err := json.Unmarshal([]byte(line), &recorded); err != nil {
				t.Fatal(err)
			}
			args := []string{recorded.Seed + "=" + recorded.Type}
			plan, err := publish.Preview(t.Context(), publish.Options{Options: checkout.Options{Dir: dir, Logf: func(string, ...any) {}}, Args: args})
			if err != nil {
				t.Fatal(err)
			}
			want, got := make(map[string]string), make(map[string]string)
			for id, r := range recorded.Released {
				want[id] = r[1]
			}
			for _, r := range plan.Releases {
				got[r.EntityID] = r.NewVersion
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", args, diff)
			}
		}
	}
}
