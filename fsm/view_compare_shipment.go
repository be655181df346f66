package fsm

import "slices"

// A shipment is what one version of a product has: its pins at any depth, and their lines of predecessors (see [Difference]).
// The lines can be long, so they are followed only as far down as a question requires.
type shipment struct {
	c    *comparison
	has  map[componentVersion]bool // the pins, and their predecessors down to the tips
	tips map[string][]ledgerEntry  // by latest id; nested products can pin several versions of one component
}

// A componentVersion identifies a version regardless of renames and spelling.
type componentVersion struct{ latestID, key string }

func (c *comparison) shipmentOf(product *ledgerEntry) shipment {
	s := shipment{c, make(map[componentVersion]bool), make(map[string][]ledgerEntry)}
	for pin, e := range c.allPins(product) {
		s.has[pin] = true
		s.tips[pin.latestID] = append(s.tips[pin.latestID], e)
	}
	return s
}

// hasLost reports whether an earlier version of the product introduced a pin that the shipment lacks. The notes of that version may
// then describe a change that is not shipped.
//
// For example, shop 1.0.1 moves auth to the hotfix 1.2.1, shop 1.1.0 keeps that pin, and shop 1.2.0 moves to auth 1.3.0, which is
// older than the hotfix. Shop 1.2.0 has lost 1.0.1. It has not lost 1.1.0, whose notes are about something else.
func (s shipment) hasLost(earlier *ledgerEntry) bool {
	if len(s.tips) == 0 {
		return false
	}
	var lacking []componentVersion
	for pin := range s.c.allPins(earlier) {
		if s.lacks(pin) {
			lacking = append(lacking, pin)
		}
	}
	if lacking == nil {
		return false
	}
	inherited := s.c.allPins(new(s.c.predecessor(earlier)))
	return slices.ContainsFunc(lacking, func(pin componentVersion) bool { return inherited[pin].state == 0 })
}

// lacks reports whether the shipment has the component of a pin, but only in versions that do not follow that pin.
func (s shipment) lacks(pin componentVersion) bool {
	tips := s.tips[pin.latestID]
	for i := range tips {
		for tips[i].key > pin.key && !s.c.mustStop() {
			tips[i] = s.c.predecessor(&tips[i])
			s.has[componentVersion{pin.latestID, tips[i].key}] = true
		}
	}
	return len(tips) > 0 && !s.has[pin]
}

// allPins returns the versions that a product contains, at any depth.
func (c *comparison) allPins(product *ledgerEntry) map[componentVersion]ledgerEntry {
	r := c.registry
	all := make(map[componentVersion]ledgerEntry)
	for queue := r.ledger.contents(product); len(queue) > 0 && !c.mustStop(); queue = queue[1:] {
		c.steps++
		e := r.findNamed(queue[0])
		pin := componentVersion{r.latest(e.id), e.key}
		if _, seen := all[pin]; !seen && e.state != 0 {
			all[pin] = e
			queue = append(queue, r.ledger.contents(&e)...)
		}
	}
	return all
}

// predecessor returns the version that e follows, or the zero entry.
func (c *comparison) predecessor(e *ledgerEntry) ledgerEntry {
	line := releaseLine{tip: *e}
	for lower := range c.registry.versionsDownFrom(e) {
		c.steps++
		if !lower.is(e) && !c.registry.isHidden(&lower) && line.extend(&lower) {
			return lower
		}
	}
	return ledgerEntry{}
}
