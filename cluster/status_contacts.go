package cluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/internal/node/readiness"
)

// A node that timed out recently gets a shorter timeout, so that a hung node does not delay every
// request. It may just be distant, so it periodically gets the full timeout again.
const (
	statusTimeout      = 400 * time.Millisecond
	shortStatusTimeout = 50 * time.Millisecond
	shortStatusPeriod  = 5 * time.Second
)

// Only a late reply tells a slow node from a hung one, so a status call outlives its caller.
const (
	statusCallLife = 10 * time.Second
	slowPeriod     = 15 * time.Second // how long a late reply counts

	// slowStatusTimeout must stay below a second, which is all that some callers allow.
	slowStatusTimeout = 800 * time.Millisecond
)

// apartRounds is how many rounds of the survey a voter must miss although the leader reaches it.
// One would not do, because the leader takes a round to notice that a voter has stopped.
const apartRounds = 2

// A contact is what the recent status calls have shown of another node.
type contact struct {
	timedOut     time.Time // when a caller last gave up after statusTimeout; zero after a timely reply
	repliedLate  time.Time // when a reply last arrived after statusTimeout
	stillLate    bool      // since then, no call has been answered or refused in time
	gaveUp       bool      // since then, a caller has waited for slowStatusTimeout in vain
	missedRounds int       // in a row, and since the last reply; see apartRounds
}

// timeout returns the time for a status call whose caller must not wait long.
func (c contact) timeout() time.Duration {
	if time.Since(c.timedOut) < shortStatusPeriod {
		return shortStatusTimeout
	}
	return statusTimeout
}

// patientTimeout is like timeout, but waits for a node that is known to be slow. Once such a wait
// has been in vain, the node may have stopped, so later callers do not wait until it replies again.
func (c contact) patientTimeout() time.Duration {
	if c.wasSlow() && !c.gaveUp {
		return slowStatusTimeout
	}
	return c.timeout()
}

func (c contact) wasSlow() bool { return time.Since(c.repliedLate) < slowPeriod }
func (c contact) isApart() bool { return c.missedRounds >= apartRounds }

// explainSilence says why a node that has not replied is probably running, or returns "".
func (c contact) explainSilence(asker string) string {
	switch {
	case c.stillLate && c.wasSlow():
		return "it is running, but answers too slowly to report its status; " +
			"wait for it, and if this persists, check its connection and its load"
	case c.isApart():
		return "it answers the leader, but not " + asker + "; check the network between the nodes"
	}
	return ""
}

// contacts holds a contact for each other node. It is safe for concurrent use.
type contacts struct {
	mu   sync.Mutex
	byID map[raft.ServerID]contact
}

func (cs *contacts) of(id raft.ServerID) contact {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.byID[id]
}

func (cs *contacts) update(id raft.ServerID, change func(*contact)) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byID == nil {
		cs.byID = make(map[raft.ServerID]contact)
	}
	c := cs.byID[id]
	change(&c)
	cs.byID[id] = c
}

// noteCall records how a status call has ended. responder is empty if nobody has replied.
func (cs *contacts) noteCall(id, responder raft.ServerID, took time.Duration) {
	cs.update(id, func(c *contact) {
		if responder == id {
			c.missedRounds = 0
		}
		switch {
		case took < statusTimeout && responder != "":
			c.timedOut, c.stillLate = time.Time{}, false
		case took < statusTimeout:
			c.stillLate = false
		case responder != "": // also another incarnation, whose reply shows that the disk was lost
			c.repliedLate = time.Now()
			c.stillLate, c.gaveUp = true, false
		}
	})
}

// noteTimeout records that a caller has stopped waiting. The short timeout does not count, or a
// distant node would never get the full one again.
func (cs *contacts) noteTimeout(id raft.ServerID, timeout time.Duration) {
	cs.update(id, func(c *contact) {
		switch timeout {
		case statusTimeout:
			c.timedOut = time.Now()
		case slowStatusTimeout:
			c.gaveUp = true
		}
	})
}

// noteAbsent records that a voter has not replied in a round of the survey.
func (cs *contacts) noteAbsent(id raft.ServerID, leaderReachesIt bool) {
	cs.update(id, func(c *contact) {
		if leaderReachesIt {
			c.missedRounds++
		} else {
			c.missedRounds = 0
		}
	})
}

// warnings returns a line for each voter that the leader reaches, but this node does not.
func (cs *contacts) warnings(voters []raft.Server) []string {
	var lines []string
	for _, voter := range voters {
		if cs.of(voter.ID).isApart() {
			lines = append(lines, fmt.Sprintf("it cannot reach %s at %s, so %s; check the network between them",
				nodeIDOf(voter.ID), voter.Address, readiness.NeedsLeader))
		}
	}
	return lines
}
