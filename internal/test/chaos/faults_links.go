package chaos

import (
	"math/rand/v2"
	"time"

	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/memnet"
)

// cut cuts links for up to so many units, and returns whether that held messages back.
func (in *injector) cut(units float64, links [][2]string) bool {
	each(links, in.Net.Cut)
	in.some(units)
	held := in.held(links)
	each(links, in.Net.Heal)
	return held
}

func each(links [][2]string, do func(from, to string)) {
	for _, l := range links {
		do(l[0], l[1])
	}
}

// held returns whether messages are on their way over some links.
func (in *injector) held(links [][2]string) bool {
	bytes := 0
	each(links, func(from, to string) { bytes += in.Net.Held(from, to) })
	return bytes > 0
}

// isolate cuts a node off from everyone, its users too.
func (in *injector) isolate() bool {
	n := in.any()
	in.Net.Isolate(n.ID)
	in.some(8)
	held := in.held(in.linksOf(n))
	in.Net.Rejoin(n.ID)
	return held
}

func (in *injector) cutOneWay() bool {
	n := in.pick()
	m := in.other(n)
	return m != nil && in.cut(8, [][2]string{{n.ID, m.ID}})
}

// cutPair cuts two nodes off from each other, while both still reach the others.
func (in *injector) cutPair() bool {
	n := in.pick()
	m := in.other(n)
	return m != nil && in.cut(8, both(n, m))
}

func (in *injector) split() bool {
	order := in.rng.Perm(len(in.Nodes))
	at := 1 + in.rng.IntN(len(order)-1)
	var links [][2]string
	for _, i := range order[:at] {
		for _, j := range order[at:] {
			links = append(links, both(in.Nodes[i], in.Nodes[j])...)
		}
	}
	return in.cut(8, links)
}

// stall loses packets between two nodes for a moment. TCP sends them again, so messages are late and none is missing.
func (in *injector) stall() bool {
	n := in.pick()
	m := in.other(n)
	return m != nil && in.cut(1, both(n, m))
}

// slowLinks has all messages of a node take the same long time.
func (in *injector) slowLinks() bool {
	before := in.delayed.Load()
	in.delay(in.unit/2, true, in.linksOf(in.pick()))
	return in.delayed.Load() > before
}

// reorder has messages of a node overtake each other, where they belong to different connections.
func (in *injector) reorder() bool {
	before := in.overtook.Load()
	in.delay(in.unit/4, false, in.linksOf(in.pick()))
	return in.overtook.Load() > before
}

// delay has each message on some links take up to most for a while: all the same time, or each its own.
func (in *injector) delay(most time.Duration, alike bool, links [][2]string) {
	rng := rand.New(rand.NewPCG(in.rng.Uint64(), 0)) // for the network alone, which calls in turn
	same := leastDelay + upTo(rng, most)
	each(links, func(from, to string) {
		latest := time.Time{}
		in.Net.Delay(from, to, func() time.Duration {
			d := same
			if !alike {
				d = leastDelay + upTo(rng, most)
			}
			if due := time.Now().Add(d); due.Before(latest) {
				in.overtook.Add(1)
			} else {
				latest = due
			}
			in.delayed.Add(1)
			return d
		})
	})
	in.some(4)
	each(links, func(from, to string) { in.Net.Delay(from, to, in.usual(from, to)) })
}

// throttle lets a node send only 8 to 64 KiB in each unit for a while.
func (in *injector) throttle() bool {
	n := in.pick()
	bytesPerUnit := 8 << 10 << in.rng.IntN(4)
	in.Net.Limit(n.ID, bytesPerUnit*int(time.Second/in.unit))
	held := in.until(in.unit, func() bool { return in.held(in.linksOf(n)) })
	in.some(4)
	in.Net.Limit(n.ID, 0)
	return held
}

// breakDNS has lookups fail, or answer late with "no such host" or the address of another node. It
// breaks connections meanwhile, so that nodes need the answers.
func (in *injector) breakDNS() bool {
	in.Net.SetDNS(memnet.DNS{
		Delay:   upTo(in.rng, 4*in.unit),
		Down:    in.rng.IntN(2) == 0,
		Records: map[string][]string{in.any().ID: nil, in.any().ID: {in.any().ID}},
	})
	broken := in.reset()
	in.some(4)
	in.Net.SetDNS(memnet.DNS{})
	return broken
}

// reset breaks the connections between two nodes a few times.
func (in *injector) reset() bool {
	n := in.any()
	m, broken := in.other(n), 0
	for range 1 + in.rng.IntN(3) {
		if m != nil {
			broken += in.Net.Reset(n.ID, m.ID)
		}
		in.some(0.3)
	}
	return broken > 0
}

// forget lets the connections between two nodes die silently. Nothing repairs them, so the nodes
// must replace them.
func (in *injector) forget() bool {
	n := in.pick()
	m := in.other(n)
	return m != nil && in.Net.Forget(n.ID, m.ID)
}

// leaveBehind has a node fall behind the others while it still serves. Its watchers must wait.
func (in *injector) leaveBehind() bool {
	n := in.any()
	links := in.linksOf(n)
	each(links, in.Net.Cut)
	in.until(20*in.unit, func() bool { return in.Revision(n.ID) < in.committed() }) // if it led, the others elect a leader first
	in.some(10)
	behind := in.Revision(n.ID) < in.committed()
	each(links, in.Net.Heal)
	return behind
}

// giveSnapshot cuts a follower off until the others have compacted the log that it lacks, so that the leader must
// send it a snapshot.
func (in *injector) giveSnapshot() bool {
	n := in.follower()
	return n != nil && in.giveSnapshotTo(n)
}

func (in *injector) giveSnapshotTo(n *clustertest.Node) bool {
	before, links := in.Given(), in.linksOf(n)
	each(links, in.Net.Cut)
	in.fill.Store(true)
	compacted := in.until(60*in.unit, func() bool { return in.compactedBehind(n) })
	in.fill.Store(false)
	each(links, in.Net.Heal)
	return compacted && in.until(20*time.Second, func() bool { return in.Given() > before })
}

// compactedBehind returns whether no other node has the log entry that n needs next.
func (in *injector) compactedBehind(n *clustertest.Node) bool {
	last, err := n.Store.LastIndex()
	for _, m := range in.Nodes {
		first, e := m.Store.FirstIndex()
		if m != n && m.Running() && (err != nil || e != nil || first <= last+1) {
			return false
		}
	}
	return true
}
