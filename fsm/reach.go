package fsm

// A reachingOp may change more than one entity.
type reachingOp interface{ reach(r *registry) int }

// typicalReach is the estimate for commands whose size only the history knows.
const typicalReach = 256

// Reach quickly estimates how many entities a command may change. Nodes use it to limit the work in one log entry.
func (v View) Reach(c Command) int {
	if op, ok := c.Op.(reachingOp); ok {
		return max(1, op.reach(v.s.registryOrEmpty(c.Registry).r))
	}
	return 1
}

func (b Batch) reach(r *registry) (sum int) {
	for _, request := range b.Requests {
		sum += request.reach(r)
	}
	return sum
}

// reach counts a cascade of more than a few hundred entities as the whole registry.
func (b Bump) reach(r *registry) int {
	if b.EntityID == "" || b.Cascade && r.dependents.Len() > 0 {
		return r.entities
	}
	moved := []string{b.EntityID}
	for i := 0; b.Cascade && i < len(moved); i++ {
		for child := range childrenOf(r.linked, moved[i]) {
			if moved = append(moved, child); len(moved) > typicalReach {
				return r.entities
			}
		}
	}
	return len(moved)
}
