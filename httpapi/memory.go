package httpapi

import (
	"bytes"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
)

// This file estimates the memory that a request needs, and claims it. Package admission has the rules and their reasons.

// The costs are bytes of memory. The length of a body says little by itself: 4 MB of small entities need as much as 20 MB of text.
const (
	costPerByte   = 12
	costPerValue  = 50   // such as the key or the value of a label
	costPerItem   = 1536 // an object in a list of the body, such as an entity
	costPerChange = 600  // that a command plans or makes
	costPerName   = 3    // for each byte of the id and the display name in such a change

	// A byte needs this much while the buffer for the body grows. White space needs no more than that.
	costPerArrivedByte = 3

	// The factors add up to too much if a body is dense in every respect. This cap also keeps the manual's promises: a node of
	// the recommended size has room for a file of 10 MiB, and 40 times the size of a larger one is enough.
	maxCostPerByte = 33
	promisedFile   = 10 << 20

	// A body up to this size is neither measured nor refused for its size, so that a plain bump pays nothing for all this.
	smallBody = 64 << 10
)

// A bodyMeter estimates the cost of a JSON text from its bytes, without keeping them. The decoder reports invalid JSON later.
type bodyMeter struct {
	size, sum         int64 // sum is the cost without its cap
	depth, items      int
	inString, escaped bool

	// These count bytes, for fileSize.
	names      int64 // in the names of fields
	itemValues int64 // in the strings and other plain values of items
	token      int64 // since the last delimiter
}

// The depths of objects in a body.
const (
	itemDepth  = 3 // the body, a list, and the object
	labelDepth = 4 // the names in such an object are data
)

func (m *bodyMeter) add(text []byte) {
	m.size += int64(len(text))
	m.sum += costPerByte * int64(len(text))
	for _, b := range text {
		m.token++
		switch {
		case m.escaped:
			m.escaped = false
		case b == '"':
			m.inString = !m.inString
		case m.inString:
			m.escaped = b == '\\'
		case b <= ' ':
			m.sum -= costPerByte - costPerArrivedByte
		case b == ',' || b == ':':
			m.endToken(b)
			m.sum += costPerValue
		case b == '}' || b == ']':
			m.endToken(b)
			m.depth--
		case b == '{' || b == '[':
			m.token = 0
			m.depth++
			if m.depth == itemDepth && m.items < fsm.MaxEntities { // the decoder stops there
				m.items++
				m.sum += costPerItem
			}
		}
	}
}

func (m *bodyMeter) endToken(delimiter byte) {
	const maxName = int64(len(`"apiEndpointPrefix":`))
	switch {
	case delimiter == ':' && m.depth != labelDepth:
		m.names += min(m.token, maxName)
	case m.depth == itemDepth:
		m.itemValues += m.token
	}
	m.token = 0
}

// fileSize estimates the smallest file from which a client can have made the body. Clients send every field of an entity, and
// repeat its id as the display name. They thus add names, and up to half of an entity's plain values. Both are cheap to decode.
func (m *bodyMeter) fileSize() int64 { return m.size - m.names - m.itemValues/2 }

func (m *bodyMeter) cost() int64 {
	if m.fileSize() <= promisedFile {
		return min(m.sum, maxCostPerByte*promisedFile)
	}
	return min(m.sum, maxCostPerByte*m.size)
}

// An arrivingBody collects a body for as long as the node has memory for it, and measures it to its end.
// Until then it claims only what it has received, so a slow client cannot reserve the room by announcing a large body.
type arrivingBody struct {
	c     *call
	meter bodyMeter
	text  *bytes.Buffer // nil once the body has been refused
}

func (b *arrivingBody) Write(part []byte) (int, error) {
	b.meter.add(part)
	if b.text != nil && b.claim(costPerArrivedByte*b.meter.size) {
		b.text.Write(part)
	} else {
		b.text = nil
	}
	return len(part), nil
}

// claim reports whether the request may go on, and holds cost if so.
func (b *arrivingBody) claim(cost int64) bool {
	switch {
	case b.meter.size <= smallBody:
		return true
	case b.meter.cost() > b.c.s.freeMemory():
		b.c.releaseMemory()
		return false
	case max(b.meter.size, b.c.r.ContentLength) <= admission.OrdinaryBytes:
		return b.c.holdMemory(admission.Ordinary, cost)
	}
	return b.c.holdMemory(admission.Large, cost)
}

// readWithinMemory reads a body, and claims the memory for serving it. It also reads a body that it refuses. The size that would fit
// depends on all of it, and many clients would not see a response while they are still sending.
func (c *call) readWithinMemory(r io.Reader) ([]byte, error) {
	b := &arrivingBody{c: c, text: new(bytes.Buffer)}
	if _, err := io.Copy(b, r); err != nil {
		return nil, err
	}
	if b.text != nil && b.claim(b.meter.cost()) {
		return b.text.Bytes(), nil
	}
	room := c.s.freeMemory()
	if b.meter.cost() <= room {
		return nil, memoryInUse()
	}
	const margin = 0.9                                                            // the size is rounded, and the parts of a body differ
	fits := margin * float64(b.meter.size) * float64(room) / float64(b.meter.sum) // a smaller body may not reach the cap
	advice := "split it"
	if c.operation == "apply" {
		advice += ", and apply the parts without --prune"
	}
	message := fmt.Sprintf("this node has memory for about %s of such a body: %s, or give every node more memory",
		humanize.Bytes(uint64(fits)), advice)
	return nil, failureOf(c.exceedsMemory(message)) // readBody would blame any other error on the connection
}

// exceedsMemory returns the error for a write that needs more memory than the state leaves. If its idempotency key is stored, the
// write may be a retry whose first attempt has taken that memory, so the client must not conclude that nothing was applied.
func (c *call) exceedsMemory(message string) error {
	f := &failure{code: client.CodePayloadTooLarge, message: message}
	key := c.r.Header.Get("Idempotency-Key")
	if key == "" {
		return f
	}
	c.releaseMemory()
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable}) // another node may have served the first attempt
	if err != nil {
		return err
	}
	leave, err := c.enterSlow()
	if err != nil {
		return err
	}
	defer leave()
	if view.HasKey(c.registry, key) {
		return f.afterEarlierAttempt()
	}
	return f
}

// holdChanges claims the memory for the changes of a write or a dry run, because a short body can ask for many. Their number is an
// upper bound, so it is no reason for a 413.
func (c *call) holdChanges(view fsm.View, cmd fsm.Command) error {
	const (
		fewChanges   = 256                                      // as many as [fsm.View.Reach] assumes for a commit
		ordinaryCost = maxCostPerByte * admission.OrdinaryBytes // about what a dense ordinary body costs
	)
	if r, ok := view.Registry(c.registry); ok && cmd.Kind() == fsm.KindBump && r.Len() <= fewChanges {
		return nil // a bump moves each entity at most once, so its cascade need not be followed
	}
	changes := int64(view.Reach(cmd))
	if changes <= fewChanges {
		return nil
	}
	class := admission.Ordinary
	if costPerChange*changes > ordinaryCost || c.bodyBytes > admission.OrdinaryBytes {
		class = admission.Large
	}
	if !c.holdMemory(class, max(costPerChange*changes, c.claim.Cost())) {
		return memoryInUse()
	}
	return nil
}

// refuseCostlyBatch refuses a batch that would make more changes than the node has memory for. Only the plan can tell, and
// planning is expensive, so it first rules out the batches that are certain to fit.
func (c *call) refuseCostlyBatch(cmd fsm.Command) error {
	const maxCostPerChange = costPerChange + costPerName*(fsm.MaxEntityID+fsm.MaxText)
	if cmd.Kind() != fsm.KindBatch {
		return nil
	}
	view, room := c.s.node.View(), c.s.freeMemory()
	if maxCostPerChange*int64(view.Reach(cmd)) <= room {
		return nil
	}
	unconditional := cmd
	unconditional.IfMatch = nil                                    // the view may be stale
	plan, _ := view.WithContext(c.r.Context()).Plan(unconditional) // a refusal has no changes, and is left to the state machine
	cost := int64(0)
	for _, change := range plan.Changes {
		cost += int64(costPerChange + costPerName*(len(change.EntityID)+len(change.DisplayName)))
	}
	if cost <= room {
		return c.r.Context().Err() // if the caller has gone, the plan was not finished
	}
	if view.Repeats(cmd) { // the first attempt may have taken the room, and a 413 would say that it was not applied
		return nil
	}
	changes := int64(len(plan.Changes))
	message := fmt.Sprintf("the batch makes %d changes, but this node has memory for about %d: split it, or give every node more memory",
		changes, changes*room/cost)
	return c.exceedsMemory(message)
}

// holdResponse replaces the claim of a request with one for its response. A slow client keeps a response in memory long after the query
// has left its place. Only a slow query can be refused here: a write has happened by now, and a backup must stay complete.
func (c *call) holdResponse(resp *response) error {
	size := int64(cap(resp.body))
	switch {
	case c.wasSlow && size > admission.OrdinaryBytes:
		if !c.holdMemory(admission.Response, size) {
			return memoryInUse()
		}
	case resp.stream == nil: // a stream still needs the result, which the claim covers
		c.releaseMemory()
	}
	return nil
}

// awaitResponseMemory waits briefly until it can claim the memory for a later part of a response.
func (c *call) awaitResponseMemory(size int64) error {
	const patience, retryEvery = 5 * time.Second, 50 * time.Millisecond
	timeout := time.After(patience)
	for !c.holdMemory(admission.Response, size) {
		select {
		case <-time.After(retryEvery):
		case <-timeout:
			return memoryInUse()
		case <-c.r.Context().Done():
			return c.r.Context().Err()
		}
	}
	return nil
}

func (s *Server) freeMemory() int64 { return s.memory.Room(s.node.View().Size()) }

func (c *call) holdMemory(class admission.Class, cost int64) bool {
	return c.s.memory.Hold(&c.claim, class, cost, c.s.node.View().Size())
}

func (c *call) releaseMemory() { c.s.memory.Release(&c.claim) }

func memoryInUse() error {
	return &failure{code: client.CodeTooManyRequests, message: "other large requests are using this node's memory; try again shortly"}
}
