package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/certs"
	"golang.org/x/sync/errgroup"
)

// security holds the TLS state of the two ports, keyed by their settings: http and raft.
type security struct {
	http, raft certs.Files
	keepers    map[string]*certs.Keeper // of the ports with TLS
	exposed    map[string]bool          // the ports that other machines reach without TLS, as --insecure allows
	public     bool                     // other machines reach the HTTP port
}

// expandTLSDir derives the TLS settings from tls-dir and node-id. They replace defaults and remembered values, but not
// what was given for this start.
func (all settings) expandTLSDir(given settings) {
	dir, node := all.named("tls-dir").text, all.named("node-id").text
	if dir == "" || node == "" {
		return
	}
	cert, key := filepath.Join(dir, node+".crt"), filepath.Join(dir, node+".key")
	for name, text := range map[string]string{
		"tls-cert": cert, "tls-key": key,
		"raft-tls-cert": cert, "raft-tls-key": key, "raft-tls-ca": filepath.Join(dir, "ca.crt"), "raft-tls-required": "true",
	} {
		if s := all.named(name); given.named(name).origin == "default" {
			s.text, s.origin = text, "tls-dir"
		}
	}
}

// load loads the configured certificates and returns all errors.
func (s *security) load(o *options) (errs []error) {
	s.keepers, s.exposed = make(map[string]*certs.Keeper), make(map[string]bool)
	load := func(port string, files certs.Files, node, names string, complete bool) {
		if files == (certs.Files{}) {
			return
		} else if !complete {
			errs = append(errs, fmt.Errorf("%s must be given together", names))
			return
		}
		k, err := certs.Load(files, node)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", names, err))
		}
		s.keepers[port] = k
	}
	load("http", s.http, "", "--tls-cert and --tls-key", s.http.Cert != "" && s.http.Key != "")
	load("raft", s.raft, o.cluster.NodeID, "--raft-tls-cert, --raft-tls-key and --raft-tls-ca", s.raft.Cert != "" && s.raft.Key != "" && s.raft.CA != "")
	if k := s.keepers["raft"]; k != nil {
		o.cluster.Credentials = k.Current
		if http := s.keepers["http"]; http != nil {
			http.DeferTo(k) // only the raft port knows the CA
		}
	} else if o.cluster.RequireTLS && len(errs) == 0 {
		errs = append(errs, errors.New("--raft-tls-required needs --raft-tls-cert, --raft-tls-key and --raft-tls-ca"))
	}
	return errs
}

// listener puts TLS on the HTTP port. With --insecure, the port accepts plain requests as well.
func (s *security) listener(l net.Listener, insecure bool) net.Listener {
	switch k := s.keepers["http"]; {
	case k == nil:
		return l
	case insecure:
		return certs.Listener(l.(*net.TCPListener), certs.HTTP(k))
	default:
		return tls.NewListener(l, certs.HTTP(k))
	}
}

// warning lists unprotected ports and certificates that need replacing.
func (o *options) warning() string {
	var lines []string
	switch {
	case o.security.keepers["http"] != nil && o.insecure:
		lines = append(lines, "the HTTP port accepts plain requests, too; when all clients use https, start without --insecure")
	case o.security.exposed["http"]:
		lines = append(lines, "the HTTP port has no TLS; set --tls-cert and --tls-key")
	}
	switch {
	case o.security.keepers["raft"] != nil && !o.cluster.RequireTLS:
		lines = append(lines, "nodes without certificates are accepted, too; when all nodes have one, start with --raft-tls-required")
	case o.security.exposed["raft"]:
		lines = append(lines, "anyone who can reach the raft port has full control; set --raft-tls-cert, --raft-tls-key and --raft-tls-ca")
	}
	for _, port := range []string{"http", "raft"} {
		if k := o.security.keepers[port]; k != nil && k.Warning() != "" && !slices.Contains(lines, k.Warning()) { // they may share their files
			lines = append(lines, k.Warning())
		}
	}
	if k := o.security.keepers["raft"]; k != nil { // only the raft port knows the CA
		if warning := k.CAWarning(); warning != "" {
			lines = append(lines, warning)
		}
	}
	return strings.Join(lines, "\n")
}

// openWarning returns a warning if remote anonymous callers have admin rights.
func (o *options) openWarning(view fsm.View) string {
	if !o.security.public || !o.isOpen(view) {
		return ""
	}
	return "callers without a token may do everything; create a token that allows admin, and then revoke the token anonymous"
}

// follow reloads changed certificates until ctx is done.
func (s *security) follow(ctx context.Context, log hclog.Logger) error {
	group, ctx := errgroup.WithContext(ctx)
	for port, k := range s.keepers {
		group.Go(func() error {
			k.Follow(ctx, func(err error) {
				if err != nil {
					log.Warn("certificate_refused", "port", port, "error", err)
				} else {
					log.Info("certificate_replaced", "port", port, "until", k.Until())
				}
			})
			return nil
		})
	}
	return group.Wait()
}

// addMetrics registers the certificate expiry gauges.
func (s *security) addMetrics(to prometheus.Registerer) {
	for port, k := range s.keepers {
		to.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "tesd_certificate_expires_timestamp_seconds", Help: "When the certificate of a port expires, as a Unix time.",
			ConstLabels: prometheus.Labels{"port": port},
		}, func() float64 { return float64(k.Until().Unix()) }))
	}
	if k := s.keepers["raft"]; k != nil {
		to.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "tesd_ca_expires_timestamp_seconds", Help: "When the CA that signed this node's certificate expires, as a Unix time.",
		}, func() float64 { return float64(k.CAUntil().Unix()) }))
	}
}
