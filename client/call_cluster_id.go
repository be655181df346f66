package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// clusterCheckTimeout limits how long checkCluster waits for endpoints that hang.
const clusterCheckTimeout = time.Second

// checkCluster returns an error if a response shows that the endpoints belong to two clusters, which
// would allocate the same versions. A restore changes the cluster id too, so a new id is accepted
// unless another endpoint still has the old one.
func (c *Client) checkCluster(ctx context.Context, endpoint string, resp *http.Response) error {
	id := resp.Header.Get("Tes-Cluster")
	if id == "" || resp.StatusCode == http.StatusServiceUnavailable { // that node serves nothing
		return nil
	}
	c.clusterID.CompareAndSwap(nil, &id) // the first response sets the id
	known := *c.clusterID.Load()
	if id == known {
		return nil
	}
	if i := slices.Index(c.clusterIDs(ctx, endpoint), known); i >= 0 {
		return fmt.Errorf("the endpoints belong to different clusters: this one to %s, but %s to %s; use the endpoints of one cluster", id, c.endpoints[i], known)
	}
	if ctx.Err() == nil { // otherwise the others had no chance to respond
		c.clusterID.Store(&id)
	}
	return ctx.Err()
}

// clusterIDs returns the cluster id of each endpoint, or "" for skip and for those that do not respond.
func (c *Client) clusterIDs(ctx context.Context, skip string) []string {
	ctx, cancel := context.WithTimeout(ctx, clusterCheckTimeout)
	defer cancel()
	ids := make([]string, len(c.endpoints))
	var group sync.WaitGroup
	for i, endpoint := range c.endpoints {
		if endpoint != skip {
			group.Go(func() {
				header := c.probe(ctx, endpoint)
				ids[i] = header.Get("Tes-Cluster")
			})
		}
	}
	group.Wait()
	return ids
}
