package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// raftCommand makes this program a node of the raft library.
const raftCommand = "serve-raft"

// raftLibrary is the library that tesd uses, with its own settings and its own store, behind net/http and with
// nothing else: each bump is a log entry, which a state machine counts.
func raftLibrary(context.Context, workplace) (system, error) {
	binary, err := os.Executable()
	return system{
		name: "raft library",
		command: func(n node, dir string, peers []string) []string {
			return []string{binary, raftCommand, n.id, dir, n.api, n.peer, strings.Join(peers, ",")}
		},
		status: func(n node) (leads bool, term int, err error) {
			var stats struct {
				State string
				Term  int `json:",string"`
			}
			err = call(n, "GET", "/", "", &stats)
			return stats.State == "Leader", stats.Term, err
		},
		loads: []load{
			{name: "bumps at the leader", do: func(w *worker) error { _, err := bump(w.leader); return err }},
		},
	}, err
}

// serveRaft runs a node until it is killed.
func serveRaft(_ context.Context, _ *flag.FlagSet, args []string, _ io.Writer) error {
	id, dir, api, peer, peers := args[0], args[1], args[2], args[3], strings.Split(args[4], ",")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	store, err := raftboltdb.NewBoltStore(filepath.Join(dir, "raft.db"))
	if err != nil {
		return err
	}
	var members raft.Configuration
	for i, address := range peers {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID("n" + strconv.Itoa(i+1)), Address: raft.ServerAddress(address)})
	}
	transport, err := raft.NewTCPTransport(peer, nil, 3, 10*time.Second, os.Stderr)
	if err != nil {
		return err
	}
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(id)
	snapshots := raft.NewDiscardSnapshotStore()
	if err := raft.BootstrapCluster(config, store, store, snapshots, transport, members); err != nil {
		return err
	}
	library, err := raft.NewRaft(config, &counter{}, store, store, snapshots, transport)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(library.Stats())
	})
	mux.HandleFunc("POST /version/bump", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			entry := library.Apply(body, 10*time.Second)
			if err = entry.Error(); err == nil {
				_ = json.NewEncoder(w).Encode(entry.Response())
				return
			}
		}
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	})
	return http.ListenAndServe(api, mux)
}

// counter is a state machine. A run ends before the library takes a snapshot.
type counter struct{ entries int }

func (c *counter) Apply(*raft.Log) any {
	c.entries++
	return c.entries
}

func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("no snapshots") }

func (c *counter) Restore(io.ReadCloser) error { return errors.New("no snapshots") }
