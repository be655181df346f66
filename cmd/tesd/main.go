// Command tesd is a replicated version registry and its command-line client. The commands that run nodes are in
// internal/server, those that work on a checkout in internal/cli/releasetool, and all others in internal/cli.
package main

import (
	_ "embed"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/releasetool"
	"github.com/tesd/tesd/cmd/tesd/internal/server"
	"github.com/tesd/tesd/cmd/tesd/internal/timerslack"
)

// timerSlack is how late the kernel may wake a thread of a node. With the kernel's default of 50 µs,
// three busy nodes on two cores spent a quarter of the CPU time waking threads.
const timerSlack = time.Millisecond

func main() {
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		timerslack.Choose(timerSlack)
	}
	a := &cli.App{Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	os.Exit(a.Main(commands(a), os.Args[1:]))
}

// exampleRegistry is the registry that "tesd dev" starts with.
//
//go:embed example-registry.json
var exampleRegistry []byte

// commands returns the command "tesd" with its subcommands, grouped as in its help.
func commands(a *cli.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "tesd",
		Short: "The one place that hands out version numbers",
		Long: `tesd hands out version numbers. It keeps them in a registry on a three-node Raft
cluster, so no two jobs get the same one. A bump moves an entity and everything
linked to it in one signed transaction. "tesd publish" releases a repository
with these numbers.

To try it, run "tesd dev". The other commands connect to any node in
TESD_ENDPOINTS, or to that local cluster by default.`,
		Annotations: map[string]string{
			cli.Explained: "dev serve status bump get list watch verify init plan publish release",
			"exit codes": `  0 success, 1 failure, 2 usage error, 3 not found, 4 conflict, 5 unavailable,
  6 not allowed, 7 outcome unknown, 8 verification failed, 9 disk failure,
  10 the node has diverged`,
		},
		Example: `  tesd dev
  tesd bump minor component:booking-service
  tesd publish --upload --push`,
		Version: cli.ReadBuild().Version,
	}
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title})
		for _, c := range commands {
			c.GroupID = title
		}
		root.AddCommand(commands...)
	}
	graceful := func(c *cobra.Command) *cobra.Command {
		c.PersistentPreRun = func(*cobra.Command, []string) { a.Graceful() }
		return c
	}
	group("Run a cluster:",
		graceful(server.Dev(a, exampleRegistry)),
		graceful(server.Serve(a)),
		cli.Status(a),
		cli.Node(a),
		cli.Key(a),
		cli.Cert(a),
		cli.Backup(a),
		graceful(cli.Journal(a)),
		graceful(cli.Restore(a)),
	)
	group("Bump and read versions:",
		cli.Bump(a),
		cli.Get(a),
		cli.List(a),
		cli.Batch(a),
		releasetool.Revert(a),
		releasetool.Record(a),
	)
	group("Follow the history:",
		cli.Watch(a),
		cli.Verify(a),
		cli.History(a),
		cli.Versions(a),
		cli.Show(a),
		cli.Dependents(a),
		cli.Diff(a),
	)
	group("Release:",
		releasetool.Init(a),
		releasetool.Plan(a),
		releasetool.Publish(a),
		graceful(cli.Release(a)),
		cli.Reserve(a),
		cli.Commit(a),
		cli.Abandon(a),
		cli.Reservations(a),
	)
	group("Manage registries:",
		cli.Apply(a),
		cli.Create(a),
		cli.Put(a),
		cli.Label(a),
		cli.Rename(a),
		cli.Delete(a),
		cli.Migrate(a),
		cli.Export(a),
		cli.Validate(a),
		releasetool.Scan(a),
		releasetool.Stamp(a),
		cli.Registries(a),
		cli.Registry(a),
	)
	group("Manage access:",
		cli.Login(a),
		cli.Logout(a),
		cli.Token(a),
		cli.Trust(a),
		cli.Audit(a),
	)
	root.AddCommand(cli.Version(a), cli.Completion(a))
	return root
}
