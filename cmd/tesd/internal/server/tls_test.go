package server

import (
	"cmp"
	"testing"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/solo"
)

// TestOpenWarning checks that a node warns as long as other machines can change everything without a token.
func TestOpenWarning(t *testing.T) {
	n := solo.New(solo.Config{ClusterID: "c", Registry: "r", Key: make([]byte, 32), Now: time.Now})
	public, local := security{public: true}, security{}
	if public.openWarning(n.View()) == "" || local.openWarning(n.View()) != "" {
		t.Error("an open cluster: want a warning if other machines reach it, and only then")
	}

	// Close the cluster, so that every caller needs a token.
	for _, op := range []fsm.Op{
		fsm.AllowAccess{Grant: fsm.Grant{Name: "root", Secret: fsm.Hash{1}, Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}},
		fsm.RevokeAccess{Name: fsm.Anonymous},
	} {
		if result, err := n.Propose(t.Context(), fsm.Command{Op: op}); err != nil || result.Refusal != nil {
			t.Fatal(err, result.Refusal)
		}
	}
	if warning := public.openWarning(n.View()); warning != "" {
		t.Errorf("a closed cluster: %s", warning)
	}
}

// TestPublicAddresses checks that a node knows whether other machines reach its HTTP port, also through a proxy.
//
// The node listens on loopback, which is the default, so only http-advertise can make it public.
func TestPublicAddresses(t *testing.T) {
	for advertised, public := range map[string]bool{"": false, "http://localhost:8001": false, "https://n1.example": true} {
		given := map[string]string{"node-id": "n1", "data-dir": "data", "peers": "n1=127.0.0.1:9001", "http-advertise": advertised}
		var o options
		all := o.settings()
		for i := range all {
			all[i].text = cmp.Or(given[all[i].name], all[i].fallback)
		}
		if err := o.parse(t.Context(), all, func(string) string { return "" }); err != nil || o.security.public != public {
			t.Errorf("%q: public is %v, want %v; error %v", advertised, o.security.public, public, err)
		}
	}
}
