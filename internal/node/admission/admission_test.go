package admission_test

import (
	"testing"

	"github.com/tesd/tesd/internal/node/admission"
)

// TestHold checks that a budget admits a claim only if it fits into the share of its class, or is alone there. Ordinary
// claims may also borrow from the share of large ones.
func TestHold(t *testing.T) {
	// With 1000 bytes of memory, this state leaves 800 for large claims. On top of that, ordinary claims have a reserve of
	// an eighth of it, 100, and responses have a share of half, 400.
	const state = 200
	type step struct {
		claim int // which of three; holding it again replaces its cost
		class admission.Class
		cost  int64
		want  bool
	}
	const ordinary, large, response = admission.Ordinary, admission.Large, admission.Response
	for name, c := range map[string]struct {
		memory, softLimit int64
		steps             []step
	}{
		"no limit": {memory: 0, steps: []step{
			{claim: 0, class: large, cost: 1 << 40, want: true},
			{claim: 1, class: large, cost: 1 << 40, want: true},
		}},
		"claims share the room": {memory: 1000, steps: []step{
			{claim: 0, class: large, cost: 500, want: true},
			{claim: 1, class: large, cost: 300, want: true},
			{claim: 2, class: large, cost: 1, want: false},
		}},
		"a claim replaces itself": {memory: 1000, steps: []step{
			{claim: 0, class: large, cost: 500, want: true},
			{claim: 1, class: large, cost: 100, want: true},
			{claim: 0, class: large, cost: 700, want: true},
		}},
		"a refusal frees the claim": {memory: 1000, steps: []step{
			{claim: 0, class: large, cost: 300, want: true},
			{claim: 1, class: large, cost: 300, want: true},
			{claim: 0, class: large, cost: 800, want: false},
			{claim: 1, class: large, cost: 800, want: true},
		}},
		"classes have their own shares": {memory: 1000, steps: []step{
			{claim: 0, class: large, cost: 800, want: true},
			{claim: 1, class: ordinary, cost: 50, want: true},
			{claim: 2, class: ordinary, cost: 51, want: false},
			{claim: 2, class: response, cost: 400, want: true},
		}},
		"a claim changes its class": {memory: 1000, steps: []step{
			{claim: 0, class: ordinary, cost: 100, want: true},
			{claim: 0, class: large, cost: 800, want: true},
			{claim: 1, class: ordinary, cost: 100, want: true},
		}},
		"ordinary claims borrow": {memory: 1000, steps: []step{
			{claim: 0, class: ordinary, cost: 300, want: true},
			{claim: 1, class: ordinary, cost: 300, want: true},
			{claim: 2, class: large, cost: 301, want: false}, // the ordinary 600 exceed their reserve by 500, which leaves 300
			{claim: 2, class: large, cost: 300, want: true},
		}},
		// The state alone exceeds this soft limit, so a large claim is admitted only if it is alone. The reserve stays 100.
		"above the soft limit, large claims take turns": {memory: 1000, softLimit: 100, steps: []step{
			{claim: 0, class: large, cost: 700, want: true},
			{claim: 1, class: large, cost: 1, want: false},
			{claim: 1, class: ordinary, cost: 50, want: true},
			{claim: 2, class: ordinary, cost: 50, want: true},
		}},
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
