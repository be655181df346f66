package httpapi_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

func TestDoubtfulClockRefusesNoValidToken(t *testing.T) {
	logTime := time.UnixMilli(firstStamp)
	now := logTime.Add(48 * time.Hour)
	between := logTime.Add(24 * time.Hour).UnixMilli()
	h := startTrusting(t, func() time.Time { return now })
	github := newIssuer(t)
	h.trust("ui", github.url, "bump", "repository=harbor/ui")
	h.allow("disputed", "", between, "bump")
	h.allow("expired", "", h.node.View().Stamp()+1500, "bump")
	h.allow("revoked", "", between, "bump")
	h.change(fsm.RevokeAccess{Name: "revoked"})
	newToken := fmt.Sprintf(`{"name":"new","sha256":"%064x","allow":["read"],"expiresAt":%d}`, 1, between)

	for _, test := range []struct {
		name, path, body, token string
		sure, ahead, behind     int
	}{
		{"expired by this clock", "/version/bump", shopBump, "disputed", 401, 503, 401},
		{"expired by the log", "/version/bump", shopBump, "expired", 401, 401, 401},
		{"revoked", "/version/bump", shopBump, "revoked", 401, 401, 401},
		{"without an expiry", "/version/bump", shopBump, "root", 200, 200, 200},
		{"old OIDC token", "/version/bump", shopBump, github.sign(ofGitHub(logTime), nil), 401, 503, 401},
		{"early OIDC token", "/version/bump", shopBump, github.sign(ofGitHub(now.Add(time.Hour)), nil), 401, 401, 503},
		{"creating a token", "/cluster/tokens", newToken, "root", 400, 503, 400},
	} {
		for doubt, want := range map[cluster.ClockDoubt]int{{}: test.sure, {Ahead: true}: test.ahead, {Behind: true}: test.behind} {
			h.node.status.ClockDoubt = doubt
			if r := h.post(test.path, test.body, bearer(test.token)); r.status != want {
				t.Errorf("%s, with the doubt %+v: got %d %s, want %d", test.name, doubt, r.status, r.body, want)
			}
		}
	}
}
