package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/auth/oidc"
	"golang.org/x/sync/errgroup"
)

const (
	// drainTime is how long a stopping node reports that it is not ready before closing its listener, so
	// that load balancers and clients can move on without connection errors.
	drainTime = 300 * time.Millisecond

	// httpGrace is how long a stopping node waits for the requests in flight after that.
	httpGrace = 5 * time.Second
)

// member is one node with its HTTP server.
type member struct {
	node     *cluster.Node
	api      *httpapi.Server
	listener net.Listener
	security *security
	log      hclog.Logger
	stopping *atomic.Bool // the node was told to stop

	newAdminIn string // where to write a new admin token; "" for none
	notifyAt   string // systemd's notification socket; "" for none
}

// openMember opens a node's data directory and ports. The caller must call run, which closes them.
func openMember(o options, log hclog.Logger) (*member, error) {
	storage, err := cluster.OpenDir(o.dataDir, log)
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", o.http)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listening on the HTTP port: %w", err), storage.Close())
	}
	if strings.HasSuffix(o.http, ":0") { // the system chose the port
		o.http = listener.Addr().String()
	}
	address := withHost(o.http, o.cluster.RaftAddress)
	if o.security.keepers["http"] != nil {
		address = "https://" + address
	}
	var node *cluster.Node
	o.cluster.HTTPAddress = cmp.Or(o.httpAdvertise, address)
	o.cluster.Warning = func() string {
		return strings.Trim(o.warning()+"\n"+o.openWarning(node.View()), "\n")
	}
	stopping := new(atomic.Bool)
	o.cluster.Storage = storage
	o.cluster.Logger = stoppingLog{Logger: log, stopping: stopping}
	o.cluster.Version = cli.ReadBuild().Version
	o.cluster.Memory = newBudget(o.memory)
	o.api.Memory = o.cluster.Memory
	node, err = cluster.Open(o.cluster)
	if err != nil {
		return nil, errors.Join(err, listener.Close(), storage.Close())
	}
	o.api.Node, o.api.DefaultRegistry = node, o.cluster.RegistryID
	o.api.Log, o.api.Version = log, cli.ReadBuild().Version
	o.api.BackupSent = node.BackupSent
	o.api.Now = node.Now
	o.api.LocalOnly = !o.security.public && !o.insecure
	o.api.Issuers = oidc.New(log, node.Now)
	api, err := httpapi.New(o.api)
	if err != nil {
		return nil, errors.Join(err, listener.Close(), node.Run(endedContext())) // Run closes the storage
	}
	o.security.addMetrics(api.Metrics())
	api.Metrics().MustRegister(node.Metrics()...)
	m := &member{node: node, api: api, listener: o.security.listener(listener, o.insecure), security: &o.security, log: log, stopping: stopping}
	if o.newAdminToken {
		m.newAdminIn = o.dataDir
	}
	return m, nil
}

// endedContext returns a canceled context. Running a node with it just closes the node.
func endedContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// run serves until ctx is done, and then shuts down gracefully: it fails readiness, drains requests and
// transfers leadership. An error means that the node failed.
func (m *member) run(ctx context.Context) error {
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	server := &http.Server{
		Handler:                      m.api.Handler(),
		ReadHeaderTimeout:            5 * time.Second,
		IdleTimeout:                  2 * time.Minute,
		ConnState:                    limitIdle(maxIdleConnections),
		MaxHeaderBytes:               32 << 10,
		DisableGeneralOptionsHandler: true, // "OPTIONS *" is an unknown path like any other
		ErrorLog:                     newHTTPLog(m.log.Named("http")),
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		if err := m.node.Run(life); err != nil {
			return fmt.Errorf("running the node: %w", err)
		}
		return nil
	})
	group.Go(func() error {
		if err := server.Serve(m.listener); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serving HTTP: %w", err)
		}
		return nil
	})
	group.Go(func() error { return m.security.follow(ctx, m.log) })
	if m.newAdminIn != "" {
		group.Go(func() error { return m.addAdmin(ctx, m.newAdminIn) })
	}
	if m.notifyAt != "" {
		group.Go(func() error { return m.notify(ctx) })
	}
	group.Go(func() error {
		<-ctx.Done()
		m.stopping.Store(true)
		m.api.Drain()
		time.Sleep(drainTime)
		m.api.Close()
		grace, cancel := context.WithTimeout(life, httpGrace)
		defer cancel()
		if err := server.Shutdown(grace); err != nil {
			m.log.Warn("requests were aborted at shutdown", "error", err)
			server.Close()
		}
		end()
		return nil
	})
	return group.Wait()
}
