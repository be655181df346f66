package cluster

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// The timestamps of the log never decrease, so one entry from the future would move the cluster there for good. Calendar
// versions would be wrong, and every token that expires would have expired. A clock that is behind does no lasting harm:
// the timestamps stand still while it leads.
//
// A leader therefore distrusts its clock only if that is ahead of all others. It never adopts a later time than its own,
// and it neither refuses a write nor steps down because of a clock.

// clockTolerance is how far a clock may differ from those of the other voters.
const clockTolerance = time.Minute

// witnessesToOutvote is how many other voters it takes to tell that this node's clock is the wrong one.
const witnessesToOutvote = 2

// clockGuard supplies the time of log entries. It is safe for concurrent use.
type clockGuard struct {
	own     func() time.Time           // see [Config.Clock]
	checked atomic.Pointer[clockCheck] // nil until the first check; written by check
}

// A clockCheck is the result of comparing this node's clock with those of the other voters.
type clockCheck struct {
	witnesses int // other voters that have reported a time; if there are none, the other fields are zero

	at      time.Time     // when it was made, on the monotonic clock
	trusted time.Time     // the time of day then, by this node's clock unless that was too far ahead
	latest  time.Time     // the same by the clock that was furthest ahead, which may be this node's
	ahead   time.Duration // of the latest other clock; negative if behind the earliest, and 0 between the two
}

// Now returns the time by which the node decides whether a token has expired. That is the time of its own clock, unless at
// least two other voters have reported a time and its own is far ahead of them all. So one clock that is ahead locks nobody
// out, and one clock that is behind does not make other nodes accept expired tokens.
func (n *Node) Now() time.Time {
	if last := n.clock.checked.Load(); last != nil && last.witnesses >= witnessesToOutvote {
		return n.clock.now()
	}
	return n.clock.own()
}

// ClockDoubt says in which direction [Node.Now] may be wrong. A node with such a doubt must neither refuse a token because
// of the time, nor accept it on the word of one other clock. It sends the caller to another node.
type ClockDoubt struct{ Ahead, Behind bool }

// doubt returns the doubts that remain after the correction that [Node.Now] makes.
//
// Suppose that this node's clock says 15:00, and a caller presents a token that expires at 13:00:
//
//  1. Two other voters report 12:00. They outvote this node, so Now returns 12:00 and the token is valid. No doubt remains.
//  2. Only one other voter responds, and reports 12:00. Either clock could be the wrong one. Believing the other voter might
//     revive an expired token, so Now returns 15:00. But rejecting the token might lock out a valid caller, so Ahead is set,
//     and the caller is sent to another node. A log entry still gets 12:00, because an early timestamp does no lasting harm.
//  3. The other voters report 18:00. A node never adopts a later time, so Now returns 15:00. The token has expired by every
//     clock. But an OIDC token that was issued at 17:59 would seem to come from the future, so Behind is set.
//
// Before its first check, the node cannot tell these cases apart, so it has both doubts.
func (g *clockGuard) doubt() ClockDoubt {
	last := g.checked.Load()
	if last == nil {
		return ClockDoubt{Ahead: true, Behind: true}
	}
	excess := g.own().Round(0).Sub(g.now()) // unlike last.ahead, it includes a jump since the check
	return ClockDoubt{Ahead: last.witnesses < witnessesToOutvote && excess > clockTolerance, Behind: last.ahead < -clockTolerance}
}

func (g *clockGuard) isChecked() bool { return g.checked.Load() != nil }

// check compares the clock with the times that the other voters have reported.
// The node goes on trusting its own clock, unless that is more than clockTolerance ahead of the latest other one.
func (g *clockGuard) check(reports map[raft.ServerID]report) {
	var theirs []time.Time
	for _, r := range reports {
		if r.Time != 0 { // trusting a missing time would make expired tokens valid
			theirs = append(theirs, time.UnixMilli(r.Time).Add(time.Since(r.received)))
		}
	}
	if len(theirs) == 0 {
		g.checked.Store(&clockCheck{})
		return
	}
	result := &clockCheck{witnesses: len(theirs), at: time.Now()}
	own := g.own().Round(0) // without its monotonic reading, which would hide a jump
	earliest, latest := slices.MinFunc(theirs, time.Time.Compare), slices.MaxFunc(theirs, time.Time.Compare)
	result.trusted, result.latest = own, latest
	switch {
	case own.After(latest):
		result.ahead, result.latest = own.Sub(latest), own
	case own.Before(earliest):
		result.ahead = own.Sub(earliest)
	}
	if result.ahead > clockTolerance {
		result.trusted = latest
	}
	g.checked.Store(result)
}

// now returns the time of the node's clock, unless that is later than the last check allows. So a forward jump of the clock
// counts only after the next check.
func (g *clockGuard) now() time.Time {
	own, last := g.own(), g.checked.Load()
	if last == nil || last.witnesses == 0 {
		return own
	}
	if allowed := last.trusted.Add(time.Since(last.at)); own.After(allowed) {
		return allowed
	}
	return own
}

// stamp returns the timestamp of the entry that follows one with the given timestamp, in Unix milliseconds. Time stands
// still until the first check, because a timestamp from the future could never be taken back. The first entry of a cluster,
// for which previous is 0, has to use the clock.
func (g *clockGuard) stamp(previous int64) int64 {
	if !g.isChecked() && previous > 0 {
		return previous
	}
	return max(g.now().UnixMilli(), previous)
}

// ahead returns by how much the clock was ahead of all other voters at the last check. It is negative if the clock was behind.
func (g *clockGuard) ahead() time.Duration {
	if last := g.checked.Load(); last != nil {
		return last.ahead
	}
	return 0
}

// stateAhead returns by how much the last timestamp of the log is ahead of every voter's clock, or 0.
func (g *clockGuard) stateAhead(stamp int64) time.Duration {
	ahead := time.UnixMilli(stamp).Sub(g.own())
	if last := g.checked.Load(); last != nil && last.witnesses > 0 {
		latestNow := last.latest.Add(time.Since(last.at))
		ahead = min(ahead, time.UnixMilli(stamp).Sub(latestNow))
	}
	return max(ahead, 0)
}

// warnings returns what is wrong with the clock, and with the last timestamp of the log.
func (g *clockGuard) warnings(stamp int64) []string {
	var lines []string
	switch ahead := g.ahead().Round(time.Second); {
	case ahead > clockTolerance:
		lines = append(lines, fmt.Sprintf("its clock is %v ahead of the other voters, so it uses their time for timestamps; "+
			"correct whichever clock is wrong", ahead))
	case ahead < -clockTolerance:
		lines = append(lines, fmt.Sprintf("its clock is %v behind the other voters; correct whichever clock is wrong", -ahead))
	}
	if g.stateAhead(stamp) > clockTolerance {
		lines = append(lines, fmt.Sprintf("the cluster's time is %s, which is ahead of every clock; "+
			`if the clocks are right, see "TesdWrongClock" in docs/cluster/operations.md`, time.UnixMilli(stamp).UTC().Format(time.RFC3339)))
	}
	return lines
}
