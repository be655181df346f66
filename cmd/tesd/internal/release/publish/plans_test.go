package publish_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
)

// TestRecordedPlans checks that the release tool plans the same versions as Changesets.
// cmd/tesd/testdata/workspaces/README.md describes the recorded plans.
func TestRecordedPlans(t *testing.T) {
	folders := []string{"../../../testdata/workspaces"}
	if outside := os.Getenv("TESD_WORKSPACES"); outside != "" {
		folders = append(folders, outside)
	}
	var files []string
	for _, folder := range folders {
		found, err := filepath.Glob(filepath.Join(folder, "*", "plans.jsonl"))
		if err != nil || len(found) == 0 {
			t.Fatalf("%s has no plans: %v", folder, err)
		}
		files = append(files, found...)
	}
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) { checkRecordedPlans(t, file) })
	}
}

// checkRecordedPlans repeats each plan in file on a copy of the workspace beside it.
func checkRecordedPlans(t *testing.T, file string) {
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
		plan, err := publish.Preview(t.Context(), publish.Options{Dir: dir, Logf: func(string, ...any) {}, Args: args})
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
