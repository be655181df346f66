package httpapi_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// TestDoubtfulClockRefusesNoValidToken checks that a node that doubts its clock answers 503 where a refusal would rest
// on that clock alone, so that the client tries another node. The clock is two days ahead of the log.
func TestDoubtfulClockRefusesNoValidToken(t *testing.T) {
	logTime := time.UnixMilli(firstStamp)
	now := logTime.Add(48 * time.Hour)
	between := logTime.Add(24 * time.Hour).UnixMilli()
	h := startTrusting(t, func() time.Time { return now })
	github := newIssuer(t)
	h.trust("ui", github.url, "bump", "repository=harbor/ui")
	h.grantUntil("disputed", between, "bump")
	// Each command advances the log's time by a second, so this token is valid when created, and expires with the next
	// command.
	h.grantUntil("expired", h.node.View().Stamp()+1500, "bump")
	h.grantUntil("revoked", between, "bump")
	h.change(fsm.RevokeAccess{Name: "revoked"})
	newToken := fmt.Sprintf(`{"name":"new","sha256":"%064x","allow":["read"],"expiresAt":%d}`, 1, between)

	for _, test := range []struct {
		name, path, body, token string
		sure, ahead, behind     int // the status if the node trusts its clock, or suspects it of being ahead or behind
	}{
		{name: "expired by this clock", path: "/version/bump", body: shopBump, token: "disputed", sure: 401, ahead: 503, behind: 401},
		{name: "expired by the log", path: "/version/bump", body: shopBump, token: "expired", sure: 401, ahead: 401, behind: 401},
		{name: "revoked", path: "/version/bump", body: shopBump, token: "revoked", sure: 401, ahead: 401, behind: 401},
		{name: "without an expiry", path: "/version/bump", body: shopBump, token: "root", sure: 200, ahead: 200, behind: 200},
		{
			name: "old OIDC token", path: "/version/bump", body: shopBump, token: github.sign(gitHubClaims(logTime), nil),
			sure: 401, ahead: 503, behind: 401,
		},
		{
			name: "early OIDC token", path: "/version/bump", body: shopBump,
			token: github.sign(gitHubClaims(now.Add(time.Hour)), nil), sure: 401, ahead: 401, behind: 503,
		},
		{name: "creating a token", path: "/cluster/tokens", body: newToken, token: "root", sure: 400, ahead: 503, behind: 400},
	} {
		for doubt, want := range map[cluster.ClockDoubt]int{{}: test.sure, {Ahead: true}: test.ahead, {Behind: true}: test.behind} {
			h.node.status.ClockDoubt = doubt
			if r := h.post(test.path, test.body, bearer(test.token)); r.status != want {
				t.Errorf("%s, with the doubt %+v: got %d %s, want %d", test.name, doubt, r.status, r.body, want)
			}
		}
	}
}
