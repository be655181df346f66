package nodes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/node/readiness"
	"github.com/tesd/tesd/internal/text/phrase"
)

// diagnosis combines the status reports of several nodes.
type diagnosis struct {
	*client.ClusterStatus          // from the node that knows most
	AcceptsWrites         bool     `json:"acceptsWrites"`
	Problems              []string `json:"problems"`                  // what is wrong and what to do, the most important first
	FrozenRegistries      []string `json:"frozenRegistries,omitzero"` // those that the caller may read

	generalFreezes []string // the reason of each frozen registry's general freeze, if it has one
	hasReadyLeader bool     // unlike AcceptsWrites, it is also true of a full cluster, and of endpoints of different clusters
	mixesClusters  bool     // the endpoints belong to different clusters
	cutOff         []string // members that answer here, but not to the node that knows most
	outsiders      []string // nodes that answer here, but are not members according to that node
}

// askAll is the timeout for each node. A node that is not hung responds within 500 ms, or 1 s if
// another is slow. If it has known no leader since its start, it first waits 2 s for one.
const askAll = 4 * time.Second

// hungAfter is when a node that has not even answered a readiness probe is given up, if another one has reported a leader.
const hungAfter = 400 * time.Millisecond

// diagnose asks all endpoints for the cluster. It returns an error only if none responds.
func diagnose(ctx context.Context, r *cli.Remote) (*diagnosis, error) {
	c, err := r.Client()
	if err != nil {
		return nil, err
	}
	options, err := r.SecurityOptions()
	if err != nil {
		return nil, err
	}
	options = append(options, client.WithTimeout(min(r.Timeout, askAll)))
	endpoints := r.Endpoints()
	reports := make([]*client.ClusterStatus, len(endpoints)) // nil for those that do not respond
	probing, stop := context.WithCancel(ctx)
	defer stop()
	due := time.Now().Add(hungAfter)
	var group sync.WaitGroup
	for i, endpoint := range endpoints {
		one, err := client.New([]string{endpoint}, options...)
		if err != nil {
			continue
		}
		asking, giveUp := context.WithCancel(ctx)
		defer giveUp()
		group.Go(func() {
			if _, err := one.Ready(probing); err != nil && probing.Err() != nil {
				giveUp()
			}
		})
		group.Go(func() {
			if reports[i], _ = one.Cluster(asking); reports[i] != nil && reports[i].Leader != "" {
				time.AfterFunc(time.Until(due), stop)
			}
		})
	}
	group.Wait()
	reports = slices.DeleteFunc(reports, func(s *client.ClusterStatus) bool { return s == nil })
	if len(reports) == 0 { // the nodes may be slow; if not, the error says what is wrong
		only, err := c.Cluster(ctx)
		if err != nil {
			return nil, err
		}
		reports = append(reports, only)
	}
	return newDiagnosis(reports), nil
}

// addFrozen adds the frozen registries to a diagnosis. It adds none if the cluster does not tell in time, because
// the diagnosis of the nodes matters more.
func addFrozen(ctx context.Context, r *cli.Remote, d *diagnosis) {
	c, err := r.Client()
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	resp, err := c.Registries(ctx)
	if err != nil {
		return
	}
	for _, registry := range resp.Registries {
		if registry.Frozen {
			d.FrozenRegistries = append(d.FrozenRegistries, registry.RegistryID)
		}
		if registry.Frozen && !registry.OwnFreeze {
			d.generalFreezes = append(d.generalFreezes, registry.FrozenReason)
		}
	}
}

// newDiagnosis merges reports.
func newDiagnosis(reports []*client.ClusterStatus) *diagnosis {
	best := slices.MaxFunc(reports, func(a, b *client.ClusterStatus) int {
		return cmp.Or(cmp.Compare(knowledge(a), knowledge(b)), cmp.Compare(a.Term, b.Term))
	})
	d := &diagnosis{ClusterStatus: best, Problems: []string{}}
	if best.ClusterID == "" {
		d.Nodes = asEachSeesItself(best.Nodes, reports)
		for _, n := range d.Nodes {
			if n.Problem != "" {
				d.say("%s is not part of a cluster yet: %s", n.ID, n.Problem)
			}
		}
		if slices.ContainsFunc(d.Nodes, waitsToBeAdded) {
			d.say("No member of a cluster answers. If a restored node is about to start, wait, because it adds its peers by itself.")
		}
		return d
	}
	for _, other := range reports {
		if other.ClusterID != "" && other.ClusterID != best.ClusterID {
			d.mixesClusters = true
			d.say("The endpoints belong to different clusters, %s and %s. Use the endpoints of one cluster.", best.ClusterID, other.ClusterID)
		} else {
			d.add(other)
		}
	}
	d.Problems = slices.Compact(d.Problems) // several endpoints may belong to the same other cluster
	if leader := slices.IndexFunc(best.Nodes, leads); leader < 0 {
		d.explainNoLeader()
	} else {
		d.hasReadyLeader = best.Nodes[leader].Ready == nil || *best.Nodes[leader].Ready
	}
	servesAnyway := func(n client.NodeStatus) bool {
		return leads(n) && strings.HasPrefix(n.Problem, readiness.LostSnapshot)
	}
	hasServingLeader := d.hasReadyLeader || slices.ContainsFunc(best.Nodes, servesAnyway)
	d.AcceptsWrites = hasServingLeader && !d.isFull() && !d.mixesClusters
	serves := func(n client.NodeStatus) int { // problems of ready nodes are less urgent
		if n.Ready != nil && *n.Ready {
			return 1
		}
		return 0
	}
	byUrgency := func(a, b client.NodeStatus) int { return cmp.Compare(serves(a), serves(b)) }
	for _, n := range slices.SortedStableFunc(slices.Values(best.Nodes), byUrgency) {
		witness := d.witnessOf(n.ID, reports)
		switch {
		case n.Problem != "":
			d.say("%s: %s", n.ID, d.problemOf(n))
		case n.Reachable || !slices.ContainsFunc(best.Nodes, leads): // without a leader, the nodes to start are named already
		case witness != "":
			d.say("%s answers %s, but did not answer %s in time. If this persists, check the network between them.", n.ID, witness, d.Node)
		case n.Voter:
			d.say("%s does not answer. Start it before another node fails. If it exits again, check the end of its log.", n.ID)
		default:
			d.say("%s does not answer, and has no vote yet. Start it, or run: tesd node remove %s", n.ID, n.ID)
		}
	}
	if d.hasReadyLeader && hasLostSpareVoters(best.Nodes) {
		d.say("One more failure stops writes.")
	}
	return d
}

// isFull reports whether the cluster says that it is full.
func (d *diagnosis) isFull() bool { return d.State != nil && d.State.Full }

// hasLostSpareVoters reports whether a majority of the voters answers, but so many are silent or
// lastingly impaired that writes depend on each of the others.
func hasLostSpareVoters(nodes []client.NodeStatus) bool {
	voters, answering, sound := 0, 0, 0
	for _, n := range nodes {
		if !n.Voter {
			continue
		}
		voters++
		if n.Reachable {
			answering++
		}
		if n.Reachable && !isImpaired(n) {
			sound++
		}
	}
	majority := voters/2 + 1
	return answering >= majority && sound <= majority && sound < voters
}

// isImpaired reports whether a node has been behind, or unable to forward writes, for several seconds.
func isImpaired(n client.NodeStatus) bool {
	reports := func(problem string) bool { return strings.HasPrefix(n.Problem, problem) }
	return reports(readiness.Behind) || reports(readiness.Unconfirmed) || reports(readiness.CannotForward)
}

// witnessOf returns a node of this cluster that has reached the given one, or "".
func (d *diagnosis) witnessOf(id string, reports []*client.ClusterStatus) string {
	reached := func(n client.NodeStatus) bool { return n.ID == id && n.Reachable }
	for _, report := range reports {
		if report.ClusterID == d.ClusterID && slices.ContainsFunc(report.Nodes, reached) {
			return report.Node
		}
	}
	return ""
}

func (d *diagnosis) say(format string, args ...any) {
	d.Problems = append(d.Problems, fmt.Sprintf(format, args...))
}

// explainNoLeader says which nodes to start, or what else keeps the voters from electing a leader.
func (d *diagnosis) explainNoLeader() {
	if slices.ContainsFunc(d.Nodes, isStarting) { // such a node does not know the voters yet
		d.say("No leader yet. Wait for the nodes that are starting, and start any that are down.")
		return
	}
	var answer, addresses, down []string
	voters := 0
	explained := false // by a problem of a voter
	for _, n := range d.Nodes {
		switch {
		case !n.Voter:
			continue
		case n.Reachable || slices.Contains(d.cutOff, n.ID):
			answer, addresses = append(answer, n.ID), append(addresses, n.Address)
		case n.Problem == "":
			down = append(down, n.ID)
		}
		voters++
		explained = explained || n.Problem != ""
	}
	if voters == 1 && len(answer) == 1 { // it has nobody to reach
		if !explained {
			d.say("No leader, although %s is the only voter. If this lasts longer than a few seconds, read its log.", answer[0])
		}
		return
	}
	only := "no voter answers"
	if len(answer) > 0 {
		only = "only " + phrase.AllOf(answer) + " answers"
	}
	if len(answer) > 1 {
		only = strings.TrimSuffix(only, "s")
	}
	switch missing := voters/2 + 1 - len(answer); {
	case missing <= 0:
		d.say("No leader, although %s answer. If this lasts longer than a few seconds, check that they can reach each other at %s.",
			phrase.AllOf(answer), phrase.AllOf(addresses))
	case missing > len(down): // the others have lost their data, or are other nodes
		d.say(`No quorum: %s with the cluster's data. Start the other voters with their original data directories. `+
			`If those are lost, see "When the majority is gone" in docs/cluster/operations.md.`, only)
	case missing == len(down):
		d.say("No quorum: %s. Start %s.", only, phrase.AllOf(down))
	case missing == 1:
		d.say("No quorum: %s. Start %s.", only, phrase.AnyOf(down))
	default:
		d.say("No quorum: %s. Start %d of %s.", only, missing, phrase.AllOf(down))
	}
}

func leads(n client.NodeStatus) bool {
	return n.Reachable && n.Role != nil && *n.Role == client.RoleLeader
}

// knowledge scores how complete a report is.
func knowledge(s *client.ClusterStatus) (points int) {
	for i, known := range []bool{s.Node != "", slices.ContainsFunc(s.Nodes, leads), s.ClusterID != ""} {
		if known {
			points += 1 << i
		}
	}
	return points
}

// add adds what a node says about itself, if the others do not know it.
func (d *diagnosis) add(report *client.ClusterStatus) {
	isOwn := func(n client.NodeStatus) bool { return n.ID == report.Node }
	own, at := slices.IndexFunc(report.Nodes, isOwn), slices.IndexFunc(d.Nodes, isOwn)
	switch {
	case own < 0:
	case at < 0:
		d.Nodes = append(d.Nodes, report.Nodes[own])
		d.outsiders = append(d.outsiders, report.Node)
	case d.Nodes[at].Reachable || d.Nodes[at].Problem != "":
	case report.ClusterID == "":
		d.Nodes[at].Problem = report.Nodes[own].Problem
	default:
		d.cutOff = append(d.cutOff, report.Node)
		unreached := fmt.Sprintf("it answers this client, but %s cannot reach it at %s; check the network between the nodes", d.Node, d.Nodes[at].Address)
		d.Nodes[at].Problem = cmp.Or(report.Nodes[own].Problem, unreached)
	}
}
