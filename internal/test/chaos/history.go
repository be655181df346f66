package chaos

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// history replays the logs of the nodes, which must agree. It returns the history of the users' registry and the
// transactions of the release jobs, or nil if the nodes do not converge.
func (r *run) history() (h *historycheck.History, releases []*fsm.Transaction) {
	agreed, err := r.Agreed()
	if err != nil {
		r.fail("%w", err)
	}
	if !agreed.Founded() {
		return nil, nil
	}
	for _, err := range r.archive.Check(agreed.Index()) {
		r.fail("%w", err)
	}
	h = &historycheck.History{
		ClusterID: agreed.Cluster().ClusterID, Seed: entities(), Oldest: []uint64{1}, TypeOf: typeOf,
		Sign: func(payload []byte) string {
			mac := hmac.New(sha256.New, agreed.Cluster().Key)
			mac.Write(payload)
			return hex.EncodeToString(mac.Sum(nil))
		},
	}
	end, err := r.archive.Replay(agreed.Index(), func(view fsm.View, results []fsm.Result) {
		for _, result := range results {
			if t := result.Transaction; t != nil && !result.Replayed && result.Registry == releaseRegistry {
				releases = append(releases, t)
			}
			if t := result.Transaction; t != nil && !result.Replayed && result.Registry == clustertest.Registry {
				own := *t
				own.Changes = historycheck.Untyped(t.Changes)
				h.Transactions = append(h.Transactions, &own)
				h.Names = append(h.Names, nameOf(t))
				h.Oldest = append(h.Oldest, 0)
			}
		}
		if registry, ok := view.Registry(clustertest.Registry); ok {
			for i := registry.Revision(); h.Oldest[i] == 0; i-- { // the whole entry is compacted at once
				h.Oldest[i] = registry.OldestRevision()
			}
		}
	})
	if err != nil {
		r.fail("%w", err)
		return nil, nil
	}
	if end.StateHash() != agreed.StateHash() {
		r.fail("the nodes have another state than their logs lead to")
	}
	if r.o.Upgrade && end.Level() == fsm.MaxLevel {
		r.count("clusters upgraded", 1)
	}
	return h, releases
}

// cold is how many entities there are that hardly anyone bumps.
const cold = 40

func coldEntity(i int) string { return fmt.Sprintf("documentation:%02d", i) }

// entities returns the registry at the start: the few of clustertest, which are linked and which everyone bumps, and
// many that move alone.
func entities() []fsm.Entity {
	all := clustertest.Entities()
	for i := range cold {
		all = append(all, fsm.Entity{
			ID: coldEntity(i), Type: fsm.TypeDocumentation, CurrentVersion: "1.0.0",
			UpdateStrategy: fsm.Independent, ParentVersionID: "component:b", DisplayName: "cold",
		})
	}
	return all
}

// typeOf returns the type of an entity, which its ID begins with.
func typeOf(id string) string {
	kind, _, _ := strings.Cut(id, ":")
	if kind == "api" {
		return "api-scope"
	}
	return kind
}

// nameOf returns the name of the request behind a transaction, which [user.choose] has given it.
func nameOf(t *fsm.Transaction) string {
	var request struct {
		Reason, EntityID string
		Requests         []struct{ Reason string }
	}
	if err := json.Unmarshal(t.Request, &request); err != nil {
		return "unreadable: " + err.Error()
	}
	if len(request.Requests) > 0 {
		request.Reason = request.Requests[0].Reason
	}
	switch {
	case request.Reason != "":
		name, _, _ := strings.Cut(request.Reason, " ")
		return name
	case t.Kind == fsm.KindPut:
		return t.Changes[0].DisplayName
	}
	return deletion(request.EntityID)
}

func deletion(entity string) string { return "delete " + entity }
