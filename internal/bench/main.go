// Command bench measures clusters of three tesd processes on this machine and compares them with
// others. It is a module of its own, so that nobody who uses tesd gets the dependencies of etcd. GOGC=400 gives all
// systems the setting that tesd chooses for a small state.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

const usage = `Usage: scripts/bench [load|distance|releases|watch|sizing] [options]

Measures a cluster of three tesd processes on this machine and prints a table.

  load     bumps and reads by clients that each wait for a response before they
           send the next request. Compares tesd with etcd (gateway and gRPC),
           with the raft library alone, and with itself using TLS and tokens.
           This is the default, and --short is a quick run. --against COMMIT
           compares two builds, and fails if a load keeps less than 0.95 of
           the rate that it has at COMMIT
  distance bumps and reads by 1 and 64 clients, with the delays of three zones
           and of three regions between the nodes. Compares tesd with etcd, or
           with another build if you pass --against COMMIT
  releases reservations compared with bumps, also while 9,900 others are open
  watch    the time from a bump until all watchers have its event, and the cost
           of watchers that all resume at once. Compares tesd with etcd, or
           with another build if you pass --against COMMIT
  sizing   the memory, disk and restart time that one node needs for many
           releases or build numbers; --against COMMIT compares two builds

"scripts/bench load --help" lists the options. Data is kept in TMPDIR, or in /tmp,
while a benchmark runs; that directory must be on a disk.
`

func main() {
	// If SIGPIPE killed the process, "scripts/bench load | head" would leave servers behind. It must
	// not cancel the run either, because a relay raises it by writing to a node that has stopped.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "scripts/bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	commands := map[string]func(context.Context, *flag.FlagSet, []string, io.Writer) error{
		"load": runLoad, "distance": runDistance, "releases": runReleases, "watch": runWatch, "sizing": runSizing, raftCommand: serveRaft,
	}
	if len(args) == 0 || strings.HasPrefix(args[0], "-") && args[0] != "--help" && args[0] != "-h" {
		args = append([]string{"load"}, args...)
	}
	command := commands[args[0]]
	if command == nil {
		fmt.Fprint(os.Stderr, usage)
		if args[0] != "--help" && args[0] != "-h" {
			os.Exit(2)
		}
		return nil
	}
	return command(ctx, flag.NewFlagSet(args[0], flag.ExitOnError), args[1:], out)
}
