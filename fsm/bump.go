package fsm

import "slices"

// Bump increments the version of one entity, of several targets, or, if it names neither, of all entities.
type Bump struct {
	Scope           Scope // 0 with Version or Targets
	EntityID        string
	Cascade         bool   // also bump linked children and dependents; ignored with From
	ExpectedVersion string // of the entity, compared as a string; empty for any
	Reason          string
	Preid           string // name of pre-releases, such as "rc"; the default for Targets
	Version         string // an exact version, instead of a scope and without a cascade
	Ref             string // the git commit or digest that the version identifies
	From            string // version or line (1.4.x) to count from instead of the current version; the default for Targets
	Once            bool   // if the same bump was made for Ref before, return its version and change nothing

	Targets *[]Target // instead of EntityID; a pointer keeps Bump comparable
}

// Batch makes several bumps in one transaction. Each sees the result of those before it.
type Batch struct{ Requests []Bump }

func (Bump) kind() Kind  { return KindBump }
func (Batch) kind() Kind { return KindBatch }

func (b Bump) entityID() string { return b.EntityID }

func (b Bump) named(Registry) (ids []string) {
	for _, t := range b.targets() {
		ids = append(ids, t.EntityID)
	}
	return ids
}

func (b Bump) check(c *checker) {
	switch {
	case b.Targets != nil:
		b.checkTargets(c)
	case b.Version != "" && (b.Scope != 0 || b.Cascade || b.EntityID == ""):
		c.add("version", "needs an entityId, and cannot be combined with a scope or a cascade")
	default:
		b.targets()[0].check(c)
	}
	if b.EntityID != "" {
		c.err("entityId", CheckEntityID(b.EntityID))
	} else {
		c.require(b.ExpectedVersion == "", "expectedVersion", "needs an entityId")
		c.require(b.Cascade || b.Version != "" || b.Targets != nil, "cascade", "false needs an entityId")
		c.require(b.From == "" || b.Targets != nil, "from", "needs an entityId or targets")
		c.require(!b.Once, "once", "needs an entityId: it applies to the bump of one entity")
	}
	c.require(!b.Once || b.Ref != "", "once", "needs a ref, such as the commit that is being built")
	c.text("expectedVersion", b.ExpectedVersion, MaxText)
	c.text("reason", b.Reason, MaxReason)
	c.text("ref", b.Ref, MaxRef)
}

func (b Bump) checkTargets(c *checker) {
	c.require(b.EntityID == "" && b.Scope == 0 && b.Version == "", "targets", "replaces entityId, scope and version: move them into a target")
	checkList(c, "targets", *b.Targets, MaxTargets, func(t Target, c *checker) {
		c.err("entityId", CheckEntityID(t.EntityID))
		t.check(c)
	})
	c.preid(b.Preid, slices.ContainsFunc(*b.Targets, func(t Target) bool { return t.Scope.IsPre() }))
	c.from(b.From)
}

func (b Batch) check(c *checker) {
	checkList(c, "requests", b.Requests, MaxBatch, func(request Bump, c *checker) {
		request.check(c)
		c.require(!request.Once, "once", "is not available in a batch: send the bump on its own")
	})
}

func (b Bump) encode(e *encoder) {
	e.byte(byte(b.Scope))
	e.since(4, b.Scope > Patch)
	e.since(6, b.Scope == Next || b.From != "" || b.Once || b.Targets != nil)
	more := e.since(4, b.Preid != "" || b.Version != "" || b.Ref != "")
	e.flags(b.Cascade, more, b.From != "", b.Once, b.Targets != nil)
	e.string(b.EntityID)
	e.string(b.ExpectedVersion)
	e.string(b.Reason)
	if more {
		e.string(b.Preid)
		e.string(b.Version)
		e.string(b.Ref)
	}
	if b.From != "" {
		e.string(b.From)
	}
	if b.Targets != nil {
		e.uint(uint64(len(*b.Targets)))
		for _, t := range *b.Targets {
			e.string(t.EntityID)
			e.byte(byte(t.Scope))
			e.string(t.Version)
			e.string(t.Preid)
			e.string(t.From)
		}
	}
}

func decodeBump(d *decoder) Op {
	scope, flags := Scope(d.byte()), d.flags(5)
	b := Bump{Scope: scope, Cascade: flags&1 != 0, Once: flags&8 != 0, EntityID: d.string(), ExpectedVersion: d.string(), Reason: d.string()}
	if flags&2 != 0 {
		b.Preid, b.Version, b.Ref = d.string(), d.string(), d.string()
	}
	b.From = d.optional(flags&4 != 0)
	if flags&16 != 0 {
		b.Targets = new(decodeList(d, func() Target { return Target{d.string(), Scope(d.byte()), d.string(), d.string(), d.string()} }))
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

func (b Bump) appendRequest(dst []byte) []byte { return b.appendJSON(dst, true, nil) }

// appendJSON appends the bump as canonical JSON. In a batch it has no dryRun field. Only a reservation has a claim.
func (b Bump) appendJSON(dst []byte, alone bool, claim *ReleaseClaim) []byte {
	o := openObject(dst)
	o.bool("cascade", b.Cascade)
	if claim != nil {
		o.name("claim")
		o.dst = claim.appendJSON(o.dst)
	}
	if alone {
		o.bool("dryRun", false)
	}
	o.optional("entityId", b.EntityID)
	o.optional("expectedVersion", b.ExpectedVersion)
	o.optional("from", b.From)
	o.flag("once", b.Once)
	o.optional("preid", b.Preid)
	o.optional("reason", b.Reason)
	o.optional("ref", b.Ref)
	if b.Targets != nil {
		o.name("targets")
		o.dst = appendArray(o.dst, len(*b.Targets), func(dst []byte, i int) []byte { return (*b.Targets)[i].appendJSON(dst) })
	} else if b.Version == "" {
		o.string("scope", b.Scope.String())
	}
	o.optional("version", b.Version)
	return o.close()
}

func (b Batch) appendRequest(dst []byte) []byte {
	o := openObject(dst)
	o.bool("dryRun", false)
	o.name("requests")
	o.dst = appendArray(o.dst, len(b.Requests), func(dst []byte, i int) []byte { return b.Requests[i].appendJSON(dst, false, nil) })
	return o.close()
}

func (b Bump) execute(d *draft) (Result, *Refusal)  { return d.bump(b.plan(d.view())) }
func (b Batch) execute(d *draft) (Result, *Refusal) { return d.bump(b.plan(d.view())) }

func (d *draft) bump(plan *Plan, refusal *Refusal) (Result, *Refusal) {
	switch {
	case refusal != nil:
		return Result{}, refusal
	case plan.repeats != 0:
		return Result{Revision: plan.repeats, Allocated: plan.Allocated, Entities: plan.Entities, Replayed: true}, nil
	}
	d.begin()
	return d.commitPlan(plan), nil
}
