package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

const (
	oldKey = "the old signing key, which is long enough"
	newKey = "the new signing key, which is long enough"
)

// serveAlone starts the only node of an open cluster, and returns it with the environment of its clients.
func serveAlone(t *testing.T, keys []string, args ...string) (*running, []string) {
	t.Helper()
	node := start(t, keys, append([]string{"serve", "--open", "--http", "127.0.0.1:0"}, args...)...)
	address := node.log.await(t, `"@message":"serving".*"http":"([^"]+)"`)[1]
	return node, []string{"TESD_ENDPOINTS=" + address}
}

// wantOutput runs a command, checks its exit code and that it prints each text, and returns all that it has printed. The
// standard input has the entity app at 1.0.0, for "put -".
func wantOutput(t *testing.T, env, args []string, wantCode int, texts ...string) string {
	t.Helper()
	var out bytes.Buffer
	entity := strings.NewReader(`{"id": "app", "currentVersion": "1.0.0"}`)
	if code := run(t.Context(), args, env, entity, &out, &out); code != wantCode {
		t.Errorf("%v exits with %d, want %d:\n%s", args, code, wantCode, &out)
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%v does not print %q:\n%s", args, text, &out)
		}
	}
	return out.String()
}

// TestBackupBeforeRotation checks that if a backup is restored with only the key that has since replaced its own, each
// step says which key is needed.
func TestBackupBeforeRotation(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	for _, c := range []struct{ name, key, summary, warning, problem string }{
		{
			name: "configured", key: oldKey, summary: "which restored nodes need in VERSION_SIGNING_KEY",
			warning: "with the key that was in use", problem: "when its backup was taken",
		},
		{
			name:    "generated",
			summary: "it is in the backup",
			warning: "without that variable",
			problem: "restart the node without a signing key",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			backup, data := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
			before := []string{"VERSION_SIGNING_KEY=" + c.key, "VERSION_SIGNING_KEY_NEXT=" + newKey}
			if c.key == "" {
				before = nil // a new cluster would sign with the next key
			}
			node, env := serveAlone(t, before, "--init", "--data-dir", t.TempDir(), "--raft", freeAddress(t))
			wantOutput(t, env, []string{"put", "-"}, cli.ExitDone) // creates app 1.0.0
			keyID := strings.Fields(strings.Split(tesd(t, env, "key", "list"), "\n")[1])[0]
			tesd(t, env, "backup", backup)
			node.stop()

			// Checking and restoring warn of the wrong key.
			check := []string{"backup", "--check", backup}
			if out := wantOutput(t, before, check, cli.ExitDone, keyID, c.summary); strings.Contains(out, "warning") {
				t.Errorf("a warning although the key fits:\n%s", out)
			}
			after := []string{"VERSION_SIGNING_KEY=" + newKey}
			warning := "needs the signing key " + keyID + ", but VERSION_SIGNING_KEY contains the key " + client.KeyID([]byte(newKey))
			wantOutput(t, after, check, cli.ExitDone, warning, c.warning)
			restore := []string{"restore", backup, "--frozen=false", "--data-dir", data, "--node-id", "n1", "--peers", "n1=" + freeAddress(t)}
			wantOutput(t, after, restore, cli.ExitDone, c.summary, warning)

			// The node is not ready with that key.
			node, env = serveAlone(t, after, "--data-dir", data)
			node.log.await(t, `"not_ready".*`+c.problem)
			out := wantOutput(t, env, []string{"status", "--checks"}, cli.ExitUnavailable, "settings: the cluster signs with key "+keyID, c.problem)
			if strings.Contains(out, "[+]") || strings.Contains(out, "\ufffd") {
				t.Errorf("more than the failed checks:\n%s", out)
			}
			node.stop()

			// It works with the keys from the time of the backup.
			_, env = serveAlone(t, before, "--data-dir", data)
			wantOutput(t, env, []string{"bump", "patch", "app"}, cli.ExitDone, "1.0.1")
		})
	}
}

// TestBackupWithoutCluster checks that "backup --check" refuses the state of a node that has not joined a cluster, because that
// state cannot be restored.
func TestBackupWithoutCluster(t *testing.T) {
	var empty bytes.Buffer
	if _, err := fsm.New().View().WriteTo(&empty); err != nil {
		t.Fatal(err)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(backup, empty.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	wantOutput(t, nil, []string{"backup", "--check", backup}, cli.ExitVerification, "had not yet joined a cluster")
}

// TestLeakedKey checks that after a rotation, the new key alone verifies a registry's history only once that registry
// has had a new write. These are the manual's steps for a leaked key.
func TestLeakedKey(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	keys := []string{"VERSION_SIGNING_KEY=" + oldKey, "VERSION_SIGNING_KEY_NEXT=" + newKey}
	_, env := serveAlone(t, keys, "--init", "--data-dir", t.TempDir(), "--raft", freeAddress(t))
	registries := []string{"shop", "docs"}
	for _, registry := range registries {
		wantOutput(t, env, []string{"put", "-", "--registry", registry}, cli.ExitDone) // revision 1 creates app
		tesd(t, env, "bump", "patch", "app", "--registry", registry)
	}
	wantOutput(t, env, []string{"key", "rotate"}, cli.ExitDone, "Earlier backups still need the old key")
	publicKey := strings.Fields(strings.Split(tesd(t, env, "key", "list"), "\n")[1])[2] // of the new key, which is listed first

	for _, registry := range registries {
		verify := []string{"verify", "--history", "--registry", registry}
		withPublicKey := append(verify, "--public-key", publicKey)
		reason := "revision 2: the registry has had no writes since its key " + client.KeyID([]byte(oldKey)) + " was replaced"
		wantOutput(t, env, withPublicKey, cli.ExitVerification, reason)
		wantOutput(t, append(env, "VERSION_SIGNING_KEY="+newKey), verify, cli.ExitVerification, reason)

		tesd(t, env, "bump", "patch", "app", "--registry", registry)
		wantOutput(t, env, withPublicKey, cli.ExitDone, "made with key "+client.KeyID([]byte(newKey)))
		wantOutput(t, append(env, "VERSION_SIGNING_KEY=another key"), verify, cli.ExitVerification, "but the given key is")
	}
}

// TestRefusedCertificate checks that a node keeps serving with its old certificate if its files are replaced by those
// of another CA.
func TestRefusedCertificate(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	dir, other := t.TempDir(), t.TempDir()
	for _, dir := range []string{dir, other} {
		tesd(t, nil, "cert", "ca", "--dir", dir)
		tesd(t, nil, "cert", "node", "n1", "--dir", dir, "--host", "127.0.0.1")
	}
	node := start(t, nil, "serve", "--init", "--data-dir", t.TempDir(), "--http", "127.0.0.1:0", "--raft", freeAddress(t), "--tls-dir", dir)
	address := node.log.await(t, `"@message":"serving".*"http":"([^"]+)"`)[1]
	node.log.await(t, `"@message":"ready"`)
	for _, name := range []string{"n1.key", "n1.crt"} {
		if err := os.Rename(filepath.Join(other, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	node.log.await(t, `"certificate_refused".*"port":"http".*unknown authority`)
	tesd(t, nil, "status", "--checks", "--endpoints", "https://"+address, "--ca-file", filepath.Join(dir, "ca.crt"))
}
