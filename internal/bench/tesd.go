package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// tesd builds the source around this module.
func tesd(ctx context.Context, place workplace) (system, error) {
	binary, err := place.build(ctx, "../..", "./cmd/tesd")
	return tesdSystem("tesd", binary), err
}

// tesdAt builds tesd from another commit of this repository.
func tesdAt(ctx context.Context, place workplace, commit string) (system, error) {
	place.dir = filepath.Join(place.dir, "baseline")
	archive := place.dir + ".tar"
	for _, args := range [][]string{
		{"git", "-C", "../..", "archive", "--prefix=baseline/", "-o", archive, "--end-of-options", commit},
		{"tar", "-xf", archive, "-C", filepath.Dir(place.dir)},
	} {
		if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			return system{}, fmt.Errorf("checking out %s: %w\n%s", commit, err, out)
		}
	}
	binary, err := place.build(ctx, place.dir, "./cmd/tesd")
	s := tesdSystem("tesd "+commit, binary)
	s.baseline = true
	return s, err
}

func tesdSystem(name, binary string) system {
	return system{
		name:     name,
		binary:   binary,
		watching: tesdWatch{},
		command: func(n node, dir string, peers []string) []string {
			return []string{binary, "serve", "--node-id", n.id, "--data-dir", dir, "--http", n.api, "--raft", n.peer,
				"--raft-advertise", n.advertised(peers),
				"--peers", fmt.Sprintf("n1=%s,n2=%s,n3=%s", peers[0], peers[1], peers[2]), "--max-websocket-connections", "100000"}
		},
		status: func(n node) (leads bool, term int, err error) {
			if err := call(n, "GET", "/readyz", "", nil); err != nil {
				return false, 0, err
			}
			var status struct {
				Leader string
				Term   int
			}
			err = call(n, "GET", "/cluster", "", &status)
			return status.Leader == n.id, status.Term, err
		},
		prepare: func(leader node) error {
			var registry []string
			for i := range entities {
				registry = append(registry, fmt.Sprintf(`{"id":"%s","type":"component","currentVersion":"1.0.0","updateStrategy":"independent",
					"displayInUi":false,"displayName":"Component %d","files":[{"path":"src/c%[2]d/version.ts","pattern":"VERSION = \"(.*)\"",
					"replacement":"VERSION = \"$1\"","description":"the version that the program prints"}]}`, entityID(i), i))
			}
			return call(leader, "POST", "/version/migrate", `{"source":"bench","entities":[`+strings.Join(registry, ",")+`]}`, nil)
		},
		loads: []load{
			{name: "bumps over all nodes", do: bumpAnywhere},
			{name: "bumps at the leader", do: func(w *worker) error { _, err := bump(w.leader); return err }},
			{name: "linearizable reads", do: func(w *worker) error { return read(w.next(), "") }},
			{name: "stale reads", do: func(w *worker) error { return read(w.next(), "?consistency=stale") }},
		},
	}
}

// tesdWithTLS is tesd with certificates for HTTP and between nodes. Every request has a token.
func tesdWithTLS(ctx context.Context, place workplace) (system, error) {
	s, err := tesd(ctx, place)
	if err != nil {
		return s, err
	}
	dir, plain := filepath.Join(place.dir, "certs"), s.command
	for _, args := range [][]string{{"ca"}, {"node", "n1"}, {"node", "n2"}, {"node", "n3"}} {
		if args = append([]string{"cert"}, append(args, "--dir", dir)...); args[1] == "node" {
			args = append(args, "--host", "127.0.0.1")
		}
		if out, err := exec.CommandContext(ctx, s.binary, args...).CombinedOutput(); err != nil {
			return s, fmt.Errorf("creating certificates: %w\n%s", err, out)
		}
	}
	authority := filepath.Join(dir, "ca.crt")
	pem, err := os.ReadFile(authority)
	if err != nil {
		return s, err
	}
	s.name, s.tls = "tesd with TLS and tokens", &tls.Config{RootCAs: x509.NewCertPool()}
	s.tls.RootCAs.AppendCertsFromPEM(pem)
	s.command = func(n node, data string, peers []string) []string {
		file := filepath.Join(dir, n.id)
		return append(plain(n, data, peers), "--tls-cert", file+".crt", "--tls-key", file+".key",
			"--raft-tls-cert", file+".crt", "--raft-tls-key", file+".key", "--raft-tls-ca", authority, "--raft-tls-required")
	}
	return s, nil
}

// entities is how many entities, or keys of etcd, the loads spread their requests over.
const entities = 1000

func entityID(i int) string { return fmt.Sprintf("component:c%d", i) }

// bump raises the version of a random entity.
func bump(c *conn) ([]byte, error) {
	return c.do("POST", "/version/bump", `{"scope":"patch","entityId":"`+entityID(rand.IntN(entities))+`"}`)
}

func read(c *conn, query string) error {
	_, err := c.do("GET", "/version/entities/"+entityID(rand.IntN(entities))+query, "")
	return err
}

func bumpAnywhere(w *worker) error {
	_, err := bump(w.next())
	return err
}
