package stamp_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/stamp"
	"github.com/tesd/tesd/fsm"
)

// TestPlans checks that a bump in a scanned workspace releases the same versions as Changesets.
// cmd/tesd/testdata/workspaces/README.md describes the recorded plans.
func TestPlans(t *testing.T) {
	folders := []string{"../../testdata/workspaces"}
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
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			found, _, err := stamp.Scan(t.Context(), stamp.Checkout{Dir: filepath.Join(filepath.Dir(file), "tree"), Config: &config.Config{}}, nil)
			if err != nil {
				t.Fatal(err)
			}
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			view := registryOf(t, found)
			for line := range strings.Lines(string(text)) {
				checkPlan(t, view, line)
			}
		})
	}
}

func checkPlan(t *testing.T, view fsm.View, line string) {
	var plan struct {
		Seed, Type string
		Released   map[string][2]string // the scope and the new version
	}
	if err := json.Unmarshal([]byte(line), &plan); err != nil {
		t.Fatal(err)
	}
	want, got := make(map[string]string), make(map[string]string)
	for id, release := range plan.Released {
		want[id] = release[1]
	}
	scope, err := fsm.ParseScope(plan.Type)
	if err != nil {
		t.Fatal(err)
	}
	planned, refusal := view.Plan(fsm.Command{Registry: registry, Actor: "a", Op: fsm.Bump{Scope: scope, EntityID: plan.Seed, Cascade: true}})
	if refusal != nil {
		t.Fatal(refusal)
	}
	for _, change := range planned.Changes {
		got[change.EntityID] = change.NewVersion
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s %s (-want +got):\n%s", plan.Type, plan.Seed, diff)
	}
}

const registry = "r"

// registryOf returns a registry with these entities.
func registryOf(t *testing.T, entities []fsm.Entity) fsm.View {
	m := fsm.New()
	results := m.Apply(1, fsm.Entry{Stamp: 1, Commands: []fsm.Command{
		{Op: fsm.Genesis{ClusterID: "c", RegistryID: registry, KeyID: "0123456789abcdef"}},
		{Op: fsm.Upgrade{Level: fsm.MaxLevel}},
		{Registry: registry, Actor: "a", Op: fsm.Migrate{Source: "scan", Entities: entities}},
	}})
	for _, r := range results {
		if r.Refusal != nil {
			t.Fatal(r.Refusal)
		}
	}
	return m.View()
}
