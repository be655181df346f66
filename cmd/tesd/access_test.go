package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestAccess checks that a cluster with TLS accepts only callers with a token, that a lost admin token can be replaced,
// and that no secret appears in output, logs, metrics or backups.
func TestAccess(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	read := func(name string) string {
		t.Helper()
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	tesd(t, nil, "cert", "ca", "--dir", dir)
	tesd(t, nil, "cert", "node", "n1", "--dir", dir, "--host", "127.0.0.1")
	const key = "a signing key that nobody may see"
	raft := freeAddress(t)
	args := []string{"serve", "--node-id", "n1", "--data-dir", at("data"), "--http", "127.0.0.1:0", "--raft", raft, "--peers", "n1=" + raft,
		"--tls-cert", at("n1.crt"), "--tls-key", at("n1.key"), "--log-level", "trace", "--open"} // which TLS overrules
	serve := func(more ...string) (node *running, env []string) {
		t.Helper()
		node = start(t, []string{"VERSION_SIGNING_KEY=" + key}, append(args, more...)...)
		address := node.log.await(t, `"@message":"serving".*"http":"([^"]+)"`)[1]
		return node, []string{"TESD_ENDPOINTS=https://" + address, "TESD_CA_FILE=" + at("ca.crt")}
	}
	var told bytes.Buffer // all that should be free of secrets
	wantNotAllowed := func(env []string, args ...string) {
		t.Helper()
		if code := run(t.Context(), args, env, strings.NewReader(""), &told, &told); code != cli.ExitNotAllowed {
			t.Errorf("%v exited with %d:\n%s", args, code, &told)
		}
	}

	// The first start writes an admin token to a private file.
	node, env := serve()
	node.log.await(t, `"admin_appointed"`)
	file := node.log.await(t, `"admin_token_written".*"file":"([^"]+)"`)[1]
	if info, err := os.Stat(file); err != nil || !testenv.HasMode(info, 0o600) {
		t.Errorf("the file with the token: %v, %v", info, err)
	}
	admin := strings.TrimSpace(read(file))
	wantNotAllowed(env, "list")
	wantNotAllowed(append(env, "TESD_TOKEN=tesd_wrong"), "list")
	asAdmin := append(env, "TESD_TOKEN="+admin)
	if err := os.WriteFile(at("r.json"), exampleRegistry, 0o600); err != nil {
		t.Fatal(err)
	}
	told.WriteString(tesd(t, asAdmin, "migrate", at("r.json")))

	// A token for CI can do only what it was given.
	ci := strings.TrimSpace(tesd(t, asAdmin, "token", "create", "ci", "--allow", "bump:component:*"))
	asCI := append(env, "TESD_TOKEN="+ci)
	told.WriteString(tesd(t, asCI, "bump", "patch", "component:booking-service"))
	wantNotAllowed(asCI, "bump", "patch", "docs:booking-guide")
	wantNotAllowed(asCI, "token", "list")

	// Collect everything else that the node reveals.
	told.WriteString(tesd(t, asAdmin, "history", "-o", "json") + tesd(t, asAdmin, "status", "-o", "json") + tesd(t, asAdmin, "token", "list", "-o", "json"))
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(read(at("ca.crt"))))
	web := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authorities}, DisableKeepAlives: true}}
	request, err := http.NewRequest("GET", strings.TrimPrefix(env[0], "TESD_ENDPOINTS=")+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+admin)
	resp, err := web.Do(request)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("reading the metrics: %v, %v", resp, err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(&told, resp.Body); err != nil {
		t.Fatal(err)
	}
	tesd(t, asAdmin, "backup", at("backup"))
	told.WriteString(read(at("backup")))
	if code := node.stop(); code != cli.ExitDone {
		t.Errorf("the exit code is %d:\n%s", code, node.log)
	}
	told.WriteString(node.log.String())

	// The administrator has lost his token.
	node, env = serve("--new-admin-token")
	node.log.await(t, `"admin_added"`)
	second := strings.TrimSpace(read(file))
	asSecond := append(env, "TESD_TOKEN="+second)
	tesd(t, asSecond, "token", "revoke", "admin")
	wantNotAllowed(append(env, "TESD_TOKEN="+admin), "list")
	node.stop()
	told.WriteString(node.log.String())

	// Search all of it for the secrets.
	for what, secret := range map[string]string{
		"the signing key": key, "the first token": admin, "the second token": second, "the token for CI": ci,
		"the key of the certificate": strings.Split(read(at("n1.key")), "\n")[1],
	} {
		if i := strings.Index(told.String(), secret); i >= 0 {
			t.Errorf("%s appears in %q", what, told.String()[max(0, i-200):i])
		}
	}
	if told.Len() < 10_000 || !strings.Contains(told.String(), `"actor": "ci"`) {
		t.Errorf("too little was searched:\n%s", &told)
	}
}
