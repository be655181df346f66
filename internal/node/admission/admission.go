// Package admission keeps the requests of a node within its memory.
//
// The room of a node is the memory that its state leaves free. Whatever is about to need much of it first estimates that cost, and
// holds a [Claim] for it on the node's one [Budget]. There are two owners of claims:
//
//   - Package httpapi claims for a body while it arrives and is served, for the changes of a command that may make many, and for
//     a large response while it is sent.
//   - Package cluster claims for a large command that a follower has forwarded to the leader, until it is applied.
//
// Nothing claims for a replicated entry, because a node must apply it in any case. Instead, the cost of a body includes its entry, and
// is about twice what either the request or the entry needs. The requests of a node thus fill half of its room. The other half is for
// the one entry that it is applying, which a node with the same room has admitted. Nodes with different memory break that argument.
//
// These invariants hold:
//
//  1. A cost above [Budget.Room] can never be served. That depends on the memory and the state, but neither on other requests nor
//     on the soft limit.
//  2. The claims of a class fit into its share of the room, unless there is only one. So a request that is alone is always admitted.
//  3. Ordinary requests have a reserve that large ones cannot take, and responses have a share of their own.
//  4. The budget never blocks. A refused claim is released in the same step, so requests that grow at the same time cannot all be refused.
//
// Memory is one of several resources that a node can run out of. docs/decisions/0038-overload.md lists them all.
package admission

import "sync"

// A Class is a kind of claim that has its own share of the room.
type Class int

// The classes of claims.
const (
	Ordinary Class = iota // a body of up to [OrdinaryBytes], or changes that cost no more than that
	Large                 // a larger body or command, or more changes
	Response              // a response of more than [OrdinaryBytes] to a query
	classes
)

// OrdinaryBytes is the size up to which a body, a command or a response is not large.
const OrdinaryBytes = 1 << 20

// A Budget accounts for the memory of one node. It is safe for concurrent use. The zero value admits everything.
type Budget struct {
	Memory    int64 // the bytes for the state and the requests together; 0 if unknown
	SoftLimit int64 // large requests take turns to stay below it, as far as they can; 0 for none

	mu   sync.Mutex
	held [classes]int64 // the sum of the claims
}

const unlimited = 1 << 62

// Room returns the highest cost that the node can serve beside a state of the given size.
//
// It is at least an eighth of the memory. An operator can raise state-limit until the size of the state, which overstates its heap,
// exceeds the memory. Such a node still serves bumps, so it must not refuse every batch and every ordinary body.
func (b *Budget) Room(state int64) int64 {
	if b.Memory == 0 {
		return unlimited
	}
	return max(b.Memory-state, b.Memory/8)
}

// SoftRoom is like [Budget.Room], but also respects the soft limit. It is for work that can wait, such as that of watchers.
func (b *Budget) SoftRoom(state int64) int64 {
	soft := Budget{Memory: b.SoftLimit}
	return min(b.Room(state), soft.Room(state))
}

// maxReserve limits the reserve for ordinary requests, which is otherwise an eighth of the room.
const maxReserve = 64 << 20

// fits reports whether a new claim fits beside the others. The reserve and the responses come on top of the room, because the
// costs of requests are overestimates, and a node rarely needs all of them at once.
func (b *Budget) fits(class Class, cost, state int64) bool {
	room := b.Room(state)
	reserve := min(room/8, maxReserve)
	if b.SoftLimit > 0 {
		room = min(room, b.SoftLimit-state)
	}
	var others, share int64
	switch class {
	case Ordinary: // it may also use what large requests leave
		others, share = b.held[Ordinary], max(reserve, room-b.held[Large])
	case Large:
		others, share = b.held[Large]+max(b.held[Ordinary]-reserve, 0), room
	case Response:
		others, share = b.held[Response], max(reserve, room/2)
	}
	return others == 0 || others+cost <= share
}

// Held returns the sum of the claims of a class.
func (b *Budget) Held(class Class) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held[class]
}

// A Claim is the memory that one request holds. The zero value holds nothing. Only one goroutine may use it.
type Claim struct {
	class Class
	cost  int64
}

// Cost returns the bytes that the claim holds.
func (c *Claim) Cost() int64 { return c.cost }

// Hold replaces a claim with one for cost, and reports whether that fits beside the others. If it does not, the claim
// holds nothing afterwards. Hold does not compare cost with [Budget.Room], because the owners respond to that in different ways.
func (b *Budget) Hold(c *Claim, class Class, cost, state int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held[c.class] -= c.cost
	*c = Claim{}
	if !b.fits(class, cost, state) {
		return false
	}
	b.held[class] += cost
	*c = Claim{class, cost}
	return true
}

// Release gives the memory of a claim back. It does nothing if the claim is empty.
func (b *Budget) Release(c *Claim) {
	if c.cost == 0 { // as for nearly all requests, which need not share a lock
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held[c.class] -= c.cost
	*c = Claim{}
}
