package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"time"
)

// Backup describes a completed backup.
type Backup struct {
	Node         string // Node is the node that sent the backup.
	ClusterID    string
	AppliedIndex uint64 // AppliedIndex is the index of the last log entry in the backup.
	StateHash    string // StateHash is the hash of the state, in hex. A restore preserves it.
	Bytes        int64
}

// Backup writes a consistent snapshot of the cluster to w, for "tesd restore". It contains all
// registries, history and idempotency keys, and the signing key if the cluster generated it, so keep it
// secret.
//
// By default it needs a leader and includes every acknowledged write; with [Stale], it is one node's
// state. Backup tries each endpoint at most once and does not retry after writing to w, so discard the
// output on error. The client's timeout applies until the response starts. After that, the download
// fails if no data arrives for 30 seconds, or for that timeout if it is longer.
func (c *Client) Backup(ctx context.Context, w io.Writer, options ...ReadOption) (*Backup, error) {
	call := call{path: "/cluster/backup", query: url.Values{}, once: true}
	for _, option := range options {
		option(call.query)
	}
	b := new(Backup)
	var copyErr error
	call.stream = func(body io.Reader) error {
		b.Bytes, copyErr = io.Copy(w, body)
		return copyErr
	}
	h, err := c.send(ctx, call)
	if failed, ok := errors.AsType[*Error](err); ok && copyErr != nil {
		return nil, fmt.Errorf("receiving the backup from %s: %w", failed.Endpoint, copyErr)
	} else if err != nil {
		return nil, err
	}
	b.Node, b.ClusterID, b.StateHash = h.Get("Tes-Node"), h.Get("Tes-Cluster"), h.Get("Tes-State-Hash")
	b.AppliedIndex, _ = strconv.ParseUint(h.Get("Tes-Applied-Index"), 10, 64) // every node sends it
	return b, nil
}

// A stallGuard ends a download whose sender has stalled. The time between two reads does not count, so the receiver may be slow.
type stallGuard struct {
	body  io.Reader
	abort *time.Timer // cancels the request
	limit time.Duration
}

// Read reads from the body.
func (g *stallGuard) Read(b []byte) (int, error) {
	g.abort.Reset(g.limit)
	n, err := g.body.Read(b)
	if !g.abort.Stop() { // the timer fired during the read
		return n, fmt.Errorf("no data has arrived for %v", g.limit)
	}
	return n, err
}
