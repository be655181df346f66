package httpapi_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
)

// TestRevokedDuringAWrite checks that a write is refused if its token is revoked after the node has
// admitted the request. Callers without a token may do everything here, so a write that had lost
// its caller on the way would succeed.
func TestRevokedDuringAWrite(t *testing.T) {
	h := start(t)
	for _, operation := range []string{"bump", "put", "freeze", "createToken", "addTrust", "rotateKey"} {
		h.grant(operation, "admin")
		h.node.proposing = func(context.Context) {
			h.node.proposing = nil
			h.change(fsm.RevokeAccess{Name: operation})
		}
		request := routeRequests[operation]
		r := h.do(request.method, request.path, request.body, bearer(operation))
		if r.status != 401 || r.failure().Message != "the token was revoked" {
			t.Errorf("%s: got %d %s, want 401 for a revoked token", operation, r.status, r.body)
		}
	}
}

// TestRevokedDuringAList checks that a list across registries shows nothing if the token is revoked
// after the state was read.
func TestRevokedDuringAList(t *testing.T) {
	for _, path := range []string{"/registries", "/entities"} {
		h := start(t)
		h.grant("reader", "read")
		h.node.readView = new(h.node.View())
		h.node.reading = func() { h.change(fsm.RevokeAccess{Name: "reader"}) }
		if r := h.get(path, bearer("reader")); r.status != 200 || strings.Contains(r.body, defaultRegistry) {
			t.Errorf("%s: got %d %s, want an empty list", path, r.status, r.body)
		}
	}
}

// A loggingNode has an empty log. ReadLog calls the hook for reads.
type loggingNode struct{ *fakeNode }

func (loggingNode) LogPosition(fsm.View) (cluster.LogPosition, error) {
	return cluster.LogPosition{}, nil
}
func (loggingNode) LogStored(context.Context, cluster.LogPosition, time.Time, bool)  {}
func (loggingNode) HasSigned(cluster.LogPosition) bool                               { return false }
func (loggingNode) CheckPosition(context.Context, cluster.LogPosition, string) error { return nil }

func (n loggingNode) ReadLog(context.Context, cluster.LogPosition) (cluster.LogPage, error) {
	n.reading()
	return cluster.LogPage{}, nil
}

// TestRevokedWhileWaitingForTheLog checks that a backup gets no entries if its token is revoked
// while it waits for them.
func TestRevokedWhileWaitingForTheLog(t *testing.T) {
	node := newFakeNode(keepAll)
	h := startWith(t, node, func(cfg *httpapi.Config) { cfg.Node = loggingNode{node} })
	h.grant("backup", "backup")
	node.reading = func() { h.change(fsm.RevokeAccess{Name: "backup"}) }
	h.get("/cluster/log?cluster=c&after=1&digest=d", bearer("backup")).wantFailure(401, client.CodeUnauthenticated)
}

// TestLeaderLearnsWhoChangesMembers checks that a change of members carries its caller, so that the
// leader can refuse a token whose revocation this node has missed.
func TestLeaderLearnsWhoChangesMembers(t *testing.T) {
	h := startClosed(t)
	decodeAs[client.ClusterStatus](h.post("/cluster/transfer", "", bearer("root")))
	if want := (fsm.Caller{Actor: "root", Grant: 1}); h.node.transferredBy != want {
		t.Errorf("the leader learns the caller %+v, want %+v", h.node.transferredBy, want)
	}
}
