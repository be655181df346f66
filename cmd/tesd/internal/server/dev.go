package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"golang.org/x/sync/errgroup"
)

// devNodes is how many nodes dev runs.
const devNodes = 3

// devFlags are the flags of dev.
type devFlags struct {
	portBase uint16
	dataDir  string
	example  []byte // the initial registry
}

// Dev returns the command that runs three nodes in one process, seeded with the example registry.
func Dev(a *cli.App, example []byte) *cobra.Command {
	f := devFlags{example: example}
	c := &cobra.Command{
		Use:   "dev [flags]",
		Short: "Run three nodes in one process, to try tesd",
		Long: `Runs a three-node cluster until you press Ctrl-C. The default registry contains
example entities, and the other registries contain releases from example
repositories. The cluster is reachable only from this machine. Its data is
temporary unless you pass --data-dir.

The nodes share one process. To see what happens when one of them dies, run "go
tool goreman start" in a clone of tesd, and follow
docs/registry/cluster-tour.md. If the environment variable VERSION_SIGNING_KEY
is set, it is used as the signing key.`,
		Example: `  tesd dev
  tesd dev --port-base 18001 --data-dir ./data`,
	}
	c.Flags().Uint16Var(&f.portBase, "port-base", 8001,
		"first of the three HTTP `port`s; the raft ports are 1000 higher; 0 uses any free ports")
	c.Flags().StringVar(&f.dataDir, "data-dir", "", "`dir` to keep the data in")
	level := &textFlag{value: "error", kind: "trace|debug|info|warn|error"}
	c.Flags().Var(level, "log-level", "lowest level to log")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		logLevel, err := logLevel(level.value)
		if err != nil {
			return cli.Usagef("--log-level %q: %v", level.value, err)
		}
		if err := cli.CheckValue(f.dataDir); err != nil {
			return cli.Usagef("--data-dir %q: %v", f.dataDir, err)
		}
		if f.portBase == 0 && f.dataDir != "" {
			return cli.Usagef("--port-base 0 cannot be combined with --data-dir: the addresses would change on every start")
		}
		nodes, err := f.nodes([]byte(a.Getenv(cli.DefaultKeyEnv)), []byte(a.Getenv(cli.DefaultKeyEnv+cli.NextKeyEnv)))
		if err != nil {
			return err
		}
		return withLog(a.Stderr, false, logLevel, func(log hclog.Logger) error { return f.run(ctx, a.Stdout, nodes, log) })
	})
}

// nodes returns the options of the nodes, without their data directories.
func (f devFlags) nodes(key, nextKey []byte) ([]options, error) {
	nodes := make([]options, devNodes)
	var peers []cluster.Peer
	for i := range nodes {
		o := &nodes[i]
		var err error
		if *o, err = defaultOptions(); err != nil {
			return nil, err
		}
		if err := f.choosePorts(o, i); err != nil {
			return nil, err
		}
		o.cluster.RaftListen = o.cluster.RaftAddress
		o.cluster.NodeID, o.cluster.SigningKey, o.cluster.NextSigningKey = fmt.Sprintf("n%d", i+1), key, nextKey
		peers = append(peers, cluster.Peer{ID: o.cluster.NodeID, Address: o.cluster.RaftAddress})
	}
	for i := range nodes {
		nodes[i].cluster.Peers = peers
	}
	return nodes, nil
}

// choosePorts sets the HTTP address and the raft address of node i.
func (f devFlags) choosePorts(o *options, i int) error {
	const distance = 1000 // from a node's HTTP port to its raft port
	if f.portBase > 65535-distance-devNodes+1 {
		return cli.Usagef("--port-base %d leaves no room for the raft ports, which are 1000 higher", f.portBase)
	}
	if f.portBase != 0 {
		port := int(f.portBase) + i
		o.http = fmt.Sprintf("127.0.0.1:%d", port)
		o.cluster.RaftAddress = fmt.Sprintf("127.0.0.1:%d", port+distance)
		return nil
	}
	const anyPort = "127.0.0.1:0"
	listener, err := net.Listen("tcp", anyPort)
	if err != nil {
		return fmt.Errorf("looking for a free port: %w", err)
	}
	o.http = anyPort
	o.cluster.RaftAddress = listener.Addr().String()
	o.cluster.Network = heldPort{listener}
	return nil
}

// A heldPort is the network of a node whose raft port the system has chosen. The peers must know that port before the node
// starts. The node takes over the open listener, so no other program can take the port.
type heldPort struct{ listener net.Listener }

func (p heldPort) Listen(string) (net.Listener, error) { return p.listener, nil }

func (heldPort) Dial(ctx context.Context, address string) (net.Conn, error) {
	var dialer net.Dialer
	return dialer.DialContext(ctx, "tcp", address)
}

// run runs the nodes until ctx ends.
func (f devFlags) run(ctx context.Context, stdout io.Writer, nodes []options, log hclog.Logger) (err error) {
	dir := f.dataDir
	if dir == "" {
		if dir, err = os.MkdirTemp("", "tesd-dev-"); err != nil {
			return fmt.Errorf("creating the data directory: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	} else if err := f.checkPorts(); err != nil {
		return err
	}
	example := func() (fsm.Migrate, error) { return cli.DecodeRegistry(f.example, "file:example-registry.json") }
	group, ctx := errgroup.WithContext(ctx)
	// Nodes that stop at the same time log errors about each other. Real errors are returned.
	defer context.AfterFunc(ctx, func() { log.SetLevel(hclog.Off) })()
	var members []*member
	for _, o := range nodes {
		o.dataDir, o.cluster.Seed = filepath.Join(dir, o.cluster.NodeID), example
		m, err := openMember(o, log.Named(o.cluster.NodeID))
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "listen" { // the port is in use, or reserved
			err = fmt.Errorf("%w; choose other ports with --port-base", err)
		}
		if err != nil {
			group.Go(func() error { return fmt.Errorf("node %s: %w", o.cluster.NodeID, err) }) // stops the other nodes
			break
		}
		members = append(members, m)
		group.Go(func() error {
			if err := m.run(ctx); err != nil {
				return fmt.Errorf("node %s: %w", o.cluster.NodeID, err)
			}
			return nil
		})
	}
	group.Go(func() error {
		if len(members) < len(nodes) || !allReady(ctx, members) {
			return nil // the nodes are stopping
		}
		if err := addExamples(ctx, members[0].node); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("adding the example repositories: %w", err)
		}
		if _, err := fmt.Fprint(stdout, devText(members, f.dataDir)); err != nil {
			return fmt.Errorf("writing the output: %w", err)
		}
		return nil
	})
	return group.Wait()
}

// checkPorts binds --data-dir to its ports, because the raft configuration contains the addresses.
func (f devFlags) checkPorts() error {
	file, own := filepath.Join(f.dataDir, "port-base"), strconv.Itoa(int(f.portBase))
	was, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		was = []byte(own)
		if err = os.MkdirAll(f.dataDir, 0o700); err == nil {
			err = cli.ReplaceDataFile(file, was)
		}
	}
	switch {
	case err != nil:
		return fmt.Errorf("checking which ports the data directory is used with: %w", err)
	case string(was) != own:
		return fmt.Errorf("the data in %s was created with --port-base %s; use the same value", f.dataDir, was)
	}
	return nil
}

// allReady waits until all members are ready. It returns false if ctx ends first.
func allReady(ctx context.Context, members []*member) bool {
	notReady := func(c cluster.Check) bool { return !c.OK }
	for _, m := range members {
		for slices.ContainsFunc(m.node.Ready(), notReady) {
			select {
			case <-time.After(20 * time.Millisecond):
			case <-ctx.Done():
				return false
			}
		}
	}
	return true
}

// devText returns the message for a user who just started the cluster.
func devText(members []*member, dataDir string) string {
	var urls []string
	for _, m := range members {
		urls = append(urls, "http://"+m.listener.Addr().String())
	}
	export := ""
	if all := strings.Join(urls, ","); all != cli.DefaultEndpoints {
		export = "  export TESD_ENDPOINTS=" + all + "\n"
	}
	kept := "Stop it with Ctrl-C; its data will be discarded."
	if dataDir != "" {
		kept = "Stop it with Ctrl-C; its data stays in " + dataDir + "."
	}
	return fmt.Sprintf(`A cluster of three nodes is ready:
  %[1]s

Open any of them in a browser. They are loaded with example data.

Try these in another terminal:
%[2]s  tesd bump minor @harbor/ui --dry-run
  tesd bump minor @harbor/ui
  tesd history
  tesd versions -A --limit 10
  tesd dependents @seaway/components
  curl -s %[3]s/version/bump -H 'Content-Type: application/json' \
    -d '{"scope":"patch","entityId":"@harbor/ui","dryRun":true}'
  curl -s %[3]s/version/bump -H 'Content-Type: application/json' \
    -d '{"scope":"patch","entityId":"@harbor/ui"}'

%[4]s
`, strings.Join(urls, "  "), export, urls[0], kept)
}
