package feed

import (
	"container/list"
	"sync"
	"time"
)

// A Budget bounds the memory of the transactions that watchers are sending, however many positions they are at. It is safe for
// concurrent use.
//
// A cursor holds its portion from the moment it has read it, before anything is encoded, until it asks for the next one. An item
// counts once in a class, however many cursors hold it. A portion of up to freeWeight does not count at all, so small transactions
// never wait. The two classes have separate shares, and stay within them in different ways:
//
//   - A cursor that is catching up waits. If its share is full, it drops what it has read and joins the queue. Once admitted, it has a
//     turn, during which it passes the queue and may use a reserve. Otherwise, a fast watcher would wait behind the slow ones
//     before each event.
//   - A live cursor, which has been up to date, never waits. If its share is full, the live watchers that are slow are evicted.
//     They reconnect, and then catch up.
//
// A portion is admitted while the share is not yet full, so any transaction can be sent, and a share is exceeded by one portion.
// The live share is exceeded by two, and by what arrives until slow watchers are gone.
type Budget struct {
	room  func() int64  // the memory that the node's state leaves free
	reads chan struct{} // has a value for each read of the history by a cursor that is catching up

	mu      sync.Mutex
	held    [classes]int64       // the weight of the items with holders; for catchingUp, also that of the admitted tickets
	queue   list.List            // the tickets that have not been admitted, oldest first
	tickets map[position]*ticket // those in the queue
	newest  bool                 // which end of the queue is admitted next
	sending map[*claim]send      // the live claims that hold a portion
	stalled map[*claim]struct{}  // the claims to evict as soon as a cursor has to wait
}

// A send is a portion that a live watcher is sending.
type send struct {
	began  time.Time
	weight int64
}

// A class is a kind of cursor that has its own share.
type class int

const (
	catchingUp class = iota
	live
	classes
)

// The shares, as divisors of the room. Weights are upper bounds, so the memory is usually about a third less.
const (
	queueDivisor = 3  // for the cursors that are catching up
	turnDivisor  = 12 // the reserve on top of that
	liveDivisor  = 6
)

const (
	freeWeight  = 32 << 10
	turnLength  = 10 * time.Second
	slowSend    = time.Second // a live watcher that needs longer for a portion can be evicted
	readsAtOnce = 4           // a read takes memory before its weight is known
)

// NewBudget returns a budget for the watchers of a node. room returns the memory that the node's state leaves free.
func NewBudget(room func() int64) *Budget {
	return &Budget{
		room: room, reads: make(chan struct{}, readsAtOnce),
		tickets: make(map[position]*ticket), sending: make(map[*claim]send), stalled: make(map[*claim]struct{}),
	}
}

// Held returns the bytes that cursors hold.
func (b *Budget) Held() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held[catchingUp] + b.held[live]
}

// A claim is one cursor's part in a budget. Only the cursor's goroutine uses its fields, except for evict.
type claim struct {
	budget  *Budget // nil for no limit
	evict   func()
	items   []*Item // what it holds
	class   class   // of items
	ticket  *ticket // nil unless the cursor waits, or was admitted and has not read again yet
	turnEnd time.Time
}

// A position is a place in the history of a registry.
type position struct {
	topic *topic
	after uint64
}

// A ticket is a place in the queue. All cursors at one position share it, because they will share their portion.
type ticket struct {
	position
	weight   int64
	cursors  int
	element  *list.Element // in the queue; nil once admitted
	admitted chan struct{} // closed then
}

// isQueued reports whether the cursor is waiting to be admitted.
func (c *claim) isQueued() bool {
	if c.ticket == nil {
		return false
	}
	select {
	case <-c.ticket.admitted:
		return false
	default:
		return true
	}
}

// hold claims a portion, and reports whether the cursor may send it. The claim must hold nothing.
func (c *claim) hold(p *portion, class class) bool {
	b := c.budget
	if b == nil || p.weight <= freeWeight {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var added int64
	for _, item := range p.items {
		if item.holders[class] == 0 {
			added += int64(item.weight)
		}
	}
	if class == live {
		if added > 0 && b.isLiveShareFull() {
			b.evictSlow()
		}
		b.sending[c] = send{began: time.Now(), weight: int64(p.weight)}
	} else if !c.mayHold(added) {
		return false
	}
	for _, item := range p.items {
		item.holders[class]++
	}
	b.held[class] += added
	c.items, c.class = p.items, class
	return true
}

// mayHold reports whether a cursor that is catching up may hold a portion. added is the weight of
// the items that nobody holds yet. The budget's mutex must be held.
//
// Items that others hold already cost no memory, but each new holder keeps them claimed for longer.
// While anyone waits, they therefore need a turn too, or the share might never be released.
func (c *claim) mayHold(added int64) bool {
	if c.takeTurn() {
		return true
	}
	return added == 0 && (c.budget.queue.Len() == 0 || time.Now().Before(c.turnEnd))
}

// takeTurn reports whether a cursor that is catching up may add a portion to its share. The budget's mutex must be held.
func (c *claim) takeTurn() bool {
	b, now := c.budget, time.Now()
	held, room := b.held[catchingUp], b.room()
	wasAdmitted := c.ticket != nil && !c.isQueued()
	if wasAdmitted || held <= room/queueDivisor {
		c.turnEnd = now.Add(turnLength)
		return true
	}
	return now.Before(c.turnEnd) && held <= room/queueDivisor+room/turnDivisor
}

// isLiveShareFull leaves out the heaviest portion, so that one huge event evicts nobody. b.mu must be held.
func (b *Budget) isLiveShareFull() bool {
	excess := b.held[live] - b.room()/liveDivisor
	for _, s := range b.sending {
		if s.weight >= excess {
			return false
		}
	}
	return excess > 0
}

// evictSlow evicts the live watchers that have been sending one portion for too long. b.mu must be held.
func (b *Budget) evictSlow() {
	for c, s := range b.sending {
		if time.Since(s.began) >= slowSend {
			delete(b.sending, c)
			c.evict()
		}
	}
}

// release gives the portion back.
func (c *claim) release() {
	if c.items == nil {
		return
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, item := range c.items {
		item.holders[c.class]--
		if item.holders[c.class] == 0 {
			b.held[c.class] -= int64(item.weight)
		}
	}
	c.items = nil
	delete(b.sending, c)
	delete(b.stalled, c)
	b.advance()
}

// joinQueue gives the claim a ticket for a portion of the given weight.
func (c *claim) joinQueue(at position, weight int) {
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.tickets[at]
	if t == nil {
		t = &ticket{position: at, weight: int64(weight), admitted: make(chan struct{})}
		t.element = b.queue.PushBack(t)
		b.tickets[at] = t
	}
	t.cursors++
	c.ticket = t
	b.advance()
}

// returnTicket gives up the claim's ticket, if it has one. All cursors that wait at one position
// share a ticket, so only the last one to return it frees what the ticket occupies: a place in the
// queue or, once the ticket is admitted, the memory that was set aside for its portion.
func (c *claim) returnTicket() {
	b, t := c.budget, c.ticket
	if t == nil {
		return
	}
	c.ticket = nil
	b.mu.Lock()
	defer b.mu.Unlock()
	t.cursors--
	switch {
	case t.cursors > 0:
		// Other cursors still use the ticket.
	case t.element != nil:
		// The ticket is still in the queue, so no memory was set aside for it.
		b.dequeue(t)
	default:
		// The ticket was admitted. Free its memory, which may admit the next tickets.
		b.held[catchingUp] -= t.weight
		b.advance()
	}
}

// stall lets the budget evict the claim as soon as a cursor waits for its memory.
func (c *claim) stall() {
	if c.items == nil || c.class == live {
		return
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stalled[c] = struct{}{}
	b.advance()
}

// advance admits tickets until the share is full. If some remain, it evicts the stalled watchers. b.mu must be held.
//
// It alternates between the ends of the queue. So a watcher that arrives behind hundreds of stalled ones need not wait until each
// of them has timed out, and watchers that keep arriving cannot starve the oldest.
func (b *Budget) advance() {
	for b.queue.Len() > 0 && b.held[catchingUp] <= b.room()/queueDivisor {
		next := b.queue.Front()
		if b.newest {
			next = b.queue.Back()
		}
		b.newest = !b.newest
		t := next.Value.(*ticket)
		b.dequeue(t)
		b.held[catchingUp] += t.weight
		close(t.admitted)
	}
	if b.queue.Len() > 0 {
		for c := range b.stalled {
			c.evict()
		}
		clear(b.stalled)
	}
}

func (b *Budget) dequeue(t *ticket) {
	b.queue.Remove(t.element)
	t.element = nil
	delete(b.tickets, t.position)
}
