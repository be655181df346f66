package fsm

// A reachingOp may change more than one entity. reach estimates how many, or the equivalent in work; see [View.Reach].
type reachingOp interface{ reach(r *registry) int }

// guessReach is the reach of a command that acts on an earlier transaction. Reading that transaction would cost too much for
// an estimate, so guessReach assumes a large release of up to 256 entities.
func (r *registry) guessReach() int { return min(r.entities, 256) }

// Oversized reports whether a command is a batch so large that the machine is certain to refuse it. [View.Plan] returns a
// refusal for such a batch at once, while the machine would take seconds.
func (v View) Oversized(c Command) bool { return v.s.isOversized(&c) }

// Reach quickly estimates how many entities a command may change. Nodes use it to limit the work in one log entry.
// An [View.Oversized] batch changes nothing, so its estimate is 0.
func (v View) Reach(c Command) int {
	if v.s.isOversized(&c) {
		return 0
	}
	if op, ok := c.Op.(reachingOp); ok {
		return max(1, op.reach(v.s.registryOrEmpty(c.Registry).registry))
	}
	return 1
}

func (b Batch) reach(r *registry) (sum int) {
	for _, request := range b.Requests {
		sum += request.reach(r)
	}
	return sum
}

// reach follows the cascade through groups, children and dependents, without choosing versions. To stay cheap, it gives up after
// maxReach entities and assumes the whole registry.
func (b Bump) reach(r *registry) int {
	const maxReach = 1024
	if b.EntityID == "" && b.Targets == nil { // a bump of all entities
		return r.entities
	}
	if r.isPlain(&b) {
		return 1
	}
	var moved []string
	seen := make(map[string]bool)
	add := func(id string) (keepGoing bool) {
		if s := r.live(id); s != nil && !seen[id] {
			for _, member := range r.members(s) {
				moved = append(moved, member.def.ID)
				seen[member.def.ID] = true
			}
		}
		return len(moved) <= maxReach
	}
	for _, t := range b.targets() {
		add(t.EntityID)
	}
	for i := 0; b.Cascade && i < len(moved); i++ { // moved is also the queue of a breadth-first search
		childrenOf(r.linked, moved[i])(add)
		r.dependentsOf(moved[i])(func(d dependent) bool { return add(d.def.ID) })
		if len(moved) > maxReach {
			return r.entities
		}
	}
	return len(moved)
}
