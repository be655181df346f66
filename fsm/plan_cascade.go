package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// A cascade finds everything that moves with the targets of a bump. A parent passes its scope to its linked children,
// a dependent gets a patch, and a group moves as one. Each entity moves once, by the highest scope that reaches it:
// entities are decided by descending scope, then by distance from a target, then by id.
//
// For example, sdk is a linked child of api, and app depends on sdk. A request for a major of api and a minor of sdk runs three waves:
//
//	major  decides api at distance 0, and sdk at distance 1; sdk offers a patch to app
//	minor  finds that sdk is already decided, and ends
//	patch  decides app
//
// Had the minor wave run first, sdk would have had to move a second time when the major reached it.
type cascade struct {
	*planner
	spreads bool // the bump spreads to children and dependents

	// isTree is set if there is one target, and only parent links can move an entity. The first feature level had no other
	// cascades, and its results must stay: the changes name no causes, and the first refusal in the tree's order is reported.
	isTree bool

	size  int     // number of nodes
	roots []*node // the targets, by id
	waves []wave  // by descending scope; the last one is the dependents' patch
}

// A wave is the spread of one scope.
type wave struct {
	step   version.Step
	fronts [][]*node // by distance from a target
}

// A node is an entity that the cascade has reached.
type node struct {
	request int // the batch index of the request that last used the node
	slot    *slot
	unit    *unit
	named   bool
	from    string // the From of the target that names the entity

	follower bool // it moves because of a dependency, directly or not

	offer, patchOffer offer // from the running wave, and from the final one, which gives dependents their patch

	next    version.Version
	refusal *Refusal // reported when the entity's turn comes in the output

	cause   *node
	effects []*node
}

// An offer says how a wave reaches an entity.
type offer struct {
	wave, distance int
	cause          *node // the first to make the offer; nil if there is none
}

// node returns the node of an entity. When a request first reaches a group, all its members get blank nodes. A batch reuses
// the nodes of its earlier requests, to save allocations.
func (c *cascade) node(s *slot) *node {
	request := len(c.Items) // each earlier request of the batch has added an item
	n := c.nodes[s]
	if n != nil && n.request == request {
		return n
	}
	if c.nodes == nil {
		c.nodes = make(map[*slot]*node)
	}
	if n == nil {
		u := &unit{members: c.r.members(s)}
		for _, member := range u.members {
			c.nodes[member] = &node{unit: u}
		}
		n = c.nodes[s]
	} else if n.unit.members[0] != s { // the order of the members decides causes, so it must not depend on an earlier request
		n.unit.members = c.r.members(s)
	}
	*n.unit = unit{members: n.unit.members}
	for _, s := range n.unit.members {
		member := c.nodes[s]
		*member = node{request: request, slot: s, unit: n.unit, effects: member.effects[:0]}
		c.size++
	}
	return n
}

// seed starts a wave at a target. Targets with the same step share a wave. The waves stay sorted by the size of their step, largest
// first, because the first wave that reaches an entity decides it.
func (c *cascade) seed(n *node, step version.Step) {
	rank := []Scope{Major, Premajor, Minor, Preminor, Patch, Next, Prepatch, Release, Prerelease}
	i, found := slices.BinarySearchFunc(c.waves, step, func(w wave, step version.Step) int {
		return cmp.Or(slices.Index(rank, w.step.Scope)-slices.Index(rank, step.Scope), strings.Compare(step.Preid, w.step.Preid))
	})
	if !found {
		c.waves = slices.Insert(c.waves, i, wave{step: step})
	}
	c.waves[i].add(n, 0)
}

func (w *wave) add(n *node, distance int) {
	for len(w.fronts) <= distance {
		w.fronts = append(w.fronts, nil)
	}
	w.fronts[distance] = append(w.fronts[distance], n)
}

// storedOffer returns where a node keeps the offer of a wave. Any wave can make offers for the last one, which bumps the dependents, so
// those need a place that the running wave does not overwrite.
func (c *cascade) storedOffer(n *node, wave int) *offer {
	if wave == len(c.waves)-1 {
		return &n.patchOffer
	}
	return &n.offer
}

// enqueue queues an undecided entity in a wave. If the wave has reached it before, the first cause stays. A shorter path then
// only queues it again for an earlier turn, and [cascade.visit] ignores the later turn of a decided entity.
func (c *cascade) enqueue(s *slot, next offer) {
	n := c.node(s)
	switch o := c.storedOffer(n, next.wave); {
	case !n.next.IsZero(): // already decided
		return
	case o.cause == nil || o.wave != next.wave: // the first offer of this wave
		*o = next
	case o.distance > next.distance:
		o.distance = next.distance
	default:
		return
	}
	c.waves[next.wave].add(n, next.distance)
}

// run decides the entities wave by wave, and then adds them to the plan. If the registry has dependents, the last wave must be a
// patch, because that is what they get.
func (c *cascade) run() *Refusal {
	if n := len(c.waves); n > 0 && c.waves[n-1].step.Scope != Patch && c.r.dependents.Len() > 0 {
		c.waves = append(c.waves, wave{step: c.step(Patch, noPreid)})
	}
	for i := range c.waves {
		w := &c.waves[i]
		for distance := 0; distance < len(w.fronts); distance++ { // visit appends fronts
			slices.SortFunc(w.fronts[distance], compareNodes)
			for _, n := range w.fronts[distance] {
				if refusal := c.visit(n, offer{wave: i, distance: distance, cause: c.storedOffer(n, i).cause}); refusal != nil {
					return refusal
				}
			}
		}
	}
	for _, n := range c.roots {
		if n.next.IsZero() && n.refusal == nil { // an exact version that no wave reached
			if refusal := c.checkExact(n.unit); refusal != nil {
				return refusal
			}
			c.decide(n, nil, n.unit.exact) // a target has no cause
		}
	}
	return c.output()
}

func compareNodes(a, b *node) int { return strings.Compare(a.slot.def.ID, b.slot.def.ID) }

// visit decides an entity and its group, and passes the wave on. It returns a refusal that ends the whole bump.
func (c *cascade) visit(n *node, o offer) *Refusal {
	if !n.next.IsZero() { // already decided
		return nil
	}
	withParent := o.cause != nil && !o.cause.next.IsZero() && o.cause.slot.def.ID == n.slot.def.ParentVersionID
	next, refusal := c.allocate(n.unit, c.waves[o.wave].step, withParent)
	follower := n.follows(o.cause)
	if refusal == nil {
		c.decide(n, o.cause, next)
		for _, s := range n.unit.members {
			c.nodes[s].follower = follower
			c.spread(c.nodes[s], offer{wave: o.wave, distance: o.distance + 1, cause: c.nodes[s]})
		}
		return nil
	}
	if refusal.Code == CodeNotPrerelease && o.distance > 0 { // only a target must have a pre-release to finish
		c.passThrough(n, o)
		return nil
	}
	if follower && c.level.has(cascadeSkipsDependents) {
		return nil // anybody may depend on an entity, so a dependent without a next version stays, and does not block the bump
	}
	if !c.isTree {
		return refusal
	}
	n.attach(o.cause)
	n.refusal = refusal // output reports it, unless an entity before it in the tree has one too
	return nil
}

// passThrough lets the scope [Release] skip an entity that is already final, and continue with its children. The entity stays
// undecided, so a dependency may still move it. In a tree, it keeps its place, so that its children are listed below it.
func (c *cascade) passThrough(n *node, o offer) {
	cause := o.cause
	if c.isTree {
		n.attach(cause)
		cause = n
	}
	c.spread(n, offer{wave: o.wave, distance: o.distance + 1, cause: cause})
}

// follows reports whether a cause reaches the node through a dependency. The cause is nil for a target.
func (n *node) follows(cause *node) bool {
	if cause == nil || n.unit.named {
		return false
	}
	return cause.follower || slices.ContainsFunc(n.slot.def.DependsOn, func(d Dependency) bool { return d.ID == cause.slot.def.ID })
}

// decide gives a version to an entity and to the other members of its group, which count as its effects.
func (c *cascade) decide(n, cause *node, next version.Version) {
	n.attach(cause)
	for _, s := range n.unit.members {
		member := c.nodes[s]
		member.next = next
		if member != n {
			member.attach(n)
		}
	}
}

// attach lists the node below its cause in the output. A target stays at the top.
func (n *node) attach(cause *node) {
	if !n.named {
		n.cause = cause
		cause.effects = append(cause.effects, n)
	}
}

// spread offers the wave to the linked children of an entity, and a patch to the dependents that follow its step.
func (c *cascade) spread(n *node, o offer) {
	if !c.spreads {
		return
	}
	if !n.next.IsZero() && c.r.dependents.Len() > 0 {
		step := n.slot.parse(c.version(n.slot)).StepTo(n.next)
		for d := range c.r.dependentsOf(n.slot.def.ID) {
			if step > d.from { // scopes count up from Major, so the step is too small for this dependent
				continue
			}
			// A pre-release moves only the dependents that are pre-releases themselves.
			if s := c.r.live(d.def.ID); !n.next.IsPrerelease() || s.parse(c.version(s)).IsPrerelease() {
				c.enqueue(s, offer{wave: len(c.waves) - 1, distance: o.distance, cause: n})
			}
		}
	}
	for child := range childrenOf(c.r.linked, n.slot.def.ID) {
		c.enqueue(c.r.live(child), o)
	}
}

// output adds each target and its effects to the plan: depth first, siblings by id.
func (c *cascade) output() *Refusal {
	c.Changes = slices.Grow(c.Changes, c.size)
	stack := c.roots
	slices.Reverse(stack)
	for len(stack) > 0 {
		n, cause := stack[len(stack)-1], ""
		if !c.isTree && n.cause != nil { // the changes of a tree name no causes; see cascade.isTree
			cause = n.cause.slot.def.ID
		}
		if !n.next.IsZero() {
			n.refusal = c.add(n.slot, n.unit.from, n.next, cause)
		}
		if n.refusal != nil {
			return n.refusal
		}
		slices.SortFunc(n.effects, func(a, b *node) int { return compareNodes(b, a) }) // descending, so that the stack pops them in order
		stack = append(stack[:len(stack)-1], n.effects...)
	}
	return nil
}
