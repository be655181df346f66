package main

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// bookingGuide is an entity of the example registry with a higher version.
const bookingGuide = `{"id":"docs:booking-guide","type":"documentation","currentVersion":"4.3.1",
	"updateStrategy":"linked-to-parent","parentVersionId":"component:booking-service","files":[],
	"displayInUi":true,"displayName":"Booking Guide"}`

// TestDev checks that "tesd dev" starts three nodes with example data on which the common commands work, and that it
// logs nothing and leaves no files.
//
// The example registry starts at revision 1 with 24 entities. Its component:booking-service is at 4.2.0, and a bump of it moves
// four more entities. The @seaway packages and the half-uploaded release are in the other example registries. The commands run
// in order.
func TestDev(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	dev := start(t, []string{"VERSION_SIGNING_KEY=" + fakeKey}, "dev", "--port-base", "0")
	urls := strings.Fields(dev.out.await(t, `three nodes is ready:\n(.*)\n`)[1])
	dev.out.await(t, `export TESD_ENDPOINTS=http://127.*\n  tesd bump minor`)
	if len(urls) != 3 {
		t.Fatalf("the nodes are %q, want three", urls)
	}
	file := filepath.Join(t.TempDir(), "guide.json")
	if err := os.WriteFile(file, []byte(bookingGuide), 0o600); err != nil {
		t.Fatal(err)
	}
	env := []string{"TESD_ENDPOINTS=" + strings.Join(urls, ","), "VERSION_SIGNING_KEY=" + fakeKey}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"bump", "minor", "component:booking-service", "--dry-run"}, "│  └─ component:tariff-engine "},
		{[]string{"bump", "minor", "component:booking-service"}, "\nrevision       2\n"},
		{[]string{"get", "component:booking-service"}, "\nversion      4.3.0\n"},
		{[]string{"history"}, "component:booking-service 4.2.0 → 4.3.0 (+4)"},
		{[]string{"verify", "--history"}, "1 to 2, from the very first on\n"},
		{[]string{"status"}, "leader   n"},
		{[]string{"registries"}, "tes-registry-v1  2         24        RUNNING "},
		{[]string{"dependents", "@seaway/components", "--behind"}, "example-apps  @seaway/kiosk  1.8.3    ^2.7.0  3.0.0    no\n"},
		{[]string{"versions", "-A", "--ref", "@seaway/portal@5.3.0"}, "Add a dark theme\n"},
		{[]string{"reservations", "-A"}, "1 of 2 uploaded"},
		{[]string{"delete", "docs:booking-guide"}, "docs:booking-guide removed at 4.3.0\n"},
		{[]string{"put", file}, "docs:booking-guide created at 4.3.1\n"},
		{[]string{"put", file}, "nothing was changed: docs:booking-guide is like that already\n"},
	} {
		if got := tesd(t, env, c.args...); !strings.Contains(got, c.want) {
			t.Errorf("tesd %s did not write %q, but:\n%s", strings.Join(c.args, " "), c.want, got)
		}
	}
	if err := os.WriteFile(file, []byte(tesd(t, env, "export")), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := tesd(t, env, "diff", file); !strings.HasPrefix(got, "the same; ") {
		t.Errorf("the export differs from the registry:\n%s", got)
	}
	checkLongListing(t, env)
	if code := dev.stop(); code != cli.ExitDone {
		t.Errorf("the exit code is %d", code)
	}
	if got := dev.log.String(); got != "" {
		t.Errorf("dev logged:\n%s", got)
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("dev left %v behind (%v)", left, err)
	}
}

// checkLongListing lists more versions than "tesd versions -A" prints at a time. The parts must form one table, or one
// JSON value.
func checkLongListing(t *testing.T, env []string) {
	t.Helper()
	for _, limit := range []int{100, 101} {
		args := []string{"versions", "-A", "--limit", strconv.Itoa(limit)}
		var resp client.ReleasesResponse
		if err := json.Unmarshal([]byte(tesd(t, env, append(args, "-o", "json")...)), &resp); err != nil || len(resp.Releases) != limit {
			t.Errorf("the JSON has %d versions, want %d: %v", len(resp.Releases), limit, err)
		}
		if lines := strings.Count(tesd(t, env, args...), "\n"); lines != limit+1 {
			t.Errorf("the table has %d lines, want a header and %d versions", lines, limit)
		}
	}
}

// TestDevStopsIfOneNodeFails checks that dev exits with the error of the node that cannot start. A file is where n3
// needs its directory.
func TestDevStopsIfOneNodeFails(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "n3"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	port := strconv.Itoa(1100 + os.Getpid()%800) // below the ports that the system and package loopback assign
	dev := start(t, nil, "dev", "--port-base", port, "--data-dir", dir)
	if code := <-dev.code; code != cli.ExitFailed || !strings.HasPrefix(dev.log.String(), "tesd: node n3: creating the data directory: ") {
		t.Errorf("the exit code is %d and the message %q", code, dev.log)
	}
}

// TestDevNeedsTheSamePorts: a data directory has the addresses of the nodes, so it works only with
// the same ports.
func TestDevNeedsTheSamePorts(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "port-base"), []byte("8001"), 0o600); err != nil {
		t.Fatal(err)
	}
	dev := start(t, nil, "dev", "--port-base", "18001", "--data-dir", dir)
	if code := <-dev.code; code != cli.ExitFailed || !strings.Contains(dev.log.String(), "--port-base 8001; use the same value") {
		t.Errorf("the exit code is %d and the message %q", code, dev.log)
	}
	dev = start(t, nil, "dev", "--port-base", "0", "--data-dir", dir)
	if code := <-dev.code; code != cli.ExitUsage {
		t.Errorf("with any free ports, the exit code is %d and the message %q", code, dev.log)
	}
}

// TestDevNamesOtherPorts: the message for a port in use says how to choose others.
func TestDevNamesOtherPorts(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	dev := start(t, nil, "dev", "--port-base", port)
	if code := <-dev.code; code != cli.ExitFailed || !strings.Contains(dev.log.String(), "; choose other ports with --port-base\n") {
		t.Errorf("the exit code is %d and the message %q", code, dev.log)
	}
}

// TestDevStaysOnLoopback checks that dev ignores the variables of an exposed "tesd serve". It asks for no token, so it
// must listen only on 127.0.0.1.
func TestDevStaysOnLoopback(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has the address 127.0.0.2")
	}
	t.Parallel()
	dev := start(t, []string{"TESD_HTTP=0.0.0.0:8001", "TESD_INSECURE=true"}, "dev", "--port-base", "0")
	port := dev.out.await(t, `ready:\n  http://127\.0\.0\.1:(\d+) `)[1]
	if conn, err := net.Dial("tcp", "127.0.0.2:"+port); err == nil {
		conn.Close()
		t.Error("dev also listens on 127.0.0.2")
	}
}
