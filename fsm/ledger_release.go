package fsm

import (
	"cmp"
	"encoding/binary"
	"strconv"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// A ReleaseClaim makes a reservation a release, whose state the cluster keeps. See
// docs/decisions/0028-a-release-in-the-cluster.md.
type ReleaseClaim struct {
	Source    Source
	Arguments string // Arguments distinguishes the releases of one commit.
	Basis     uint64 // Basis is the revision that the caller's plan is based on.
	Lease     Lease  // Lease is the lease of the first run.
	URL       string // URL, if set, links to the CI job of the first run.
}

func (c *ReleaseClaim) check(ch *checker) {
	c.Source.check(ch, "claim.source")
	ch.text("claim.arguments", c.Arguments, MaxReason)
	ch.revision("claim.basis", c.Basis)
	c.Lease.check(ch, "claim.")
	ch.text("claim.url", c.URL, MaxText)
}

func (c *ReleaseClaim) encode(e *codec.Encoder) {
	c.Source.encode(e)
	e.String(c.Arguments)
	e.Uint(c.Basis)
	c.Lease.encode(e)
	encodeURL(e, c.URL)
}

func decodeClaim(d *codec.Decoder) *ReleaseClaim {
	return &ReleaseClaim{
		Source:    decodeSource(d),
		Arguments: d.String(),
		Basis:     d.Uint(),
		Lease:     decodeLease(d),
		URL:       decodeURL(d),
	}
}

func (c *ReleaseClaim) appendJSON(dst []byte) []byte {
	o := canonical.Open(dst)
	o.Optional("arguments", c.Arguments)
	o.Uint("basis", c.Basis)
	o.Uint("leaseMillis", c.Lease.Millis)
	o.String("run", c.Lease.Run)
	o.Name("source")
	o.Dst = c.Source.appendJSON(o.Dst)
	o.Optional("url", c.URL)
	return o.Close()
}

// ReleaseState is what the cluster knows about a release, besides its reservation and its uploads.
type ReleaseState struct {
	// Source is the source of the claim, without Checked and TakeOver.
	Source Source

	Arguments string

	// Commit and Tree are the first release commit that was reported, and its git tree. They are
	// empty until that report.
	Commit, Tree string

	// SupersededBy is the reservation that has replaced this release on its branch, or 0.
	SupersededBy uint64
}

// A release is the record of a reservation that was made with a [ReleaseClaim].
type release struct {
	ReleaseState
	number uint64
	serial uint64 // the last one given to a lease; it only grows, so a renewal invalidates any earlier expiry
}

func releaseKey(number uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(tableReleases), number))
}

// release returns nil for a reservation without a claim. The ledger may be nil.
func (l *ledger) release(number uint64) *release {
	if l == nil {
		return nil
	}
	d := codec.Decoder{Buf: l.records.Get(releaseKey(number))}
	if d.Buf == nil {
		return nil
	}
	r := &release{number: number}
	r.Source = decodeSource(&d)
	r.Arguments = d.String()
	r.Commit = d.String()
	r.Tree = d.String()
	r.SupersededBy = d.Uint()
	r.serial = d.Uint()
	return r
}

func (l *ledger) putRelease(r *release) {
	e := codec.Encoder{}
	r.Source.encode(&e)
	e.String(r.Arguments)
	e.String(r.Commit)
	e.String(r.Tree)
	e.Uint(r.SupersededBy)
	e.Uint(r.serial)
	l.set(releaseKey(r.number), e.Buf)
}

// source returns where a release comes from, or nil for a reservation without a claim.
func (r *release) source() *Source {
	if r == nil {
		return nil
	}
	return &r.Source
}

// checkNotSuperseded refuses to continue a release that another one has replaced. r may be nil.
func (r *release) checkNotSuperseded() *Refusal {
	if r == nil || r.SupersededBy == 0 {
		return nil
	}
	return refuseReservation(CodeReservationEnded, r.number).
		because("reservation %d was superseded by reservation %d: record any of its versions that were published", r.number, r.SupersededBy)
}

// canCommit reports whether a reservation exists, and has neither ended for good nor been superseded.
func (r *registry) canCommit(number uint64) bool {
	v := r.holds.reservation(number)
	return v != nil && !v.final() && r.ledger.release(number).checkNotSuperseded() == nil
}

func branchKey(id, branch string) string { return tableBranches + id + separator + branch }

// unfinished returns the reservation of the open or abandoned release that has an entity on a branch, or nil. After a rename,
// each id of the family can have one. An open release wins, because it blocks the branch; otherwise that of the latest id does.
func (r *registry) unfinished(id, branch string) *reservation {
	var abandoned *reservation
	for _, member := range r.ledger.family(id) {
		v := r.holds.reservation(r.ledger.number(branchKey(member, branch)))
		if v != nil && v.state == Open {
			return v
		}
		abandoned = cmp.Or(abandoned, v) // family lists the latest id first
	}
	return abandoned
}

// lastChanged returns the revision at which a release last changed an entity under any of its ids, or 0.
func (l *ledger) lastChanged(id string) (revision uint64) {
	for _, member := range l.family(id) {
		revision = max(revision, l.number(tableChanged+member))
	}
	return revision
}

// admit refuses a claim if one of its entities belongs to another repository, is being released on the same branch, or has
// changed since the caller made its plan.
func (c *ReleaseClaim) admit(r *registry, versions []Change) *Refusal {
	for _, change := range versions {
		id := change.EntityID
		if refusal := r.ledger.checkOwner(id, &c.Source); refusal != nil {
			return refusal
		}
		if other := r.unfinished(id, c.Source.Branch); other != nil && other.state == Open {
			return refuseReservation(CodeBranchBusy, other.number).forEntity(id).
				because("reservation %d is releasing %q on branch %s: wait until it has ended", other.number, id, c.Source.Branch)
		}
		if changed := r.ledger.lastChanged(id); changed > c.Basis {
			return refuseEntity(CodePlanOutdated, id).
				because("a release has changed %q at revision %d, after revision %d, which the plan is based on: plan again", id, changed, c.Basis)
		}
	}
	return nil
}

// claim starts the release that the current transaction reserves. Its source becomes the owner of the entities, and it takes the
// place of any abandoned release of them on the same branch.
func (d *draft) claim(c *ReleaseClaim) {
	l, branch := d.r.ledger, c.Source.Branch
	for _, change := range d.t.Reserved {
		d.own(change.EntityID, &c.Source)
		if branch == "" {
			continue
		}
		if earlier := d.r.unfinished(change.EntityID, branch); earlier != nil {
			d.supersede(earlier)
		}
		l.setNumber(branchKey(change.EntityID, branch), d.t.Revision)
	}
	d.outdatePlans()
	r := &release{Source: c.Source, Arguments: c.Arguments, number: d.t.Revision}
	r.Source.Checked, r.Source.TakeOver = 0, false // they apply only to this request
	l.putRelease(r)
	l.grantLease(r.number, c.Lease)
	l.setOutcome(r.number, Outcome{URL: c.URL})
}

// supersede notes that the current transaction has taken the place of an abandoned release, which can no longer be resumed.
func (d *draft) supersede(v *reservation) {
	l := d.r.ledger
	if r := l.release(v.number); r != nil {
		r.SupersededBy = d.t.Revision
		l.putRelease(r)
		l.leaveBranch(r, v)
	}
}

// outdatePlans marks the entities of the current transaction's reservation as changed, so that admit refuses any release that was
// planned at an earlier revision.
func (d *draft) outdatePlans() {
	for _, change := range d.t.Reserved {
		d.r.ledger.outdatePlans(change.EntityID, d.t.Revision)
	}
}

func (l *ledger) outdatePlans(id string, revision uint64) { l.setNumber(tableChanged+id, revision) }

// leaveBranch notes that a release is no longer the unfinished one of its entities.
func (l *ledger) leaveBranch(r *release, v *reservation) {
	for _, change := range intact(v.transaction()).Reserved {
		if key := branchKey(change.EntityID, r.Source.Branch); l.number(key) == r.number {
			l.set(key, nil)
		}
	}
}

// endRelease stores the outcome of a reservation that is being committed, abandoned or freed.
func (d *draft) endRelease(v *reservation, state ReservationState, outcome Outcome) {
	l := d.r.ledger
	r := l.release(v.number)
	switch {
	case state == Abandoned: // it can be continued, so a release keeps its branch
		if l.hasRuns(v.number) {
			l.setOutcome(v.number, outcome)
		}
	case r == nil:
		l.forgetJob(v.number)
	default:
		l.setOutcome(v.number, outcome)
		l.leaveBranch(r, v)
		if state == Committed {
			d.outdatePlans()
		}
	}
}

// hasRuns reports whether runs work on a reservation, or did. The ledger may be nil.
func (l *ledger) hasRuns(number uint64) bool { return l.release(number) != nil || l.hasJob(number) }

// forgetRelease removes the record of a reservation that expires.
func (l *ledger) forgetRelease(v *reservation) {
	r := l.release(v.number)
	if r == nil {
		l.forgetJob(v.number)
		return
	}
	if !v.final() { // otherwise endRelease already did this
		l.leaveBranch(r, v)
	}
	l.endLeases(v.number)
	l.set(releaseKey(v.number), nil)
	l.setOutcome(v.number, Outcome{})
}

// resumable returns a release that is open, or that is abandoned and can be continued.
func (d *draft) resumable(number uint64) (*reservation, *release, *Refusal) {
	v, refusal := d.m.reservation(d.r, number)
	if refusal != nil {
		return nil, nil, refusal
	}
	r := d.r.ledger.release(number)
	switch {
	case r == nil:
		return nil, nil, refuseUnclaimed(number)
	case v.final():
		return nil, nil, refuseReservation(CodeReservationEnded, v.number)
	}
	return v, r, r.checkNotSuperseded()
}

func refuseUnclaimed(number uint64) *Refusal {
	message := "reservation " + strconv.FormatUint(number, 10) + " was made without a claim, so it is no release"
	return refuseShape([]Problem{{"", message}})
}

// share stores a reservation as no longer exclusive: the run that made it can no longer be sure that nothing was published.
func (d *draft) share(v *reservation) {
	shared := *v
	shared.exclusive = false
	d.setReservation(&shared)
}
