package fsm

import (
	"errors"
	"slices"

	"github.com/tesd/tesd/internal/version"
	"github.com/tidwall/btree"
)

// Bump raises the version of one entity, or of all entities of the registry if EntityID is empty.
type Bump struct {
	Scope           Scope // 0 if Version is given
	EntityID        string
	Cascade         bool   // also raise the entities that are linked to this one
	ExpectedVersion string // of the entity, compared as a string; empty for any
	Reason          string
	Preid           string // what to call pre-releases, such as "rc"
	Version         string // the exact version, instead of a scope and without a cascade
	Ref             string // the git commit or digest that the number stands for
}

// Batch makes several bumps in one transaction. Each sees the result of those before it.
type Batch struct{ Requests []Bump }

func (Bump) kind() Kind  { return KindBump }
func (Batch) kind() Kind { return KindBatch }

func (b Bump) entityID() string { return b.EntityID }

func (b Batch) named(Registry) (ids []string) {
	for _, request := range b.Requests {
		ids = append(ids, request.EntityID)
	}
	return ids
}

func (b Bump) check(c *checker) {
	switch {
	case b.Version == "" && (!b.Scope.Valid() || b.Scope > Release):
		c.add("scope", "is not major, minor, patch, premajor, preminor, prepatch, prerelease or release")
	case b.Version != "" && (b.Scope != 0 || b.Cascade || b.EntityID == ""):
		c.add("version", "needs an entityId, and goes with neither a scope nor a cascade")
	case b.Version != "":
		_, err := ParseVersion(b.Version)
		c.err("version", err)
	}
	if b.Preid != "" && !b.Scope.IsPre() {
		c.add("preid", "goes only with premajor, preminor, prepatch and prerelease")
	} else if b.Preid != "" {
		c.err("preid", version.CheckPreid(b.Preid))
	}
	if b.EntityID != "" {
		c.err("entityId", CheckEntityID(b.EntityID))
	} else {
		if b.ExpectedVersion != "" {
			c.add("expectedVersion", "needs an entityId")
		}
		if !b.Cascade && b.Version == "" {
			c.add("cascade", "false needs an entityId")
		}
	}
	c.text("expectedVersion", b.ExpectedVersion, MaxText)
	c.text("reason", b.Reason, MaxReason)
	c.text("preid", b.Preid, MaxRef)
	c.text("version", b.Version, MaxText)
	c.text("ref", b.Ref, MaxRef)
}

func (b Batch) check(c *checker) {
	if len(b.Requests) == 0 {
		c.add("requests", "is empty")
	}
	if len(b.Requests) > MaxBatch {
		c.add("requests", "has %d requests, the limit is %d", len(b.Requests), MaxBatch)
		return
	}
	for i := range b.Requests {
		request := checker{}
		b.Requests[i].check(&request)
		c.element("requests", i, request.problems)
	}
}

func (b Bump) encode(e *encoder) {
	e.byte(byte(b.Scope))
	e.since(4, b.Scope > Patch)
	more := e.since(4, b.Preid != "" || b.Version != "" || b.Ref != "")
	e.flags(b.Cascade, more)
	e.string(b.EntityID)
	e.string(b.ExpectedVersion)
	e.string(b.Reason)
	if more {
		e.string(b.Preid)
		e.string(b.Version)
		e.string(b.Ref)
	}
}

func decodeBump(d *decoder) Op {
	scope, flags := Scope(d.byte()), d.flags(2)
	b := Bump{Scope: scope, Cascade: flags&1 != 0, EntityID: d.string(), ExpectedVersion: d.string(), Reason: d.string()}
	if flags&2 != 0 {
		b.Preid, b.Version, b.Ref = d.string(), d.string(), d.string()
	}
	return b
}

func (b Batch) encode(e *encoder) {
	e.uint(uint64(len(b.Requests)))
	for _, r := range b.Requests {
		r.encode(e)
	}
}

func decodeBatch(d *decoder) Op {
	batch := Batch{Requests: make([]Bump, d.countTo(MaxBatch))}
	for i := range batch.Requests {
		batch.Requests[i] = decodeBump(d).(Bump)
	}
	return batch
}

func (b Bump) appendRequest(dst []byte) []byte { return b.appendJSON(dst, true) }

// appendJSON appends the bump as canonical JSON. In a batch it has no field dryRun.
func (b Bump) appendJSON(dst []byte, alone bool) []byte {
	o := openObject(dst)
	o.bool("cascade", b.Cascade)
	if alone {
		o.bool("dryRun", false)
	}
	o.optional("entityId", b.EntityID)
	o.optional("expectedVersion", b.ExpectedVersion)
	o.optional("preid", b.Preid)
	o.optional("reason", b.Reason)
	o.optional("ref", b.Ref)
	if b.Version == "" {
		o.string("scope", b.Scope.String())
	}
	o.optional("version", b.Version)
	return o.close()
}

func (b Batch) appendRequest(dst []byte) []byte {
	o := openObject(dst)
	o.bool("dryRun", false)
	o.name("requests")
	o.dst = appendArray(o.dst, len(b.Requests), func(dst []byte, i int) []byte { return b.Requests[i].appendJSON(dst, false) })
	return o.close()
}

// Plan is what a bump or a batch would do.
type Plan struct {
	Revision uint64   // of the registry for which the plan was made
	Changes  []Change // in order: parents before children, siblings by id
	Entities []Entity // after each change
	Items    []int    // of a batch: how many of the changes each request makes
}

// The changes of a transaction count as changeWeight and the length of their texts each, and maxPlan
// together. Without a limit a batch could name a large registry 256 times, and its changes would fit
// neither into memory nor into a block of the history. One bump of the largest registry fits.
const (
	maxPlan      = 256 << 20
	changeWeight = 256
)

// planner makes a plan without changing the registry.
type planner struct {
	Plan
	r      *registry
	level  uint64            // of the state
	moved  map[string]string // the versions that earlier requests of the batch gave; nil for a bump
	weight int
}

func (b Bump) plan(r Registry) (*Plan, *Refusal) {
	p := planner{r: r.r, level: r.s.level}
	return &p.Plan, p.bump(&b)
}

func (b Batch) plan(r Registry) (*Plan, *Refusal) {
	p := planner{r: r.r, level: r.s.level, moved: make(map[string]string)}
	// One slice that grows with each request would leave several times its memory as garbage.
	var changes [][]Change
	var entities [][]Entity
	for i := range b.Requests {
		p.Changes, p.Entities = nil, nil
		if refusal := p.bump(&b.Requests[i]); refusal != nil {
			refusal.Item = i
			return nil, refusal
		}
		p.Items = append(p.Items, len(p.Changes))
		changes, entities = append(changes, p.Changes), append(entities, p.Entities)
	}
	p.Changes, p.Entities = slices.Concat(changes...), slices.Concat(entities...)
	return &p.Plan, nil
}

func (p *planner) bump(b *Bump) *Refusal {
	if b.EntityID == "" {
		if p.r.entities == 0 {
			return refuse(CodeEntityNotFound, "", "", "")
		}
		return p.cascade(nil, p.r.children, b)
	}
	s := p.r.live(b.EntityID)
	if s == nil {
		return refuse(CodeEntityNotFound, b.EntityID, "", "")
	}
	actual := p.version(s)
	if b.ExpectedVersion != "" && b.ExpectedVersion != actual {
		return refuse(CodeVersionConflict, b.EntityID, b.ExpectedVersion, actual)
	}
	if b.Version != "" {
		old, _ := ParseVersion(actual) // versions in the state can be parsed
		next, _ := ParseVersion(b.Version)
		if next.Compare(old) <= 0 || p.r.isGiven(b.EntityID, next) {
			return refuse(CodeVersionTaken, b.EntityID, "", next.String())
		}
		return p.add(s, actual, next.String())
	}
	if !b.Cascade {
		return p.move(s, b, true)
	}
	if p.r.dependents.Len() > 0 {
		return p.follow(s, b)
	}
	return p.cascade(s, p.r.linked, b)
}

// cascade raises an entity and everything below it in an index of children. In the index of linked
// children an independent entity is missing, so it stays, with everything below it. With top nil the
// whole registry is raised, as if the request named every entity.
func (p *planner) cascade(top *slot, index *btree.Map[string, struct{}], b *Bump) *Refusal {
	var all []*slot
	parent := ""
	if top != nil {
		parent = top.def.ID
		all = append(all, top)
	}
	p.r.below(index, parent, func(s *slot) { all = append(all, s) })
	before := len(p.Changes)
	p.Changes, p.Entities = slices.Grow(p.Changes, len(all)), slices.Grow(p.Entities, len(all))
	for _, s := range all {
		if refusal := p.move(s, b, top == nil || s == top); refusal != nil && (s == top || refusal.Code != CodeNotPrerelease) {
			return refusal // a release leaves out the final versions that it does not name
		}
	}
	if len(p.Changes) == before {
		return refuse(CodeNotPrerelease, "", "", "")
	}
	return nil
}

// move adds the bump of one entity to the plan.
func (p *planner) move(s *slot, b *Bump, named bool) *Refusal {
	_, next, refusal := p.raise(s, b, named)
	if refusal != nil {
		return refusal
	}
	return p.add(s, p.version(s), next.String())
}

// raise returns the version of an entity before and after a bump. An entity that the request does not name stays a
// pre-release, unless the scope is Release: its owners decide when it is finished.
func (p *planner) raise(s *slot, b *Bump, named bool) (version, next Version, _ *Refusal) {
	old := p.version(s)
	version, err := ParseVersion(old)
	scope, preid := b.Scope, b.Preid
	if version.Pre != "" && !named && scope != Release && p.level >= 3 {
		scope, preid = Prerelease, ""
	}
	next = version
	if err == nil {
		next, err = p.r.next(s.def.ID, version, scope, preid)
	}
	switch {
	case errors.Is(err, ErrNotPrerelease):
		return version, next, refuse(CodeNotPrerelease, s.def.ID, "", old)
	case err != nil: // versions in the state can be parsed, so this is an overflow
		return version, next, refuse(CodeVersionOverflow, s.def.ID, "", old)
	case preid != "" && next.Compare(version) <= 0:
		return version, next, refuse(CodeVersionTaken, s.def.ID, "", next.String())
	}
	return version, next, nil
}

// add adds a change to the plan.
func (p *planner) add(s *slot, old, next string) *Refusal {
	id := s.def.ID
	p.weight += changeWeight + len(id) + len(old) + len(next) + len(s.def.DisplayName)
	if p.weight > maxPlan {
		return refuse(CodeTooLarge, "", "256 MiB of changes in one transaction", "")
	}
	p.Changes = append(p.Changes, Change{EntityID: id, OldVersion: old, NewVersion: next, DisplayName: s.def.DisplayName, Type: s.def.Type})
	p.Entities = append(p.Entities, *s.def)
	p.Entities[len(p.Entities)-1].CurrentVersion = next
	if p.moved != nil {
		p.moved[id] = next
	}
	return nil
}

func (p *planner) version(s *slot) string {
	if v, ok := p.moved[s.def.ID]; ok {
		return v
	}
	return s.version
}

func (b Bump) execute(d *draft) (Result, *Refusal)  { return d.bump(b) }
func (b Batch) execute(d *draft) (Result, *Refusal) { return d.bump(b) }

func (d *draft) bump(op planningOp) (Result, *Refusal) {
	plan, refusal := op.plan(d.view())
	if refusal != nil {
		return Result{}, refusal
	}
	d.begin()
	d.t.Changes, d.t.Items = plan.Changes, plan.Items
	for _, change := range plan.Changes {
		d.set(change.EntityID, d.r.live(change.EntityID).withVersion(d.r.id, change.NewVersion))
	}
	result := d.commit()
	result.Entities = plan.Entities
	return result, nil
}
