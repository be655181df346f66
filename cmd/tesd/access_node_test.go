package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestNewClusterRequiresTokens checks that a node on loopback creates a cluster that refuses callers
// without a token, and that its log and the refusal both lead to the token.
func TestNewClusterRequiresTokens(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), freeAddress(t)
	env := []string{"TESD_ENDPOINTS=http://" + address}
	node := start(t, nil, "serve", "--init", "--data-dir", dir, "--http", address, "--raft", freeAddress(t), "--election-timeout", "100ms")
	node.log.await(t, `"@message":"ready"`)

	node.log.await(t, `"admin_token_written".*"usage":"export TESD_TOKEN=\$\(cat .*admin-token'?\)"`)
	wantOutput(t, env, []string{"create", "app", "1.0.0"}, cli.ExitNotAllowed, "only one node", "the file admin-token", "--new-admin-token")
	wantOutput(t, env, []string{"token", "create", "stranger", "--allow", "admin"}, cli.ExitNotAllowed, "--new-admin-token")
	tesd(t, env, "create", "app", "1.0.0", "--token-file", filepath.Join(dir, "admin-token"))
	if log := node.log.String(); strings.Contains(log, "any program that reaches") {
		t.Errorf("the log calls the cluster open:\n%s", log)
	}

	// --open cannot open it later.
	node.stop()
	node = start(t, nil, "serve", "--open", "--data-dir", dir, "--election-timeout", "100ms")
	node.log.await(t, `"@message":"ready"`)
	wantOutput(t, env, []string{"get", "app"}, cli.ExitNotAllowed, "needs a token")
}

// TestOnlyTheWorkingAdminTokenRemains checks that a node keeps the file admin-token over a restart,
// but not one that it has written for a cluster which another leader then founded.
func TestOnlyTheWorkingAdminTokenRemains(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), freeAddress(t)
	env, file := []string{"TESD_ENDPOINTS=http://" + address}, filepath.Join(dir, "admin-token")
	serve := func(more ...string) *running {
		node := start(t, nil, append([]string{"serve", "--data-dir", dir, "--election-timeout", "100ms"}, more...)...)
		node.log.await(t, `"@message":"ready"`)
		return node
	}
	serve("--init", "--http", address, "--raft", freeAddress(t)).stop()

	node := serve()
	tesd(t, env, "token", "create", "ci", "--allow", "bump", "--token-file", file)
	node.stop()
	if err := os.Remove(file); err != nil {
		t.Fatalf("the working token is gone: %v", err)
	}

	// The access may have changed before the first leader returns.
	if err := os.WriteFile(file, []byte("tesd_OFTHEFIRSTLEADER\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	serve().log.await(t, "removed admin-token")
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("looking for the false token gives %v, want no such file", err)
	}
}

// TestOpenClusterStaysOpen checks that a cluster keeps its access when it is restarted or restored
// without --open, even if it has never been written to, and that the log warns of that access.
func TestOpenClusterStaysOpen(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	dir, address, raft := t.TempDir(), freeAddress(t), freeAddress(t)
	env := []string{"TESD_ENDPOINTS=http://" + address}
	original, restored, backup := filepath.Join(dir, "original"), filepath.Join(dir, "restored"), filepath.Join(dir, "backup")
	serve := func(data string, more ...string) *running {
		node := start(t, nil, append([]string{"serve", "--data-dir", data, "--http", address, "--raft", raft,
			"--election-timeout", "100ms"}, more...)...)
		node.log.await(t, `"@message":"ready"`)
		tesd(t, env, "token", "list")
		node.log.await(t, "any program that reaches the HTTP port can change the registry")
		return node
	}

	serve(original, "--init", "--open").stop()

	node := serve(original)
	tesd(t, env, "backup", backup)
	node.stop()

	tesd(t, env, "restore", backup, "--data-dir", restored, "--node-id", "n1", "--peers", "n1="+raft)
	serve(restored)
}

// TestPublicNodeNeedsAToken checks that an open cluster does not stay open when its node becomes
// public, and that the refusal names a way in that works.
func TestPublicNodeNeedsAToken(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	dir, address, raft := t.TempDir(), freeAddress(t), freeAddress(t)
	env := []string{"TESD_ENDPOINTS=http://" + address}
	serve := func(more ...string) *running {
		node := start(t, nil, append([]string{"serve", "--data-dir", dir, "--http", address, "--raft", raft,
			"--election-timeout", "100ms", "--http-advertise", "https://n1.example"}, more...)...)
		node.log.await(t, `"@message":"ready"`)
		return node
	}

	// With --insecure, the cluster is open.
	node := serve("--init", "--insecure")
	tesd(t, env, "create", "app", "1.0.0")
	node.stop()

	// Without it, a caller needs a token, which --new-admin-token provides.
	node = serve("--new-admin-token")
	var told bytes.Buffer
	code := run(t.Context(), []string{"get", "app"}, env, strings.NewReader(""), &told, &told)
	if code != cli.ExitNotAllowed || !strings.Contains(told.String(), "--new-admin-token") {
		t.Errorf("without a token, get exited with %d:\n%s", code, &told)
	}
	node.log.await(t, `"admin_added"`)

	// What an administrator grants to anonymous counts.
	tesd(t, env, "token", "create", "anonymous", "--allow", "read", "--token-file", filepath.Join(dir, "admin-token"))
	tesd(t, env, "get", "app")
}

// TestRestartWithoutAQuorum checks that a node which has not applied its log yet shows its status
// and metrics to the cluster's tokens, and to nobody else.
func TestRestartWithoutAQuorum(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	dir, address := t.TempDir(), freeAddress(t)
	raft1, raft2 := freeAddress(t), freeAddress(t)
	serve := func(id, http, raft string) *running {
		return start(t, nil, "serve", "--open", "--node-id", id, "--data-dir", filepath.Join(dir, id), "--http", http, "--raft", raft,
			"--peers", fmt.Sprintf("n1=%s,n2=%s", raft1, raft2))
	}

	// Two nodes get a token, revoke anonymous, and stop before they take a snapshot.
	n1, n2 := serve("n1", address, raft1), serve("n2", freeAddress(t), raft2)
	n1.log.await(t, `"@message":"ready"`)
	env := []string{"TESD_ENDPOINTS=http://" + address}
	admin := strings.TrimSpace(tesd(t, env, "token", "create", "admin", "--allow", "admin"))
	tesd(t, env, "token", "revoke", "anonymous")
	n2.stop()
	n1.stop()

	// One starts again.
	n1 = serve("n1", address, raft1)
	n1.log.await(t, `"loaded the data directory".*"snapshot":0,`)
	tesd(t, append(env, "TESD_TOKEN="+admin), "status")
	for _, path := range []string{"/cluster", "/metrics"} {
		for token, want := range map[string]int{"": 401, "made-up": 503, admin: 200} {
			request, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+address+path, nil)
			mustDo(t, err)
			request.Header.Set("Authorization", "Bearer "+token)
			request.Close = true
			resp, err := http.DefaultClient.Do(request)
			mustDo(t, err)
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s with the token %q: got %s, want %d", path, token, resp.Status, want)
			}
		}
	}
}
