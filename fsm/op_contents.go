package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// Contents list what a version of a product consists of. Each element, called a pin, is a version of another entity in the same
// registry.
type Contents []EntityVersion

func (list Contents) sort() {
	slices.SortStableFunc(list, func(a, b EntityVersion) int { return strings.Compare(a.EntityID, b.EntityID) })
}

// SetContents gives contents to an allocated version. It makes no transaction if the version already has the same ones. Its
// transaction lists the version as allocated, with itself as the old version.
type SetContents struct {
	EntityID, Version string
	Ref               string // Ref becomes the commit of a version that has no details.
	Contents          Contents

	// Reservation is required for a version that is not released yet. Until that reservation is committed, the contents can
	// be replaced freely, even if a [Record] has released the version, because a rerun may still publish it. A correction
	// with Replace ends that. The number keeps a late run from changing a version that was freed and reserved again.
	Reservation uint64

	// Replace is required for a released version that has details. It needs a reason, and the right to write the entity.
	Replace bool
	Reason  string
}

func (SetContents) kind() Kind             { return KindContents }
func (op SetContents) entityID() string    { return op.EntityID }
func (op SetContents) reach(*registry) int { return len(op.Contents) }

func (op SetContents) version() EntityVersion { return EntityVersion{op.EntityID, op.Version} }

func (op SetContents) named(r Registry) []string {
	if op.Replace {
		return []string{r.registry.latest(op.EntityID)}
	}
	return []string{r.registry.namedByVersion(op.version())}
}

func (op SetContents) check(c *checker) {
	c.err("entityId", CheckEntityID(op.EntityID))
	c.version("version", op.Version)
	c.text("ref", op.Ref, MaxRef)
	c.revision("reservation", op.Reservation)
	c.text("reason", op.Reason, MaxReason)
	c.require(!op.Replace || op.Reason != "", "reason", "is required with replace")
	op.Contents.check(c, op.Ref)
}

func (list Contents) check(c *checker, ref string) {
	c.require(ref != "", "ref", "is required with contents")
	size := 0
	checkList(c, "contents", list, MaxRequirements, func(pin EntityVersion, c *checker) {
		c.err("entityId", CheckEntityID(pin.EntityID))
		c.version("version", pin.Version)
		size += recordWeight + len(pin.EntityID) + len(pin.Version)
	})
	c.require(size <= MaxDescribeSize, "contents", "have more than 256 KiB of text")
}

func (op SetContents) encode(e *codec.Encoder) {
	e.String(op.EntityID)
	e.String(op.Version)
	e.String(op.Ref)
	op.Contents.encode(e)
	e.Uint(op.Reservation)
	e.Bool(op.Replace)
	e.String(op.Reason)
}

func decodeSetContents(d *codec.Decoder) Op {
	return SetContents{
		EntityID:    d.String(),
		Version:     d.String(),
		Ref:         d.String(),
		Contents:    decodeContents(d),
		Reservation: d.Uint(),
		Replace:     d.Bool(),
		Reason:      d.String(),
	}
}

func (list Contents) encode(e *codec.Encoder) {
	e.Uint(uint64(len(list)))
	for _, pin := range list {
		e.String(pin.EntityID)
		e.String(pin.Version)
	}
}

func decodeContents(d *codec.Decoder) Contents {
	return codec.List(d, func() EntityVersion { return EntityVersion{d.String(), d.String()} })
}

func (op SetContents) appendRequest(dst []byte) []byte {
	o := canonical.Open(dst)
	op.Contents.appendTo(&o)
	o.String("entityId", op.EntityID)
	o.Optional("reason", op.Reason)
	o.String("ref", op.Ref)
	o.Flag("replace", op.Replace)
	if op.Reservation != 0 {
		o.Uint("reservation", op.Reservation)
	}
	o.String("version", op.Version)
	return o.Close()
}

func (list Contents) appendTo(o *canonical.Object) {
	o.Name("contents")
	o.Dst = canonical.AppendArray(o.Dst, len(list), func(dst []byte, i int) []byte {
		pin := canonical.Open(dst)
		pin.String("entityId", list[i].EntityID)
		pin.String("version", list[i].Version)
		return pin.Close()
	})
}

// resolve returns the contents in the ledger's spelling, sorted by id. It reports every pin that is not a released version.
func (list Contents) resolve(r *registry, product string) (resolved Contents, _ *Refusal) {
	var problems []Problem
	seen := make(map[string]bool, len(list))
	for i, pin := range list {
		e := r.findNamed(pin)
		s := r.slot(pin.EntityID)
		component := r.latest(pin.EntityID)
		var fault string
		switch {
		case component == r.latest(product):
			fault = "is the product itself"
		case seen[component]:
			fault = fmt.Sprintf("repeats the entity %q", component)
		case s == nil:
			fault = "names an entity that does not exist"
		case e.pending():
			fault = "has not been released"
		case s.def.Scheme == "" && isPartial(pin.Version) && e.text != pin.Version:
			fault = "is incomplete; write all three numbers"
		}
		if fault != "" {
			problems = append(problems, Problem{fmt.Sprintf("contents[%d]", i), quoteShort(pin.name()) + " " + fault})
		}
		seen[component] = true
		resolved = append(resolved, EntityVersion{pin.EntityID, e.text})
	}
	if problems != nil {
		return nil, refuseShape(problems)
	}
	resolved.sort()
	return resolved, nil
}

// sameContents reports whether two lists name the same releases, even if under different ids.
func (r *registry) sameContents(a, b Contents) bool {
	releases := func(pins Contents) (list Contents) {
		for _, pin := range pins {
			e := r.findNamed(pin)
			list = append(list, EntityVersion{e.id, e.text})
		}
		list.sort()
		return list
	}
	return slices.Equal(releases(a), releases(b))
}

// resolve returns the version and its new contents, which are nil if it already has them.
func (op SetContents) resolve(view Registry) (namedRelease, Contents, *Refusal) {
	r, named := view.registry, view.namedRelease(op.version(), op.Ref)
	e := named.original()
	s := r.slot(op.EntityID)
	switch {
	case s == nil:
		return named, nil, refuseEntity(CodeEntityNotFound, op.EntityID)
	case op.Reservation != 0 && op.Reservation != e.reservation:
		return named, nil, refuseField(s, "reservation", fmt.Errorf("reservation %d does not have version %s", op.Reservation, quoteShort(op.Version)))
	case op.Reservation == 0 && e.pending():
		return named, nil, refuseField(s, "version", fmt.Errorf("%s has not been released", quoteShort(op.Version)))
	}
	list, refusal := op.Contents.resolve(r, op.EntityID)
	stored := r.ledger.contents(&e)
	if refusal != nil || r.sameContents(stored, list) {
		return named, nil, refusal
	}
	if view.state.has(circlesAreRefused) && r.ledger.isPinned(op.EntityID) {
		if err := r.findCircle([]filling{{op.version(), op.Contents}}); err != nil {
			return named, nil, refuseField(s, "contents", err)
		}
	}
	reserved := r.holds.reservation(op.Reservation)
	rerunMayReplace := reserved != nil && !reserved.final() && !e.corrected
	isRerun := e.pending() || rerunMayReplace && !op.Replace
	if !isRerun && view.state.has(contentsStayWithRelease) {
		if refusal := named.checkAmbiguity(); refusal != nil {
			return named, nil, refusal
		}
	}
	if isRerun || e.details.commit == "" || op.Replace {
		return named, list, nil
	}
	has := "other contents"
	if stored == nil {
		has = "details without contents"
	}
	return named, nil, refuseVersion(CodeVersionTaken, op.EntityID, e.text).
		because("%s already has %s: to correct that, record them with --replace and --reason", op.version().name(), has)
}

// planOf names the version under its latest id, so that the watchers of the product learn of the transaction.
func (SetContents) planOf(r *registry, e *ledgerEntry) *Plan {
	change := r.slot(r.latest(e.id)).change(e.text)
	change.OldVersion = e.text
	return &Plan{Allocated: []Change{change}}
}

func (op SetContents) plan(r Registry) (*Plan, *Refusal) {
	named, list, refusal := op.resolve(r)
	if list == nil {
		return &Plan{}, refusal
	}
	return op.planOf(r.registry, &named.entry), nil
}

func (op SetContents) execute(d *draft) (Result, *Refusal) {
	named, list, refusal := op.resolve(d.view())
	if refusal != nil {
		return Result{}, refusal
	}
	if list == nil {
		return Result{Revision: d.r.revision}, nil
	}
	d.begin()
	d.r.ledger.noteContentsSet(d.t.Revision)
	// A copy under another id gets the contents too, or it would count as a release of its own from now on.
	for _, entry := range named.copies() {
		if op.Replace && !entry.pending() {
			entry.corrected = true
		}
		d.r.storeContents(entry, op.Ref, list)
	}
	return d.commitPlan(op.planOf(d.r, &named.entry)), nil
}

// storeContentsOf gives the contents of a bump or a reservation to the version that the transaction has just entered into the
// ledger. The commit of a reservation thus has nothing to add, and cannot fail because of them.
func (d *draft) storeContentsOf(b Bump) {
	list, _ := b.Contents.resolve(d.r, b.product()) // the plan has checked them
	for _, c := range d.t.Versions() {
		if c.EntityID == b.product() {
			d.r.storeContents(d.r.ledger.find(d.r.slot(c.EntityID), c.NewVersion), b.Ref, list)
		}
	}
	d.m.rehash(d.r)
}
