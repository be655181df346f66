// Command tesd is a replicated version registry and its command-line client. The commands that run nodes are in
// internal/server, and all others in internal/cli.
package main

import (
	_ "embed"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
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
		Short: "A replicated version registry",
		Long: `tesd allocates version numbers from a replicated registry. A bump moves an
entity and everything linked to it in one signed transaction.

To try it, run "tesd dev". To run a cluster, start "tesd serve" on three
machines. The other commands call any node in --endpoints.`,
		Annotations: map[string]string{"exit codes": `  0 success, 1 failure, 2 usage error, 3 not found, 4 conflict, 5 unavailable,
  6 not allowed, 7 outcome unknown, 8 verification failed, 9 disk failure,
  10 the node has diverged`},
		Example: `  tesd dev
  tesd bump patch component:booking-service --dry-run
  tesd history --last 10`,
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
	group("Everyday commands:",
		cli.Bump(a),
		graceful(cli.Release(a)),
		cli.Get(a),
		cli.List(a),
		cli.Versions(a),
		cli.Revert(a),
	)
	group("Working in a checkout:", cli.CheckoutCommands(a)...)
	group("History:",
		cli.History(a),
		cli.Show(a),
		cli.Dependents(a),
		cli.Diff(a),
		cli.Watch(a),
		cli.Verify(a),
	)
	group("Releasing step by step:",
		cli.Reserve(a),
		cli.Commit(a),
		cli.Abandon(a),
		cli.Reservations(a),
	)
	group("Managing a registry:",
		cli.Apply(a),
		cli.Batch(a),
		cli.Put(a),
		cli.Delete(a),
		cli.Migrate(a),
		cli.Export(a),
		cli.Validate(a),
		cli.Registries(a),
		cli.Registry(a),
	)
	group("Access:",
		cli.Login(a),
		cli.Logout(a),
		cli.Token(a),
		cli.Trust(a),
		cli.Audit(a),
	)
	group("Running a cluster:",
		graceful(server.Serve(a)),
		graceful(server.Dev(a, exampleRegistry)),
		cli.Status(a),
		cli.Node(a),
		cli.Key(a),
		cli.Backup(a),
		graceful(cli.Restore(a)),
		cli.Cert(a),
	)
	root.AddCommand(cli.Version(a), cli.Completion(a))
	return root
}
