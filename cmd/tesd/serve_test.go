package main

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	gometrics "github.com/armon/go-metrics"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// countEntities returns the number of entities of the node at address, as soon as it has some.
func countEntities(t *testing.T, address string) int {
	t.Helper()
	c, err := client.New([]string{"http://" + address})
	if err != nil {
		t.Fatal(err)
	}
	resp, err := c.Registry(t.Context(), client.RegistryOptions{}, client.MinRevision(1))
	if err != nil {
		t.Fatal(err)
	}
	return len(resp.Entities)
}

// fetch returns the body of a response.
func fetch(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: status %d, %v", url, resp.StatusCode, err)
	}
	return string(body)
}

// awaitNotice waits until a node sends a message to systemd.
func awaitNotice(t *testing.T, systemd net.PacketConn, want string) {
	t.Helper()
	notice := make([]byte, 4096)
	for deadline := time.Now().Add(30 * time.Second); ; {
		err := systemd.SetReadDeadline(deadline)
		n, _, readErr := systemd.ReadFrom(notice)
		if err := errors.Join(err, readErr); err != nil {
			t.Fatalf("systemd was not told %s: %v", want, err)
		}
		if strings.Contains(string(notice[:n]), want) {
			return
		}
	}
}

// TestServe checks that a single node imports a registry file at its first start, serves metrics, and keeps its entities across
// a restart. The file is the example registry, which has 24 entities.
//
// The test is not parallel, because raft sends its metrics to the node that started last in the process.
func TestServe(t *testing.T) {
	testenv.SkipUnlessWide(t)
	testenv.SkipOnWindows(t, "a datagram socket like that of systemd")
	dir := t.TempDir()
	file := filepath.Join(dir, "registry.json")
	if err := os.WriteFile(file, exampleRegistry, 0o600); err != nil {
		t.Fatal(err)
	}
	raft := freeAddress(t)
	args := func(dataDir, http string) []string {
		return []string{"serve", "--open", "--node-id", "n1", "--data-dir", filepath.Join(dir, dataDir), "--http", http,
			"--raft", raft, "--peers", "n1=" + raft, "--registry-file", file}
	}

	// The first start warns of anonymous access, a short key and a misspelled variable.
	const key = "VERSION_SIGNING_KEY= 00ff\n" // it is used as it is, neither trimmed nor decoded
	others := []string{"TESD_HISTORY_KEPT=9", "TESD_PORT=tcp://127.0.0.1:1", "TESD_RAFT_PORT=1", "TESD_REGISTRY=a", "TESD_TOKEN=t"}
	first := start(t, append(others, key), args("data", "127.0.0.1:0")...)
	address := first.log.await(t, `"@message":"serving".*"http":"([^"]+)"`)[1]
	first.log.await(t, `until the token .*anonymous.* is revoked`)
	first.log.await(t, `the signing key is short.*"bytes":6`)
	first.log.await(t, `the variable TESD_HISTORY_KEPT is ignored; did you mean TESD_HISTORY_KEEP\?`)
	if n := strings.Count(first.log.String(), "is ignored"); n != 1 {
		t.Errorf("%d variables get a warning, want only the misspelled one:\n%s", n, first.log)
	}
	if got := countEntities(t, address); got != 24 {
		t.Errorf("the cluster has %d entities, want 24", got)
	}

	// The metrics include those of raft, except for what it measures for each log entry.
	gometrics.AddSample([]string{"raft", "net", "rpcDecode"}, 1) // raft measures this only if there are other nodes
	metrics := fetch(t, "http://"+address+"/metrics")
	for _, want := range []string{"tesd_leader 1", `tesd_build_info{go_version="go`, `raft_commitTime{quantile="0.5"} `, "raft_state_leader "} {
		if !strings.Contains(metrics, "\n"+want) {
			t.Errorf("metrics lack %q:\n%s", want, metrics)
		}
	}
	if strings.Contains(metrics, "raft_boltdb_") || strings.Contains(metrics, "raft_net_") {
		t.Errorf("there are metrics that raft measures for each log entry:\n%s", metrics)
	}

	// A second node cannot start on the same HTTP port.
	var log bytes.Buffer
	code := run(t.Context(), args("other", address), nil, strings.NewReader(""), io.Discard, &log)
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if last := lines[len(lines)-1]; code != cli.ExitFailed || !strings.HasPrefix(last, "tesd: listening on the HTTP port: ") {
		t.Errorf("with a port in use, the exit code is %d and the last line %q", code, last)
	}
	if code := first.stop(); code != cli.ExitDone {
		t.Errorf("the exit code is %d:\n%s", code, first.log)
	}

	// A restart needs no registry file, and reports its status to systemd.
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "notify")
	systemd, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	second := start(t, []string{key, "NOTIFY_SOCKET=" + socket}, args("data", "127.0.0.1:0")...)
	address = second.log.await(t, `"@message":"serving".*"http":"([^"]+)"`)[1]
	if got := countEntities(t, address); got != 24 {
		t.Errorf("after a restart there are %d entities, want 24", got)
	}
	awaitNotice(t, systemd, "WATCHDOG=1\nREADY=1")
	if checks := tesd(t, nil, "status", "--checks", "--endpoints", address); !strings.Contains(checks, "leader") {
		t.Errorf("the checks of the node are %q", checks)
	}
	if code := second.stop(); code != cli.ExitDone {
		t.Errorf("the exit code is %d:\n%s", code, second.log)
	}
	awaitNotice(t, systemd, "STOPPING=1")
}

// A relative data directory depends on the working directory, so a node that forms a cluster logs where it has found no data.
func TestNewClusterIsLogged(t *testing.T) {
	testenv.SkipUnlessWide(t)
	dir := t.TempDir()
	t.Chdir(dir)
	raft := freeAddress(t)
	serveOnce := func() (log string) {
		node := start(t, nil, "serve", "--node-id", "n1", "--data-dir", "data", "--http", "127.0.0.1:0", "--raft", raft, "--peers", "n1="+raft)
		node.log.await(t, `"@message":"ready"`)
		node.stop()
		return node.log.String()
	}

	first := serveOnce()
	second := serveOnce()

	const message = "forming a new cluster"
	absolute := strconv.Quote(filepath.Join(dir, "data"))
	if !regexp.MustCompile(message + ".*" + regexp.QuoteMeta(absolute)).MatchString(first) {
		t.Errorf("the first start does not log %q with %s:\n%s", message, absolute, first)
	}
	if strings.Contains(second, message) {
		t.Errorf("a restart logs %q:\n%s", message, second)
	}
}
