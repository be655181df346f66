package chaos

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// fault is one kind of fault. strike returns whether the fault had an effect: only then it counts.
type fault struct {
	name   string
	class  class
	strike func(*injector) bool
}

// class says what a fault can strike together with.
type class int

const (
	rough    class = iota // takes a node or its connections away for a while
	mild                  // takes no node away
	delicate              // an operator's change to a healthy cluster: only mild faults may strike meanwhile
)

// frequentFaults are the faults that take little time.
func frequentFaults() []fault {
	return []fault{
		{"leader crashed", rough, func(in *injector) bool { return in.crash(4, in.leader()) }},
		{"follower crashed", rough, func(in *injector) bool { return in.crash(4, in.follower()) }},
		{"all crashed", rough, func(in *injector) bool { return in.crash(2, in.running()...) }},
		{"restarted", rough, func(in *injector) bool { return in.restart(in.any()) }},
		{"isolated from everyone", rough, (*injector).isolate},
		{"cut in one direction", rough, (*injector).cutOneWay},
		{"two nodes cut off from each other", rough, (*injector).cutPair},
		{"split in two", rough, (*injector).split},
		{"links of a node slow", mild, (*injector).slowLinks},
		{"messages overtake each other", mild, (*injector).reorder},
		{"messages lost for a moment", mild, (*injector).stall},
		{"bandwidth of a node low", mild, (*injector).throttle},
		{"name server failed", mild, (*injector).breakDNS},
		{"connections reset", mild, (*injector).reset},
		{"paused", rough, (*injector).pauseNode},
		{"leader deposed while paused", rough, (*injector).depose},
		{"leadership transferred", mild, (*injector).transfer},
		{"writes to the log fail", rough, func(in *injector) bool { return in.breakDisk(3, (*clustertest.Disk).Fail) }},
		{"writes to the log hang", rough, func(in *injector) bool { return in.breakDisk(8, (*clustertest.Disk).Stall) }},
		{"clock jumped", mild, (*injector).jumpClock},
		{"leader crashed after a peer restarted", rough, (*injector).electAfterRestart},
		{"crashed while voting", rough, (*injector).crashInElection},
		{"leader lost power while writing", rough, (*injector).loseLeadersWrite},
	}
}

// rareFaults are those that take long.
func rareFaults() []fault {
	return []fault{
		{"cut off from the other nodes alone", rough, (*injector).leaveBehind},
		{"connections died silently", rough, (*injector).forget},
		{"given a snapshot", delicate, (*injector).giveSnapshot},
		{"given a late snapshot", delicate, (*injector).delaySnapshot},
		{"lost its disk and was replaced", delicate, (*injector).loseDisk},
		{"member added or removed", delicate, (*injector).changeMembers},
	}
}

// FaultNames returns the names of the faults that take little time, or of the others.
func FaultNames(rare bool) (names []string) {
	faults := frequentFaults()
	if rare {
		faults = rareFaults()
	}
	for _, f := range faults {
		names = append(names, f.name)
	}
	return names
}

// choice returns the faults that storms choose from; some several times, so that they come more often.
func (r *run) choice() (all []fault) {
	rare := rareFaults()
	if r.o.Faults == nil {
		for range 3 {
			all = append(all, frequentFaults()...)
		}
		return append(append(all, rare...), rare[len(rare)-1])
	}
	planted := fault{"planted", rough, func(in *injector) bool { return in.o.Seams.Fault(in.Cluster, in.rng) }}
	known := slices.Concat(frequentFaults(), rare, stuckFaults(), []fault{planted})
	for _, name := range r.o.Faults {
		found := false
		for _, f := range known {
			if f.name == name {
				all, found = append(all, f), true
			}
		}
		if !found {
			r.t.Fatalf("there is no fault %q", name)
		}
	}
	return all
}

// injector makes faults happen, one after the other.
type injector struct {
	*run
	rng *rand.Rand
}

// A storm is a few chains of faults at once; the faults of a chain follow one another.
const (
	mostChains   = 3
	mostInAChain = 4
)

// recoveryTakes bounds how long writes may fail after the last fault of a storm.
const recoveryTakes = time.Minute

// struck and missed begin the names under which faults with and without an effect are counted.
const (
	struck = "fault: "
	missed = "no effect: "
)

// storms has all storms strike. After each, the cluster must accept writes again. It returns how long that took at
// worst.
func (in *injector) storms() (slowest time.Duration) {
	faults := in.choice()
	for i := range in.o.Storms {
		in.rollout.Store(in.o.Upgrade && i >= in.o.Storms/4)
		var group sync.WaitGroup
		for k, chain := range in.storm(faults) {
			own := &injector{run: in.run, rng: rand.New(rand.NewPCG(in.rng.Uint64(), uint64(i*10+k)))}
			group.Go(func() { own.strike(chain) })
		}
		group.Wait()
		in.Net.HealAll()
		began, before := time.Now(), in.acked.Load()
		if !in.until(recoveryTakes, func() bool { in.supervise(); return in.acked.Load() > before+2 }) {
			in.fail("storm %d: no write is acknowledged within %v after it", i, recoveryTakes)
			return recoveryTakes
		}
		slowest = max(slowest, time.Since(began))
		if in.o.Calm > 0 {
			<-time.After(upTo(in.rng, in.o.Calm))
		}
	}
	return slowest
}

// storm chooses the faults of one storm, in chains.
func (in *injector) storm(faults []fault) (chains [][]fault) {
	one := func() fault { return faults[in.rng.IntN(len(faults))] }
	first := one()
	admitted := func(f fault) bool { return f.class != delicate }
	if first.class == delicate {
		chains, admitted = append(chains, []fault{first}), func(f fault) bool { return f.class == mild }
	} else if i := slices.IndexFunc(in.Nodes, outdated); i >= 0 && in.rollout.Load() {
		chains = append(chains, []fault{{"upgraded", rough, func(in *injector) bool { return in.restart(in.Nodes[i]) }}})
	}
	for range 1 + in.rng.IntN(mostChains) {
		var chain []fault
		for range 1 + in.rng.IntN(mostInAChain) {
			if f := one(); admitted(f) {
				chain = append(chain, f)
			}
		}
		chains = append(chains, chain)
	}
	return chains
}

func (in *injector) strike(chain []fault) {
	for _, f := range chain {
		in.some(0.5)
		prefix := missed
		if f.strike(in) {
			prefix = struck
		}
		in.count(prefix+f.name, 1)
	}
}

// some waits for a random time up to so many units. It is never close to zero, which would do no harm.
func (in *injector) some(units float64) {
	most := time.Duration(units * float64(in.unit))
	<-time.After(most/6 + upTo(in.rng, most-most/6))
}

// until waits until something holds, but no longer than limit, and returns whether it does.
func (in *injector) until(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// any returns a running node that no other fault stops or starts, if there is one.
func (in *injector) any() *clustertest.Node {
	var first *clustertest.Node
	for _, i := range in.rng.Perm(len(in.Nodes)) {
		n := in.Nodes[i]
		if n.Running() && !in.busy.has(n) {
			return n
		} else if first == nil || n.Running() {
			first = n
		}
	}
	return first
}

// pick returns a running node, the leader every second time: there is little to disturb between followers.
func (in *injector) pick() *clustertest.Node {
	if in.rng.IntN(2) == 0 {
		if n := in.leader(); n != nil {
			return n
		}
	}
	return in.any()
}

// other returns a running node that is not n, or nil.
func (in *injector) other(n *clustertest.Node) *clustertest.Node {
	for _, i := range in.rng.Perm(len(in.Nodes)) {
		if m := in.Nodes[i]; m != n && m.Running() {
			return m
		}
	}
	return nil
}

// leader waits a while for a leader and returns it, or nil.
func (in *injector) leader() (leader *clustertest.Node) {
	in.until(20*in.unit, func() bool {
		for _, n := range in.Nodes {
			if n.Running() && n.Status().Role == cluster.Leader {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// follower returns a running node besides the leader, or nil.
func (in *injector) follower() *clustertest.Node { return in.other(in.leader()) }

// alone runs a fault that stops or starts nodes, unless another such fault has one of them.
func (in *injector) alone(strike func() bool, nodes ...*clustertest.Node) bool {
	if !in.busy.set(nodes, true) {
		return false
	}
	defer in.busy.set(nodes, false)
	return strike()
}

// busy holds the nodes that a fault stops and starts.
type busy struct {
	mu    sync.Mutex
	nodes map[*clustertest.Node]bool
}

func (b *busy) has(n *clustertest.Node) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.nodes[n]
}

// set makes nodes busy, unless one of them is or is nil, or makes them free.
func (b *busy) set(nodes []*clustertest.Node, busy bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if busy && slices.ContainsFunc(nodes, func(n *clustertest.Node) bool { return n == nil || b.nodes[n] }) {
		return false
	}
	for _, n := range nodes {
		b.nodes[n] = busy
	}
	return true
}

// disturb harms the links between watchers and nodes until ctx ends.
func (in *injector) disturb(ctx context.Context, watchers []string) {
	for i := 0; ; i++ {
		pause(ctx, upTo(in.rng, time.Second))
		if ctx.Err() != nil {
			return
		}
		node, host := in.Nodes[in.rng.IntN(len(in.Nodes))].ID, watchers[in.rng.IntN(len(watchers))]
		if i%3 == 0 || in.rng.IntN(4) == 0 {
			in.Net.Reset(node, host)
			in.count("connections to watchers reset", 1)
			continue
		}
		in.Net.Cut(node, host)
		pause(ctx, upTo(in.rng, 8*time.Second))
		in.Net.Heal(node, host)
		in.count("links to watchers cut", 1)
	}
}
