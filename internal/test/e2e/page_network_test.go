package e2e_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/node/readiness"
)

// survivesHiddenResends checks that a temporary refusal counts as an unknown outcome, and that a second
// click gets the result. The refusal may be that of a copy, if the browser has silently sent the write twice.
func (s site) survivesHiddenResends() {
	var refusing atomic.Bool
	p := s.open("bump?entity=cli", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.Header.Get("Idempotency-Key") == "" || !refusing.Load() {
			node.ServeHTTP(w, r)
			return
		}
		node.ServeHTTP(httptest.NewRecorder(), r)
		w.Header().Set("Tes-Request-Id", "r1")
		http.Error(w, `{"error": {"code": "NO_LEADER", "message": "No leader", "outcome": "not_applied"}}`, http.StatusServiceUnavailable)
	})
	refusing.Store(true)
	p.click("main", "Bump 1 entity")
	p.want("tes-preview [role=status]", "No leader. The change may have been applied. Sending it again is safe, and keeps its original reason and ref.")
	refusing.Store(false)
	p.click("main", "Bump 1 entity")
	p.wantPart("tes-preview [role=status]", "This is revision 2.")

	s.visit(p, "edit?entity=charts")
	refusing.Store(true)
	p.click("main", "Delete")
	p.click("dialog[open]", "Delete")
	p.want("dialog[open] .bad", "No leader. The change may have been applied. Sending it again is safe.")
	refusing.Store(false)
	p.click("dialog[open]", "Delete")
	p.wantNone("dialog[open]")
}

// countsSpareVoters checks that the page does not rely on a voter that is behind or badly connected,
// and that its header agrees with the Cluster view.
func (s site) countsSpareVoters() {
	const noSpare = "accepts writes, but cannot lose a node."
	for _, test := range []struct{ leaderProblem, problem, warning, outlook, header string }{
		{outlook: "accepts writes, and can lose 1 node.", header: "Cluster healthy"},
		{problem: readiness.Behind, outlook: noSpare, header: "2 of 3 nodes"},
		{problem: readiness.Unconfirmed, outlook: noSpare, header: "2 of 3 nodes"},
		{problem: readiness.CannotForward, outlook: noSpare, header: "2 of 3 nodes"},
		{warning: readiness.NeedsLeader, outlook: "accepts writes, but may not survive the loss of its leader.", header: "1 warning"},
		{leaderProblem: readiness.CannotCommit, outlook: "does not accept writes.", header: "Writes fail"},
	} {
		p := s.open("nodes", func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if r.URL.Path != "/cluster" {
				node.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Tes-Request-Id", "r1")
			json.NewEncoder(w).Encode(client.ClusterStatus{Nodes: []client.NodeStatus{
				{ID: "n1", Voter: true, Reachable: true, Role: new("leader"), Problem: test.leaderProblem, Ready: new(test.leaderProblem == "")},
				{ID: "n2", Voter: true, Reachable: true, Role: new("follower")},
				{ID: "n3", Voter: true, Reachable: true, Role: new("follower"), Problem: test.problem, Warning: test.warning},
			}})
		})
		p.wantPart(".lead", "The cluster "+test.outlook)
		p.want("#health a", test.header)
	}
}
