package upgrade_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// isolationLevel is the feature level from which each registry has its own idempotency keys.
const isolationLevel = 8

// teams use the same idempotency keys in two registries.
type teams struct {
	t       *testing.T
	clients [2]*client.Client
	applied [2][]string // the keys of the acknowledged bumps, in order
	rounds  int

	isolated bool // the cluster has reached isolationLevel
}

func newTeams(t *testing.T, c *e2e.Cluster, isolated bool) *teams {
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	all := &teams{t: t, isolated: isolated}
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

// bumpWithSameKey lets both teams use a new key. Until they are isolated, the second one is refused.
func (all *teams) bumpWithSameKey() {
	all.t.Helper()
	all.rounds++
	key := fmt.Sprint("run-", all.rounds)
	for i := range all.clients {
		team := (all.rounds + i) % len(all.clients)
		_, err := all.bump(team, key)
		refused, _ := errors.AsType[*client.Error](err)
		taken := refused != nil && refused.Code == client.CodeIdempotencyKeyReused
		if err == nil {
			all.applied[team] = append(all.applied[team], key)
		} else if !taken || all.isolated || i == 0 {
			all.t.Errorf("team %d, key %s: %v", team, key, err)
		}
	}
	all.checkReplays()
}

// checkReplays repeats every acknowledged bump. Each must have been applied exactly once.
func (all *teams) checkReplays() {
	all.t.Helper()
	for team, keys := range all.applied {
		for i, key := range keys {
			resp, err := all.bump(team, key)
			if want := fmt.Sprint("1.0.", i+1); err != nil || !resp.Replayed || *resp.Changes[0].NewVersion != want {
				all.t.Errorf("team %d, key %s: got %+v, %v; want a replay of %s", team, key, resp, err, want)
			}
		}
	}
}

// checkUpgraded checks that no key blocks the other team, whether it is from before the upgrade or not.
func (all *teams) checkUpgraded() {
	all.t.Helper()
	const refusedTeam, oldKey = 0, "run-1"
	if _, err := all.bump(refusedTeam, oldKey); err != nil {
		all.t.Errorf("a key from before the upgrade still blocks another registry: %v", err)
	}
	if !all.isolated {
		all.applied[refusedTeam] = append(all.applied[refusedTeam], oldKey)
	}
	all.isolated = true
	all.bumpWithSameKey()
}
