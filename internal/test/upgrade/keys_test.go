package upgrade_test

import (
	"fmt"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// teams use the same idempotency keys in two registries.
type teams struct {
	t       *testing.T
	clients [2]*client.Client
	applied []string // the keys of the bumps, in order
}

func newTeams(t *testing.T, c *e2e.Cluster) *teams {
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	all := &teams{t: t}
	for i := range all.clients {
		cl, err := client.New(endpoints, client.WithRegistry(fmt.Sprint("team-", i)))
		if err == nil {
			_, err = cl.Put(t.Context(), client.Entity{ID: "ui", Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "UI"})
		}
		if err != nil {
			t.Fatal(err)
		}
		all.clients[i] = cl
	}
	return all
}

func (all *teams) bump(team int, key string) (*client.BumpResponse, error) {
	return all.clients[team].Bump(all.t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "ui"}, client.IdempotencyKey(key))
}

// bumpWithSameKey lets both teams use a new key.
func (all *teams) bumpWithSameKey() {
	all.t.Helper()
	key := fmt.Sprint("run-", len(all.applied)+1)
	all.applied = append(all.applied, key)
	for team := range all.clients {
		if _, err := all.bump(team, key); err != nil {
			all.t.Errorf("team %d, key %s: %v", team, key, err)
		}
	}
	all.checkReplays()
}

// checkReplays repeats every acknowledged bump. Each must have been applied exactly once.
func (all *teams) checkReplays() {
	all.t.Helper()
	for team := range all.clients {
		for i, key := range all.applied {
			resp, err := all.bump(team, key)
			if want := fmt.Sprint("1.0.", i+1); err != nil || !resp.Replayed || *resp.Changes[0].NewVersion != want {
				all.t.Errorf("team %d, key %s: got %+v, %v; want a replay of %s", team, key, resp, err, want)
			}
		}
	}
}
