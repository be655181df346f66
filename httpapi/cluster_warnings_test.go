package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
)

// TestClusterWarnings checks that the status warns of a cluster with only two voters, and of nodes that run different
// releases.
func TestClusterWarnings(t *testing.T) {
	for _, test := range []struct {
		releases []string // of the voters; "down" for one that does not respond, and "joining" for a non-voter
		want     []string
	}{
		{[]string{"0.6.0"}, nil},
		{[]string{"0.6.0", "0.6.0", "0.6.0"}, nil},
		{[]string{"0.6.0", "down", "0.6.0"}, nil},
		{[]string{"0.6.0", "0.6.0"}, []string{"One more failure stops writes, because the cluster has only two voters. Add a third voter."}},
		{[]string{"0.6.0", "0.6.0", "joining"}, []string{"One more failure stops writes, because the cluster has only two voters. Wait until n3 has become the third."}},
		{[]string{"0.6.0", "down", "0.5.0"}, []string{"The nodes run different releases: n1 runs 0.6.0, n3 runs 0.5.0. Finish the upgrade."}},
	} {
		h := start(t)
		h.node.members = nil
		for i, release := range test.releases {
			member := cluster.Member{ID: fmt.Sprintf("n%d", i+1), Voter: true}
			if release == "joining" {
				member.Voter, release = false, "0.6.0"
			}
			if release != "down" {
				member.Status = &cluster.Status{Role: cluster.Follower, Version: release}
			}
			h.node.members = append(h.node.members, member)
		}
		if got := decodeAs[client.ClusterStatus](h.get("/cluster")).Warnings; !slices.Equal(got, test.want) {
			t.Errorf("with %q, the warnings are %q, want %q", test.releases, got, test.want)
		}
	}
}

// TestTokenExpires checks that a token's expiry shows in a metric, and in a warning during its last week (tokenNotice). A
// token that lives for less than a week, like job, is meant to expire and shows in neither.
func TestTokenExpires(t *testing.T) {
	const day = 24 * time.Hour
	const metric = "tesd_token_expires_timestamp_seconds"
	h := start(t)
	began := h.now
	for name, life := range map[string]time.Duration{"job": 3 * day, "pipeline": 30 * day} {
		body := fmt.Sprintf(`{"name":%q,"sha256":"%064x","allow":["read"],"expiresAt":%d}`, name, int64(life), began.Add(life).UnixMilli())
		decodeAs[client.TokensResponse](h.post("/cluster/tokens", body))
	}
	warnings := func() string { return strings.Join(decodeAs[client.ClusterStatus](h.get("/cluster")).Warnings, "\n") }

	if got, want := h.scrape()[metric], float64(began.Add(30*day).Unix()); got != want || warnings() != "" {
		t.Errorf("at first the metric is %v, want %v, and the warnings are %q", got, want, warnings())
	}
	h.now = began.Add(24 * day)
	if got := warnings(); !strings.HasPrefix(got, "Tokens expire soon: pipeline on ") {
		t.Errorf("in the last week, the warnings are %q", got)
	}
	h.grant("reader", "read")
	if got := h.get("/cluster", bearer("reader")).body; !strings.Contains(got, "A token expires") || strings.Contains(got, "pipeline") {
		t.Errorf("a reader gets the status %s, want a warning without the token's name", got)
	}
	h.now = began.Add(31 * day)
	if _, ok := h.scrape()[metric]; ok || warnings() != "" {
		t.Errorf("after the expiry there is a metric (%t), or a warning %q", ok, warnings())
	}
}

// TestUnknownGrantIsNamed checks that the error for revoking an unknown token or trust gives its kind and its name.
func TestUnknownGrantIsNamed(t *testing.T) {
	h := start(t)
	for _, kind := range []string{"token", "trust"} {
		got := h.do("DELETE", "/cluster/"+kind+"s/x", "").wantFailure(404, client.CodeNotFound)
		if want := "there is no " + kind + ` "x"`; got.Message != want {
			t.Errorf("the message is %q, want %q", got.Message, want)
		}
	}
}

// TestNoVotersWarningBeforeBootstrap checks that a node of a new cluster does not take its two
// peers for the only voters.
func TestNoVotersWarningBeforeBootstrap(t *testing.T) {
	h := startEmpty(t, newUnfoundedNode())
	h.node.members = []cluster.Member{{ID: "n1", Status: &cluster.Status{Role: cluster.Nonvoter}}, {ID: "n2", Voter: true}, {ID: "n3", Voter: true}}

	if got := decodeAs[client.ClusterStatus](h.get("/cluster")).Warnings; len(got) > 0 {
		t.Errorf("the warnings are %q, want none", got)
	}
}
