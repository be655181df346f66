// Command tesd is a replicated version registry and its command-line client. The commands that run
// nodes are in internal/server, and the others in internal/commands. All build on internal/cli.
package main

import (
	_ "embed"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/access"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/backup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/bump"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/diff"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/entity"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/history"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/ledger"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/nodes"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/registry"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/releasetool"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/reservation"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/verify"
	"github.com/tesd/tesd/cmd/tesd/internal/server"
	"github.com/tesd/tesd/cmd/tesd/internal/timerslack"
)

// timerSlack is how late the kernel may wake a thread of a node, so that it can wake several at
// once. See docs/decisions/0021-timer-slack.md for what that saves.
const timerSlack = time.Millisecond

func main() { runProcess(5 * time.Second) }

// runProcess runs the command line of the process, and exits. For slowTask, see [cli.App].
func runProcess(slowTask time.Duration) {
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		timerslack.Choose(timerSlack)
	}
	a := &cli.App{Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, SlowTask: slowTask}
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
		nodes.Status(a),
		nodes.Node(a),
		nodes.Key(a),
		nodes.Cert(a),
		backup.Backup(a),
		graceful(backup.Restore(a)),
	)
	group("Bump and read versions:",
		bump.Bump(a),
		entity.Get(a),
		entity.List(a),
		bump.Batch(a),
		releasetool.Revert(a),
		releasetool.Record(a),
	)
	group("Follow the history:",
		history.Watch(a),
		verify.Verify(a),
		history.History(a),
		ledger.Versions(a),
		history.Show(a),
		ledger.Dependents(a),
		diff.Diff(a),
	)
	group("Release:",
		releasetool.Init(a),
		releasetool.Changeset(a),
		releasetool.Plan(a),
		releasetool.Publish(a),
		graceful(reservation.Release(a)),
		reservation.Reserve(a),
		reservation.Commit(a),
		reservation.Abandon(a),
		reservation.Reservations(a),
	)
	group("Manage registries:",
		registry.Apply(a),
		entity.Create(a),
		entity.Put(a),
		entity.Label(a),
		entity.Rename(a),
		entity.Delete(a),
		registry.Migrate(a),
		registry.Export(a),
		registry.Validate(a),
		releasetool.Scan(a),
		releasetool.Stamp(a),
		registry.Registries(a),
		registry.Registry(a),
	)
	group("Manage access:",
		access.Login(a),
		access.Logout(a),
		access.Token(a),
		access.Trust(a),
		access.Audit(a),
	)
	root.AddCommand(cli.Version(a), cli.Completion(a))
	return root
}
