package e2e_test

import (
	"encoding/base64"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestSwitchToTLS switches a running cluster to TLS, as docs/cluster/access.md says, while clients bump. No bump fails.
func TestSwitchToTLS(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	dir := t.TempDir()
	run(t, c, "cert", "ca", "--dir", dir)
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil || !c.Trusted.AppendCertsFromPEM(authority) {
		t.Fatalf("reading the authority: %v", err)
	}
	l := startLoad(t, c, noClients)
	var both []string // the clients know each node with and without TLS
	for _, n := range c.Nodes {
		run(t, c, "cert", "node", n.ID, "--dir", dir, "--host", "127.0.0.1")
		both = append(both, "http://"+n.HTTP, "https://"+n.HTTP)
	}
	for i := range 6 {
		one, err := client.New(append(both[i:], both[:i]...), client.WithHTTPClient(c.HTTP()))
		if err != nil {
			t.Fatal(err)
		}
		l.add(one, one)
	}
	restart := func(n *e2e.Node, url string, more ...string) {
		t.Helper()
		if err := c.Stop(n); err != nil {
			t.Errorf("%s stopped with %v", n.ID, err)
		}
		file := filepath.Join(dir, n.ID)
		n.URL, n.Args = url+n.HTTP, append(more, "--tls-cert", file+".crt", "--tls-key", file+".key",
			"--raft-tls-cert", file+".crt", "--raft-tls-key", file+".key", "--raft-tls-ca", filepath.Join(dir, "ca.crt"))
		c.Start(n)
		c.Ready()
	}

	// In the first round, the nodes get certificates but still accept plain connections.
	for _, n := range c.Nodes {
		restart(n, "http://", "--insecure", "--raft-tls-required=false")
	}
	const warning = "Warning: n1, n2 and n3: "
	if status := run(t, c, "status"); !strings.Contains(status, warning+"the HTTP port accepts plain requests") ||
		!strings.Contains(status, warning+"nodes without certificates are accepted") {
		t.Errorf("half way, the status is\n%s", status)
	}

	// In the second, they require TLS.
	for _, n := range c.Nodes {
		restart(n, "https://", "--raft-tls-required")
	}
	l.stopAndCheckHistory()
	if l.unknown > 0 {
		t.Errorf("%d bumps have an unknown outcome", l.unknown)
	}
	if status := run(t, c, "status", "--ca-file", filepath.Join(dir, "ca.crt")); strings.Contains(status, "Warning") ||
		!strings.Contains(status, "https://"+c.Nodes[0].HTTP) {
		t.Errorf("at the end, the status is\n%s", status)
	}
	if resp, err := c.HTTP().Get("http://" + c.Nodes[0].HTTP + "/version/health"); err != nil || resp.StatusCode != http.StatusBadRequest {
		t.Errorf("a plain request gets %v, %v", resp, err)
	}
	checkMonitoring(t, c)
	checkCertificateRenewal(t, c, dir)
	checkBackupHasNoSecrets(t, c, filepath.Join(dir, "ca.crt"))
}

// checkBackupHasNoSecrets runs a continuous backup that needs TLS and a token. Its directory must not contain the secret of any
// token, whether that was created before the base or after it.
func checkBackupHasNoSecrets(t *testing.T, c *e2e.Cluster, caFile string) {
	t.Helper()
	dir, tokens := t.TempDir(), t.TempDir()
	var secrets []string
	create := func(name, permission string, flags ...string) (file string) {
		secret := run(t, c, append([]string{"token", "create", name, "--allow", permission, "--ca-file", caFile}, flags...)...)
		secrets = append(secrets, strings.TrimSpace(secret))
		file = filepath.Join(tokens, name)
		if err := os.WriteFile(file, []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	admin, follower := create("root", "admin"), create("follower", "backup")
	run(t, c, "token", "create", "anonymous", "--allow", "read", "--ca-file", caFile)
	stop := c.Follow(binary, dir, "--ca-file", caFile, "--token-file", follower)
	c.AwaitBackup()
	create("after-the-base", "bump", "--token-file", admin)
	c.AwaitBackup()
	stop()
	run(t, c, "backup", "--check", dir)

	content := readGenerations(t, dir)
	if !strings.Contains(content, "follower") || !strings.Contains(content, "after-the-base") {
		t.Error("the search does not even find the names of the tokens")
	}
	for _, secret := range secrets {
		if strings.Contains(content, secret) {
			t.Errorf("the backup contains the secret %s", secret)
		}
	}
}

// readGenerations returns all files of a continuous backup, each followed by the decoded entries that it has.
func readGenerations(t *testing.T, dir string) string {
	t.Helper()
	var content []byte
	paths, _ := filepath.Glob(filepath.Join(dir, "*", "*"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		content = append(content, text...)
		for _, entry := range regexp.MustCompile(`"data":"(.*?)"`).FindAllSubmatch(text, -1) {
			content, _ = base64.StdEncoding.AppendDecode(content, entry[1])
		}
	}
	return string(content)
}

// checkCertificateRenewal replaces the certificate of a running node: first with a broken file, which the node refuses, and then with a
// new certificate.
func checkCertificateRenewal(t *testing.T, c *e2e.Cluster, dir string) {
	t.Helper()
	n, file := c.Nodes[0], filepath.Join(dir, "n1.crt")
	shown := func() string {
		resp, err := c.HTTP().Get(n.URL + "/livez")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		c.HTTP().CloseIdleConnections()
		return resp.TLS.PeerCertificates[0].SerialNumber.String()
	}
	old := shown()
	if err := os.WriteFile(file, []byte("broken"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Wait("the node does not tell that a certificate is broken", 30*time.Second, func() bool {
		return strings.Contains(c.Log(n), "certificate_refused")
	})
	if got := shown(); got != old {
		t.Error("the node shows another certificate than before")
	}
	run(t, c, "cert", "node", "n1", "--dir", dir, "--host", "127.0.0.1", "--force")
	c.Wait("the node does not take the new certificate", 30*time.Second, func() bool { return shown() != old })
}
