package fsm

// Planning a batch up to maxPlan takes seconds. The machine cannot avoid that, because its refusal must name the exact request
// that exceeds the limit. Before a batch reaches the log, though, a lower bound on its weight detects most such cases quickly.

// oversize returns a refusal if a batch is certain to exceed maxPlan, unless something else refuses it first. It returns
// nil for every batch that the machine accepts.
func (b Batch) oversize(r *registry) *Refusal {
	const maxChangeWeight = changeWeight + MaxEntityID + MaxText
	if r.freezes.top().Frozen || len(b.Requests)*r.entities <= maxPlan/maxChangeWeight { // refused as frozen, or too small to matter
		return nil
	}
	total := 0
	weights := make(map[string]int) // by the entity of a request, which is "" for all
	for i, request := range b.Requests {
		if request.EntityID != "" && r.live(request.EntityID) == nil {
			return nil // let the planner report the missing entity
		}
		if !request.Cascade || request.Scope == Release || request.From != "" || request.Targets != nil {
			continue // it might not move all linked children, and omitting it keeps the total a lower bound
		}
		if _, known := weights[request.EntityID]; !known {
			weights[request.EntityID] = r.leastWeight(request.EntityID)
		}
		total += weights[request.EntityID]
		if total > maxPlan {
			refusal := refusePlanSize()
			refusal.Item = i
			return refusal
		}
	}
	return nil
}

// leastWeight returns a lower bound for the weight of a cascade from an entity, or of a bump of all entities if id is "".
func (r *registry) leastWeight(id string) (weight int) {
	add := func(s *slot) { weight += changeWeight + len(s.def.ID) + len(s.def.DisplayName) }
	if id == "" {
		for s := range r.descendants() {
			add(s)
		}
		return weight
	}
	for moved := []string{id}; len(moved) > 0; moved = moved[1:] {
		for child := range childrenOf(r.linked, moved[0]) {
			// A cascade may skip an entity that it reaches through a dependency, or through that of its group.
			if s := r.live(child); len(s.def.DependsOn) == 0 && s.def.Group == nil {
				add(s)
				moved = append(moved, child)
			}
		}
	}
	return weight
}

// isOversized reports whether the machine is certain to refuse a command, either as too large or for an error that planning finds.
// It reports false if the idempotency key is in use, because the batch may have been accepted when the registry was smaller.
func (s *state) isOversized(c *Command) bool {
	batch, ok := c.Op.(Batch)
	if !ok {
		return false
	}
	r, refusal := s.lookup(c)
	if refusal != nil || batch.oversize(r) == nil {
		return false
	}
	return s.authorize(c) == nil && !s.mayHaveKey(c)
}
