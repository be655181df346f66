package e2e_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A runbook runs the commands of the manual. It substitutes the paths and addresses of a
// test cluster, and stands in for systemd.
type runbook struct {
	t   *testing.T
	c   *e2e.Cluster
	dir string // the working directory, and /etc/tesd
}

// block returns the shell block that contains command, in the section with the given heading.
// The test fails unless exactly one block does.
func (r runbook) block(heading, command string) string {
	r.t.Helper()
	for _, name := range []string{"cluster/install.md", "cluster/operations.md", "cluster/backups.md", "cluster/recovery.md", "cluster/undo.md"} {
		page, err := os.ReadFile("../../../docs/" + name)
		if err != nil {
			r.t.Fatal(err)
		}
		_, rest, ok := strings.Cut(string(page), "# "+heading+"\n")
		if !ok {
			continue
		}
		section, _, _ := strings.Cut(rest, "\n##")
		var blocks []string
		for _, match := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
			block := strings.ReplaceAll(match[1], "\\\n", "")
			if strings.Contains(block, command) {
				blocks = append(blocks, block)
			}
		}
		if len(blocks) != 1 {
			r.t.Fatalf("%s: section %q has %d blocks with %q, want 1", name, heading, len(blocks), command)
		}
		return blocks[0]
	}
	r.t.Fatalf("no section %q", heading)
	return ""
}

// shell runs a script as a client of the cluster.
func (r runbook) shell(script string, env ...string) {
	r.t.Helper()
	var endpoints []string
	for _, n := range r.c.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = r.dir
	cmd.Env = append(env, "HOME="+r.dir, "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "TESD_ENDPOINTS="+strings.Join(endpoints, ","))
	if out, err := cmd.CombinedOutput(); err != nil {
		r.t.Fatalf("%q\n%s\n%v\n%s", env, script, err, out)
	}
}

// local returns a block with the paths of a node and the addresses of the cluster.
func (r runbook) local(heading, command string, on *e2e.Node) string {
	r.t.Helper()
	pairs := []string{"/var/lib/tesd", on.DataDir, "/etc/tesd", r.dir, "-R tesd:", "-R $(id -u)", "--data-dir data", "--data-dir " + r.dir + "/data"}
	for _, n := range r.c.Nodes {
		k := n.ID[1:]
		pairs = append(pairs, "10.0.0."+k+":9001", n.Raft, "https://10.0.0."+k+":8001", n.URL, "127.0.0.1:900"+k, n.Raft, "127.0.0.1:800"+k, n.HTTP)
	}
	return strings.NewReplacer(pairs...).Replace(r.block(heading, command))
}

// run runs the whole block that contains command, on the machine of a node.
func (r runbook) run(heading, command string, on *e2e.Node) {
	r.t.Helper()
	for line := range strings.Lines(r.local(heading, command, on)) {
		var err error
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
			r.shell(line)
		}
		if err != nil {
			r.t.Fatalf("%s: %s%v", heading, line, err)
		}
	}
}

// bumpTo waits for the running nodes, bumps a patch, and expects the given version.
func (r runbook) bumpTo(version string) {
	r.t.Helper()
	r.c.Ready()
	if got, want := run(r.t, r.c, "bump", "patch", hot, "-o", "version"), version+"\n"; got != want {
		r.t.Fatalf("got version %q, want %q", got, want)
	}
}

// TestRunbookSingleNode checks that the manual's commands start a single node, restart it, and grow
// it to three, without losing a bump.
func TestRunbookSingleNode(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := e2e.NewOn(t, nil, binary)
	r, n1 := runbook{t, c, c.Dir()}, c.Add("n1")
	addresses := []string{"TESD_HTTP=" + n1.HTTP, "TESD_RAFT=" + n1.Raft, "TESD_OPEN=true"} // the helpers send no token
	n1.Env = addresses
	r.run("One node", "tesd serve --data-dir data --init", n1)
	c.Ready()
	createHotEntity(t, c)
	r.bumpTo("1.0.1")

	// Restart the node.
	c.Kill(n1)
	n1.Env = nil // the directory remembers them
	r.run("One node", "tesd serve --data-dir data\n", n1)
	r.bumpTo("1.0.2")

	for _, id := range []string{"n2", "n3"} { // the first row of "Change members"
		n := c.Add(id)
		c.StartWith(n, "serve", "--data-dir", n.DataDir, "--node-id", id, "--http", n.HTTP, "--raft", n.Raft, "--join")
		run(t, c, "node", "add", id+"="+n.Raft)
		waitForVoter(t, c, n)
	}
	r.bumpTo("1.0.3")

	// Even --init starts no second cluster while the first one is running.
	c.Kill(n1)
	if err := os.RemoveAll(filepath.Join(r.dir, "data")); err != nil {
		t.Fatal(err)
	}
	n1.Env = addresses
	r.run("One node", "tesd serve --data-dir data --init", n1)
	joinAsStatusAdvises(t, c, n1)
	r.bumpTo("1.0.4")
}

// TestRunbookThreeNodes checks that the manual's commands for three nodes on one machine form a cluster that can bump a
// version.
func TestRunbookThreeNodes(t *testing.T) {
	t.Parallel()
	c := e2e.NewOn(t, nil, binary)
	r := runbook{t, c, c.Dir()}

	// Replace the manual's addresses and folders with those of the test.
	var pairs []string
	for _, k := range []string{"1", "2", "3"} {
		n := c.Add("n" + k)
		pairs = append(pairs, "127.0.0.1:800"+k, n.HTTP, "127.0.0.1:900"+k, n.Raft, "data/n"+k, r.dir+"/data/n"+k)
	}

	// Start the nodes with the command in the manual's loop, and then run what follows the loop.
	block := r.block("Three nodes on one machine", "tesd serve")
	serve := regexp.MustCompile(`tesd (serve .*) 2>>`).FindStringSubmatch(block)[1]
	for _, n := range c.Nodes {
		command := strings.ReplaceAll(serve, "$n", n.ID[1:])
		c.StartWith(n, strings.Fields(strings.NewReplacer(pairs...).Replace(command))...)
	}
	c.Ready()
	_, afterLoop, _ := strings.Cut(block, "\ndone\n")
	r.shell(afterLoop + `tesd create app 1.0.0
		test "$(tesd bump patch app -o version)" = 1.0.1
		! TESD_TOKEN= tesd get app`)
}

// TestRunbookRecovery checks that the manual's commands for alerts, a lost disk and a lost majority
// work.
func TestRunbookRecovery(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	r, n1, n2, n3 := runbook{t, c, c.Dir()}, c.Nodes[0], c.Nodes[1], c.Nodes[2]
	r.bumpTo("1.0.1")
	run(t, c, "cert", "ca", "--dir", r.dir)

	// The commands for these alerts succeed on a healthy cluster.
	r.run("TesdNodeNotReady", "tesd status", n1)
	r.run("TesdSlowWrites", "tesd node transfer", n1)
	r.run("TesdOldReservation", "tesd reservations", n1)
	r.run("TesdOldBackup", "tesd backup", n1)
	r.run("TesdCertificateExpires", "tesd cert node", n1)

	// n2 joins again with an empty disk, and the versions continue.
	r.run("Replace a lost disk", "tesd node add", n2)
	r.bumpTo("1.0.2")

	// The only surviving node can be backed up, both while it runs and after it has stopped.
	c.Kill(n1, n3)
	r.run("When the majority is gone", "tesd backup rescue.backup --stale", n2)
	r.run("When the majority is gone", "tesd backup rescue.backup --data-dir", n2)
	r.shell("tesd backup --check rescue.backup")
}

// TestRunbookGrowWithTLS checks that the manual's commands turn a single node into three with TLS, which keep its
// versions and require a token.
func TestRunbookGrowWithTLS(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	const heading = "From one node to three with TLS"
	c := e2e.NewOn(t, nil, binary)
	r, single := runbook{t, c, c.Dir()}, c.Add("single") // n1 at its first addresses
	single.Env = []string{"TESD_HTTP=" + single.HTTP, "TESD_RAFT=" + single.Raft}

	// Start one node with app at 1.0.1, and create the certificates.
	r.run("One node", "tesd serve --data-dir data --init", single)
	c.Ready()
	r.shell(r.block("One node", "tesd bump"))
	r.shell(strings.ReplaceAll(r.block(heading, "tesd cert ca"), "10.0.0.$n", "127.0.0.1"))
	c.Kill(single)
	r.shell("mv data n1; ln -s n1 data") // the manual reads data/admin-token

	// Start three nodes with TLS, at the test's addresses in place of the manual's.
	add := r.block(heading, "tesd node add")
	for _, k := range []string{"1", "2", "3"} {
		n := c.Add("n" + k)
		local := strings.NewReplacer("10.0.0."+k+":8001", n.HTTP, "10.0.0."+k+":9001", n.Raft, " data ", " "+n.DataDir+" ", " certs", " "+r.dir+"/certs")
		c.StartWith(n, strings.Fields(local.Replace(strings.ReplaceAll(r.block(heading, "tesd serve"), "$n", k)))[1:]...)
		c.Wait(n.ID+" does not listen", 30*time.Second, func() bool {
			conn, err := net.Dial("tcp", n.HTTP)
			return err == nil && conn.Close() == nil
		})
		add = local.Replace(add)
	}

	// Add the members, and bump through the last one.
	r.shell(add + `test "$(tesd bump patch app -o version --endpoints "${TESD_ENDPOINTS##*,}")" = 1.0.2
		! TESD_TOKEN= tesd get app`)
}
