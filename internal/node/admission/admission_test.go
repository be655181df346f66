package admission_test

import (
	"testing"

	"github.com/tesd/tesd/internal/node/admission"
)

// TestHold checks that a budget admits a claim only if it fits into the share of its class, or is alone there. Ordinary
// claims may also borrow from the share of large ones.
func TestHold(t *testing.T) {
	// With 1000 bytes of memory, this state leaves 800 for large claims. On top of that, ordinary claims have a reserve of
	// 100, and responses have a share of 400.
	const state = 200
	type step struct {
		claim int
		class admission.Class
		cost  int64
		want  bool
	}
	const ordinary, large, response = admission.Ordinary, admission.Large, admission.Response
	for name, c := range map[string]struct {
		memory, softLimit int64
		steps             []step
	}{
		"no limit":                      {0, 0, []step{{0, large, 1 << 40, true}, {1, large, 1 << 40, true}}},
		"claims share the room":         {1000, 0, []step{{0, large, 500, true}, {1, large, 300, true}, {2, large, 1, false}}},
		"a claim replaces itself":       {1000, 0, []step{{0, large, 500, true}, {1, large, 100, true}, {0, large, 700, true}}},
		"a refusal frees the claim":     {1000, 0, []step{{0, large, 300, true}, {1, large, 300, true}, {0, large, 800, false}, {1, large, 800, true}}},
		"classes have their own shares": {1000, 0, []step{{0, large, 800, true}, {1, ordinary, 50, true}, {2, ordinary, 51, false}, {2, response, 400, true}}},
		"a claim changes its class":     {1000, 0, []step{{0, ordinary, 100, true}, {0, large, 800, true}, {1, ordinary, 100, true}}},
		"ordinary claims borrow":        {1000, 0, []step{{0, ordinary, 300, true}, {1, ordinary, 300, true}, {2, large, 301, false}, {2, large, 300, true}}},
		"a soft limit makes turns":      {1000, 100, []step{{0, large, 700, true}, {1, large, 1, false}, {1, ordinary, 50, true}, {2, ordinary, 50, true}}},
	} {
		b := &admission.Budget{Memory: c.memory, SoftLimit: c.softLimit}
		var claims [3]admission.Claim
		for range 2 { // the second round shows that nothing stays behind
			for i, s := range c.steps {
				if got := b.Hold(&claims[s.claim], s.class, s.cost, state); got != s.want {
					t.Errorf("%s: step %d, %+v, returned %t", name, i, s, got)
				}
			}
			for i := range claims {
				b.Release(&claims[i])
			}
		}
	}
}
