// Package server implements the commands that run nodes: "tesd serve" and "tesd dev".
//
//	serve.go, dev*.go      the two commands, and the example data of dev
//	settings*.go           the table of settings, the sources of their values, and addresses
//	datadir.go             whether a node may start with its data directory
//	node.go                starting and stopping a node with its HTTP server
//	tls.go                 the certificates of both ports
//	admin_token.go         whether a cluster requires tokens, and its admin token
//	log*.go                writing the log, and changing its level
//	systemd.go             readiness and watchdog notifications
//	garbage_collector.go   GOGC and GOMEMLIMIT
//	idle_connections.go    the limit on keep-alive connections
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/armon/go-metrics"
	raftsink "github.com/armon/go-metrics/prometheus"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/nodesettings"
	"github.com/tesd/tesd/fsm"
)

// Serve returns the command that runs one node.
func Serve(a *cli.App) *cobra.Command {
	var show, newAdminToken bool
	c := &cobra.Command{
		Use:   "serve [flags]",
		Short: "Run one node of a cluster",
		Long: `Runs a node until it receives SIGINT or SIGTERM. A second signal exits
immediately.

An empty data directory needs one of these flags:
  --init   create a single-node cluster, which can grow later; omit it afterward
  --peers  bootstrap a cluster once all the listed nodes are running
  --join   wait to be added to an existing cluster with "tesd node add"
The data directory remembers the node's id, addresses and certificate paths, so
you can omit them on later starts.

Each flag that lists an environment variable can also be a key in the --config
file. Flags override the environment, which overrides the file. Empty values are
ignored.

The signing key is read from the variable named by --signing-key-env and must be
the same on every node. Without one, the cluster generates a key and stores it
in the data directories.

Non-loopback addresses require TLS or --insecure; "tesd cert" creates the files
for --tls-dir.

A new cluster requires tokens. One of its nodes writes the admin token to the
file admin-token in its data directory, and logs that it did so. Without TLS,
--open or --insecure creates a cluster that requires none. An existing cluster
keeps its access. If nobody has an admin token, start a node with
--new-admin-token.

SIGUSR1 sets the log level to debug, and SIGUSR2 resets it to --log-level.
SIGHUP is ignored.`,
		Example: `  tesd serve --data-dir data --init
  tesd serve --node-id n1 --data-dir /var/lib/tesd \
    --http 127.0.0.1:8001 --raft 127.0.0.1:9001 \
    --peers n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003 \
    --registry-file registry.json
  tesd serve --config /etc/tesd.json --print-config`,
	}
	addFlags(c.Flags())
	c.Flags().BoolVar(&show, "print-config", false, "print each setting with its value and origin, and exit")
	c.Flags().BoolVar(&newAdminToken, "new-admin-token", false,
		"if nobody has an admin token: write a new one to admin-token in the data directory")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		o := options{newAdminToken: newAdminToken}
		all := o.settings()
		fileErr := resolve(a, all, c.Flags())
		o.misspelled = all.misspelledVariables(a.Environ)
		if show {
			var rows [][]string
			for _, s := range all {
				if s.name != configName || s.text != "" {
					rows = append(rows, []string{s.name, cmp.Or(s.text, "-"), s.origin})
				}
			}
			table := func(p *cli.Page) { p.Table([]string{"SETTING", "VALUE", "ORIGIN"}, rows) }
			if err := a.Print(cli.FormatTable, nil, table); err != nil {
				return err
			}
		}
		err := errors.Join(fileErr, o.parse(ctx, all, a.Getenv))
		if show || err != nil { // there will be no log
			for _, warning := range o.misspelled {
				fmt.Fprintf(a.Stderr, "tesd: warning: %s\n", warning)
			}
		}
		if err != nil {
			errs := strings.Split(err.Error(), "\n")
			if len(errs) == 1 {
				return cli.Usagef("%s", errs[0])
			}
			return cli.Usagef("the configuration has %d errors:\n  %s", len(errs), strings.Join(errs, "\n  "))
		}
		if show {
			return nil
		}
		return withAdvice(serve(ctx, a, o, o.remembered(all)))
	})
}

// serve runs a node until ctx ends.
func serve(ctx context.Context, a *cli.App, o options, remembered map[string]string) error {
	surviveHangups()
	return withLog(a.Stderr, o.logJSON, o.logLevel, func(log hclog.Logger) error {
		background, stopBackground := context.WithCancel(ctx)
		defer stopBackground()
		go tuneCollector(background, o.memory, a.Getenv, log)
		defer watchLogLevel(log, o.logLevel)()
		if err := o.checkLog(log); err != nil {
			return err
		}
		warnings(log, o)
		if o.registryFile != "" { // it is read only if the cluster has no registry yet, and may disappear later
			o.cluster.Seed = func() (fsm.Migrate, error) { return a.ReadRegistry(o.registryFile, "registry file", "") }
		}
		if o.requiresTokens() {
			o.cluster.Admin = func() (fsm.Grant, error) { return newAdmin(o.dataDir, "admin", log) }
		}
		o.cluster.Rescue = func(view fsm.View) { rescue(o.dataDir, view, log) }
		m, err := openMember(o, log)
		if err != nil {
			return err
		}
		if err := addRaftMetrics(m.api.Metrics()); err != nil {
			return errors.Join(err, m.run(endedContext())) // closes what openMember opened
		}
		if err := nodesettings.Save(o.dataDir, remembered); err != nil {
			log.Warn("cannot save the settings for the next start", "error", err)
		}
		m.notifyAt = a.Getenv("NOTIFY_SOCKET")
		log.Info("serving", "node", o.cluster.NodeID, "http", m.listener.Addr().String(), "raft", o.cluster.RaftAddress, "dataDir", o.dataDir)
		go o.warnIfOpen(background, m)
		if !o.newAdminToken { // whose file is written before the cluster knows the token
			go m.removeUnknownAdmin(background, o.dataDir)
		}
		return m.run(ctx)
	})
}

// surviveHangups keeps the process running when its terminal closes, or the reader of its log goes away. Writes to a closed
// log then fail instead, and the lines are lost.
func surviveHangups() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE)
}

// warnings logs the suspicious and the insecure parts of a configuration.
func warnings(log hclog.Logger, o options) {
	for _, warning := range o.misspelled {
		log.Warn(warning)
	}
	if warning := o.warning(); warning != "" {
		for line := range strings.SplitSeq(warning, "\n") {
			log.Warn(line, "http", o.http, "raft", o.cluster.RaftListen)
		}
	}
	const recommended = 32 // bytes; a shorter key has no public key
	keys := [][]byte{o.cluster.SigningKey, o.cluster.NextSigningKey}
	if len(keys[0])+len(keys[1]) == 0 {
		log.Warn("no signing key is configured: the cluster generates one and stores it in every data directory")
	}
	for _, key := range keys {
		if n := len(key); n >= recommended {
			log.Info("using the configured signing key", "keyId", client.KeyID(key))
		} else if n > 0 {
			log.Warn("the signing key is short, so there are no public signatures", "bytes", n, "recommended", recommended, "keyId", client.KeyID(key))
		}
	}
}

// addRaftMetrics registers raft's metrics. They are process-wide, so "tesd dev" cannot use them.
func addRaftMetrics(to prometheus.Registerer) error {
	sink, err := raftsink.NewPrometheusSinkFrom(raftsink.PrometheusOpts{Registerer: to})
	if err != nil {
		return fmt.Errorf("registering raft metrics: %w", err)
	}
	cfg := &metrics.Config{
		TimerGranularity: time.Second,
		FilterDefault:    true,
		// These are redundant, and measuring them per log entry costs 2.5% of a busy node's CPU time.
		BlockedPrefixes: []string{"raft.boltdb", "raft.fsm.apply", "raft.fsm.enqueue", "raft.net", "raft.rpc", "raft.thread"},
	}
	if _, err := metrics.NewGlobal(cfg, sink); err != nil {
		return fmt.Errorf("collecting raft metrics: %w", err)
	}
	return nil
}
