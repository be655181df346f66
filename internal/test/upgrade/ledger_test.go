package upgrade_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// ledger returns one node's copy of a registry's ledger.
func ledger(t *testing.T, n *e2e.Node, registry, entity string) (all []client.ReleaseInfo) {
	t.Helper()
	c, err := client.New([]string{n.URL}, client.WithRegistry(registry))
	if err != nil {
		t.Fatal(err)
	}
	for r, err := range c.Releases(t.Context(), client.ReleasesOptions{EntityID: entity, State: "all"}) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	return all
}

// checkLedger checks that all nodes have the same ledger, with every version that was allocated
// before and during the upgrade.
func checkLedger(t *testing.T, c *e2e.Cluster, load *bumps) {
	t.Helper()
	first := ledger(t, c.Nodes[0], "", "")
	for _, n := range c.Nodes {
		if diff := cmp.Diff(first, ledger(t, n, "", "")); diff != "" {
			t.Errorf("the ledgers differ (-n1 +%s):\n%.2000s", n.ID, diff)
		}
		var got []string
		for _, r := range ledger(t, n, "shop", "lib") {
			got = append(got, strings.TrimSpace(r.Version+" "+r.State+" "+r.Ref))
		}
		if want := []string{"1.0.4 reserved", "1.0.3 abandoned", "1.0.2 reverted", "1.0.1 released aaa111", "1.0.0 released"}; !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", n.ID, got, want)
		}
	}
	released := make(map[string]uint64)
	for _, r := range first {
		if r.EntityID == busy && r.State == "released" && r.Revision > 1 { // 1 is the import
			released[r.Version] = r.Revision
		}
	}
	if diff := cmp.Diff(load.versions, released); diff != "" {
		t.Errorf("the ledger differs from what clients got (-clients +ledger):\n%.2000s", diff)
	}
}

// checkOldClientReadsLevel6 writes a history with schemes, from, targets, groups, once and record,
// while the released command line watches it. That command line then verifies it, with signatures.
func checkOldClientReadsLevel6(t *testing.T, c *e2e.Cluster, b *builds) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	old := func(args string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, b.old, strings.Fields(args+" --registry new --endpoints "+c.Nodes[1].URL)...)
		cmd.Env, cmd.Stderr = []string{"VERSION_SIGNING_KEY=" + secondKey}, t.Output()
		return cmd
	}
	post := func(route, body string) {
		t.Helper()
		if r, text := do(t, c, 0, "POST", "/registries/new/version/"+route, body, nil); r.StatusCode/100 != 2 {
			t.Fatalf("%s %s: %s %s", route, body, r.Status, text)
		}
	}
	if _, err := output(".", b.current, "apply", "testdata/level-6.yaml", "--registry", "new", "--endpoints", c.Nodes[0].URL); err != nil {
		t.Fatal(err)
	}
	watch := old("watch --since 0 --verify -o json")
	events, err := watch.StdoutPipe()
	if err == nil {
		err = watch.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); watch.Wait() }()

	steps := [][2]string{ // revisions 2 and up
		{"bump", `{"entityId":"api","scope":"major"}`},
		{"bump", `{"entityId":"api","scope":"patch","from":"1.4.x","ref":"abc","reason":"hotfix"}`},
		{"reservations", `{"entityId":"api","scope":"patch","from":"1.4.x","ref":"def"}`},
		{"reservations/4/commit", `{}`},
		{"revert", `{"revision":3}`},
		{"bump", `{"entityId":"build","scope":"next","once":true,"ref":"abc"}`},
		{"bump", `{"targets":[{"entityId":"python","scope":"preminor"},{"entityId":"windows","scope":"next"},{"entityId":"calendar","scope":"next"}]}`},
		{"reservations", `{"targets":[{"entityId":"core","scope":"minor"},{"entityId":"api","version":"3.0.0"}]}`},
		{"reservations/9/abandon", `{}`},
		{"batch", `{"requests":[{"entityId":"plugin","scope":"patch"},{"entityId":"api","scope":"patch","from":"1.x"}]}`},
		{"record", `{"versions":[{"entityId":"api","version":"0.9.0","ref":"old"}]}`},
		{"record", `{"versions":[{"entityId":"api","version":"0.8.0"},{"entityId":"build","version":"100"}]}`},
	}
	for _, step := range steps {
		post(step[0], step[1])
	}
	last := 1 + len(steps)
	for want, decoder := 1, json.NewDecoder(events); want <= last; want++ {
		var event struct{ Revision int }
		if err := decoder.Decode(&event); err != nil || event.Revision != want {
			t.Fatalf("the watcher got revision %d, want %d: %v", event.Revision, want, err)
		}
	}
	for args, want := range map[string]string{
		"verify --history": fmt.Sprint(last, " transactions"), "history": "record", "list": "1.1.0rc0", "export": "1.4.0.28", "get build": "100",
	} {
		out, err := old(args).Output()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("tesd %s: %v; want %q in:\n%s", args, err, want, out)
		}
	}
}
