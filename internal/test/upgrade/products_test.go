package upgrade_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
)

// storeContentsDuringUpgrade stores contents through the first node, which is upgraded, and the second, which is not. The returned
// function checks them after the upgrade, and that the released command line erases neither labels nor former ids.
func storeContentsDuringUpgrade(t *testing.T, c *e2e.Cluster, b *builds) (check func()) {
	dir := t.TempDir()
	for name, text := range map[string]string{"pins": "auth@1.0.0", "entity": `{"id": "identity", "description": "edited"}`, "registry": `[{"id": "identity"}]`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := func(binary string, node int, args string) string {
		t.Helper()
		words := slices.Insert(strings.Fields(args), 1, "--registry", "products", "--endpoints", c.Nodes[node].URL)
		out, err := output(dir, append([]string{binary}, words...)...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	run(b.current, 0, "create auth 1.0.0")
	run(b.current, 1, "create shop 1.0.0")
	for node := range 2 {
		run(b.current, node, "record shop 1.0.0 --ref c --contents pins")
		run(b.current, node, fmt.Sprintf("bump minor shop --ref c --contents pins --idempotency-key bump-%d", node))
		run(b.current, node, fmt.Sprintf("release minor shop --ref c --contents pins --idempotency-key product-%d -- true", node))
	}
	return func() {
		t.Helper()
		run(b.current, 0, "release minor shop --ref c --contents pins --idempotency-key product-0 -- false")
		run(b.current, 0, "bump minor shop --ref c --contents pins --idempotency-key bump-0")
		if r, text := do(t, c, 0, "PUT", "/registries/products/version/entities/auth", `{"id": "auth", "labels": {"owner": "accounts"}}`, nil); r.StatusCode != 200 {
			t.Fatalf("setting a label: %s %s", r.Status, text)
		}
		run(b.current, 0, "rename auth identity")
		run(b.old, 0, "put entity")
		run(b.old, 0, "apply registry")
		if got := run(b.current, 0, "get identity -o json"); !strings.Contains(got, `"owner": "accounts"`) || !strings.Contains(got, `"formerly": "auth"`) {
			t.Errorf("after edits by the released command line, the entity lacks its label or its former id:\n%s", got)
		}
		if got, want := run(b.current, 0, "versions --contains identity@1.0.0 -o version"), "1.4.0\n1.3.0\n1.2.0\n1.1.0\n1.0.0"; got != want {
			t.Errorf("the search found %q, want %q", got, want)
		}
	}
}
