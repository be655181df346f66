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

// clockGuard supplies the time of log entries. It is safe for concurrent use.
type clockGuard struct {
	own     func() time.Time           // see [Config.Clock]
	checked atomic.Pointer[clockCheck] // nil until the first check; written by check
}

// A clockCheck is the result of comparing this node's clock with those of the other voters.
type clockCheck struct {
	compared bool // another voter has reported a time; if not, the other fields are zero

	at      time.Time     // when it was made, on the monotonic clock
	trusted int64         // the time of day then, in Unix milliseconds
	latest  int64         // the same by the clock that was furthest ahead, which may be this node's
	ahead   time.Duration // of the latest other clock; negative if behind the earliest, and 0 between the two
}

func (g *clockGuard) isChecked() bool { return g.checked.Load() != nil }

// check compares the clock with the times that the other voters have reported. Older releases report none.
func (g *clockGuard) check(reports map[raft.ServerID]report) {
	var theirs []int64
	for _, r := range reports {
		if r.Time != 0 {
			theirs = append(theirs, r.Time+time.Since(r.received).Milliseconds())
		}
	}
	if len(theirs) == 0 {
		g.checked.Store(&clockCheck{})
		return
	}
	own := g.own().UnixMilli()
	nearest := min(max(own, slices.Min(theirs)), slices.Max(theirs))
	result := &clockCheck{compared: true, at: time.Now(), trusted: own, latest: max(own, slices.Max(theirs))}
	result.ahead = time.UnixMilli(own).Sub(time.UnixMilli(nearest))
	if result.ahead > clockTolerance {
		result.trusted = nearest
	}
	g.checked.Store(result)
}

// stamp returns the timestamp of the entry that follows one with the given timestamp, in Unix milliseconds. Time stands
// still until the first check, and a forward jump of the clock counts only after the next one.
func (g *clockGuard) stamp(previous int64) int64 {
	now := g.own().UnixMilli()
	switch last := g.checked.Load(); {
	case last == nil && previous > 0:
		return previous
	case last != nil && last.compared:
		now = min(now, last.trusted+time.Since(last.at).Milliseconds())
	}
	return max(now, previous)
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
	latest := g.own().UnixMilli()
	if last := g.checked.Load(); last != nil && last.compared {
		latest = max(latest, last.latest+time.Since(last.at).Milliseconds())
	}
	return max(time.UnixMilli(stamp).Sub(time.UnixMilli(latest)), 0)
}

// warnings returns what is wrong with the clock, and with the last timestamp of the log.
func (g *clockGuard) warnings(stamp int64) []string {
	var lines []string
	switch ahead := g.ahead().Round(time.Second); {
	case ahead > clockTolerance:
		lines = append(lines, fmt.Sprintf("its clock is %v ahead of the other voters, so it uses their time; correct the wrong clock", ahead))
	case ahead < -clockTolerance:
		lines = append(lines, fmt.Sprintf("its clock is %v behind the other voters; correct the wrong clock", -ahead))
	}
	if g.stateAhead(stamp) > clockTolerance {
		lines = append(lines, fmt.Sprintf("the cluster's time is %s, which is ahead of every clock; "+
			`if the clocks are right, see "TesdWrongClock" in docs/cluster/operations.md`, time.UnixMilli(stamp).UTC().Format(time.RFC3339)))
	}
	return lines
}
