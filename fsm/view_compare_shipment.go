package fsm

import "slices"

// maxShipmentSteps bounds the versions and pins that one comparison looks at to find lost pins. It is separate from maxCompareSteps,
// so that this search never truncates the notes.
const maxShipmentSteps = 500_000

func (c *comparison) canCheckPins() bool {
	return c.shipmentSteps < maxShipmentSteps && c.state.interrupted() == nil
}

// A shipment is what one version of a product has: its pins at any depth, and their lines of predecessors (see [Difference]).
// The lines can be long, so they are followed only as far down as a question requires.
type shipment struct {
	c           *comparison
	hasContents bool
	has         map[componentVersion]bool // the pins, and their predecessors down to the tips
	tips        map[string][]ledgerEntry  // by latest id; nested products can pin several versions of one component
}

// A componentVersion identifies a version regardless of renames and spelling.
type componentVersion struct{ latestID, key string }

func (c *comparison) identify(e *ledgerEntry) componentVersion {
	return componentVersion{c.registry.latest(e.id), e.key}
}

func (c *comparison) shipmentOf(product *ledgerEntry) shipment {
	pins, has := c.allPins(product)
	tips := make(map[string][]ledgerEntry)
	for _, e := range pins {
		id := c.registry.latest(e.id)
		tips[id] = append(tips[id], e)
	}
	return shipment{c, c.registry.ledger.hasContents(product), has, tips}
}

// mayHaveLost is like [shipment.hasLost], but also reports true if there were too many pins to check.
func (s shipment) mayHaveLost(earlier *ledgerEntry) bool {
	if !s.hasContents || !s.c.registry.ledger.hasContents(earlier) {
		return false
	}
	if s.c.canCheckPins() && s.hasLost(earlier) {
		return true
	}
	return !s.c.canCheckPins() // hasLost may have reached the limit
}

// hasLost reports whether an earlier version of the product introduced a pin that the shipment lacks. The notes of that version may
// then describe a change that is not shipped.
//
// For example, shop 1.0.1 moves auth to the hotfix 1.2.1, shop 1.1.0 keeps that pin, and shop 1.2.0 moves to auth 1.3.0, which is
// older than the hotfix. Shop 1.2.0 has lost 1.0.1. It has not lost 1.1.0, whose notes are about something else.
func (s shipment) hasLost(earlier *ledgerEntry) bool {
	pins, _ := s.c.allPins(earlier)
	lacking := slices.DeleteFunc(pins, func(e ledgerEntry) bool { return !s.lacks(s.c.identify(&e)) })
	if len(lacking) == 0 {
		return false
	}
	_, inherited := s.c.allPins(new(s.c.predecessor(earlier)))
	return slices.ContainsFunc(lacking, func(e ledgerEntry) bool { return !inherited[s.c.identify(&e)] })
}

// lacks reports whether the shipment has the component of a pin, but only in versions that do not follow that pin.
func (s shipment) lacks(pin componentVersion) bool {
	tips := s.tips[pin.latestID]
	for i := range tips {
		for tips[i].key > pin.key && s.c.canCheckPins() {
			tips[i] = s.c.predecessor(&tips[i])
			s.has[componentVersion{pin.latestID, tips[i].key}] = true
		}
	}
	return len(tips) > 0 && !s.has[pin]
}

// allPins returns the versions that a product contains at any depth, both as a list and as a set.
func (c *comparison) allPins(product *ledgerEntry) (list []ledgerEntry, set map[componentVersion]bool) {
	r := c.registry
	set = make(map[componentVersion]bool)
	for queue := r.ledger.contents(product); len(queue) > 0 && c.canCheckPins(); queue = queue[1:] {
		c.shipmentSteps++
		e := r.findNamed(queue[0])
		if pin := c.identify(&e); !set[pin] && e.exists() {
			set[pin] = true
			list = append(list, e)
			queue = append(queue, r.ledger.contents(&e)...)
		}
	}
	return list, set
}

// predecessor returns the version that e follows, or the zero entry.
func (c *comparison) predecessor(e *ledgerEntry) ledgerEntry {
	line := c.registry.lineFrom(e)
	for lower := range c.registry.versionsDownFrom(e) {
		c.shipmentSteps++
		if !lower.is(e) && !c.registry.isDuplicate(&lower) && line.extend(&lower) {
			return lower
		}
	}
	return ledgerEntry{}
}
