package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
)

// A runbook runs the commands of docs/operations.md. It substitutes the paths and addresses of a
// test cluster, and stands in for systemd.
type runbook struct {
	t   *testing.T
	c   *e2e.Cluster
	dir string // the working directory, and /etc/tesd
}

// run runs the i-th shell block below a heading on the machine of a node.
func (r runbook) run(heading string, i int, on *e2e.Node) {
	r.t.Helper()
	page, err := os.ReadFile("../../../docs/operations.md")
	_, section, ok := strings.Cut(string(page), "# "+heading+"\n")
	if !ok {
		r.t.Fatalf("no section %q: %v", heading, err)
	}
	block := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1)[i][1]
	pairs := []string{"/var/lib/tesd", on.DataDir, "/etc/tesd", r.dir, "record app", "record " + hot, "-R tesd:", "-R $(id -u)", "--data-dir data", "--data-dir " + r.dir + "/data"}
	var endpoints []string
	for _, n := range r.c.Nodes {
		k := n.ID[1:]
		pairs = append(pairs, "10.0.0."+k+":9001", n.Raft, "https://10.0.0."+k+":8001", n.URL, "127.0.0.1:900"+k, n.Raft, "127.0.0.1:800"+k, n.HTTP)
		endpoints = append(endpoints, n.URL)
	}
	for line := range strings.Lines(strings.NewReplacer(pairs...).Replace(block)) {
		switch words := strings.Fields(strings.TrimSuffix(line, "&\n")); words[0] + " " + words[1] {
		case "systemctl stop":
			err = r.c.Stop(on)
		case "systemctl start":
			var env []byte
			env, err = os.ReadFile(filepath.Join(r.dir, "env"))
			on.Env = strings.Fields(string(env))
			r.c.Start(on)
		case "tesd serve":
			named := slices.IndexFunc(r.c.Nodes, func(n *e2e.Node) bool { return slices.Contains(words, n.ID) })
			r.c.StartWith(r.c.Nodes[max(named, 0)], words[1:]...)
		default:
			cmd := exec.Command("sh", "-c", line)
			cmd.Dir, cmd.Stderr = r.dir, r.t.Output()
			cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "TESD_ENDPOINTS="+strings.Join(endpoints, ","))
			err = cmd.Run()
		}
		if err != nil {
			r.t.Fatalf("%s: %s%v", heading, line, err)
		}
	}
}

// bump waits for the running nodes and expects the next version to be 1.0.patch.
func (r runbook) bump(patch int) {
	r.t.Helper()
	r.c.Ready()
	if got, want := run(r.t, r.c, "bump", "patch", hot, "-o", "version"), fmt.Sprintf("1.0.%d\n", patch); got != want {
		r.t.Fatalf("got version %q, want %q", got, want)
	}
}

func TestRunbookSingleNode(t *testing.T) {
	t.Parallel()
	c := e2e.NewOn(t, nil, binary)
	r, n1 := runbook{t, c, c.Dir()}, c.Add("n1")
	addresses := []string{"TESD_HTTP=" + n1.HTTP, "TESD_RAFT=" + n1.Raft}
	n1.Env = addresses
	r.run("Run a single node", 0, n1)
	c.Ready()
	seed(t, c)
	r.bump(1)

	c.Kill(n1)
	n1.Env = nil // the directory remembers them
	r.run("Run a single node", 1, n1)
	r.bump(2)

	n2, n3 := c.Add("n2"), c.Add("n3")
	r.run("Run a single node", 2, n1)
	waitForVoter(t, c, n2)
	waitForVoter(t, c, n3)
	r.bump(3)

	// Even --init starts no second cluster while the first one is running.
	c.Kill(n1)
	if err := os.RemoveAll(filepath.Join(r.dir, "data")); err != nil {
		t.Fatal(err)
	}
	n1.Env = addresses
	r.run("Run a single node", 0, n1)
	join(t, c, n1)
	r.bump(4)
}

func TestRunbookRecovery(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	r, n1, n2, n3 := runbook{t, c, c.Dir()}, c.Nodes[0], c.Nodes[1], c.Nodes[2]
	r.bump(1)
	run(t, c, "cert", "ca", "--dir", r.dir)
	for _, alert := range []string{"TesdNodeNotReady", "TesdSlowWrites", "TesdOldReservation", "TesdCertificateExpires"} {
		r.run(alert, 0, n1)
	}
	r.run("Replace a lost disk", 0, n2)
	r.bump(2)

	r.run("Back up and restore", 0, n1)
	r.bump(3) // not in the backup
	c.Kill(n1, n3)
	r.run("When the majority is gone", 0, n2)
	r.run("When the majority is gone", 1, n2)
	for _, n := range c.Nodes {
		n.DataDir += "-volume"
		if err := os.MkdirAll(filepath.Join(n.DataDir, "lost+found"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	r.run("Back up and restore", 1, n1)
	for _, n := range c.Nodes {
		c.Start(n)
	}
	c.Ready()
	if _, code := c.Run("bump", "patch", hot); code != 4 {
		t.Errorf("a bump of the frozen registry exited with %d, want 4", code)
	}
	r.run("Back up and restore", 2, n1)
	r.bump(4)
}
