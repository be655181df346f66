package upgrade_test

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// exitUnknown is the exit code of a write that may have been applied.
const exitUnknown = 7

// runOld runs a command of the released command line, which must succeed. A busy machine can cost the leader its lease at any time.
// A command without an idempotency key, such as "key rotate", then leaves the retry to its user.
func runOld(t *testing.T, c *e2e.Cluster, args string) string {
	t.Helper()
	out, code := c.Run(strings.Fields(args)...)
	if code == exitUnknown {
		out, code = c.Run(strings.Fields(args)...)
	}
	if code != 0 {
		t.Fatalf("tesd %s exited with %d:\n%s", args, code, out)
	}
	return strings.TrimSpace(out)
}

// run runs a command of either build at the first node. It must succeed.
func run(t *testing.T, c *e2e.Cluster, binary, args string) string {
	t.Helper()
	out, err := output(".", slices.Concat([]string{binary}, strings.Fields(args), []string{"--endpoints", c.Nodes[0].URL})...)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// newReleasedCluster starts a cluster of the release. If the release supports them, the cluster gets
// a dependency, a token, a rotated key, and versions in every state. The returned function checks
// that all of this still works, with the command line of either build.
func newReleasedCluster(t *testing.T, b *builds) (*e2e.Cluster, func(binary string)) {
	t.Helper()
	c := e2e.New(t, b.old, "--signing-key-env", keyEnv, "--registry-file", filepath.Join(b.source, "cmd/tesd/example-registry.json"))
	if b.level < 5 {
		return c, func(string) {}
	}
	shop := func(args string) string { t.Helper(); return runOld(t, c, args+" --registry shop") }
	shop("apply testdata/shop.yaml")
	shop("bump patch lib --ref aaa111") // 1.0.1
	runOld(t, c, "key rotate")
	shop("bump patch lib") // 1.0.2
	shop("revert 3")
	shop("reserve patch lib") // 1.0.3
	shop("abandon 5")
	const reserve = "reserve patch lib --idempotency-key open -o version" // 1.0.4
	shop(reserve)
	token := regexp.MustCompile(`tesd_\w+`).FindString(runOld(t, c, "token create ci --allow read --allow bump:lib"))
	keys := run(t, c, b.current, "key list")

	return c, func(binary string) {
		t.Helper()
		shop := func(args string) string { t.Helper(); return run(t, c, binary, args+" --registry shop") }
		if got := run(t, c, b.current, "key list"); got != keys {
			t.Errorf("the signing keys are\n%s\nwant\n%s", got, keys)
		}
		if got := shop(reserve); got != "1.0.4" {
			t.Errorf("the replayed reservation has %s, want 1.0.4", got)
		}
		shop("commit 7")
		ci, err := client.New([]string{c.Nodes[0].URL}, client.WithRegistry("shop"), client.WithToken(token))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := ci.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "app"}); !errors.Is(err, client.ErrNotAllowed) {
			t.Errorf("a bump that the token does not allow: %v", err)
		}
		if _, err := ci.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "lib"}); err != nil {
			t.Error(err)
		}
		if got := shop("get app -o version"); got != "2.0.5" {
			t.Errorf("the dependent is at %s, want 2.0.5", got)
		}
		shop("verify --history")
	}
}
