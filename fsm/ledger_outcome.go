package fsm

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// A Failure says where a run of a release failed. It includes no output, because output can contain secrets and
// the history is permanent. The zero value means that no failure was reported.
type Failure struct {
	Step       string // Step names the step that failed, such as "build" or "upload".
	EntityID   string // EntityID is empty if the step is not about one package.
	ExitStatus uint64 // ExitStatus is the status of the failed command, or 0 if there is none.
}

const maxStepLength = 32

func (f Failure) check(c *checker) {
	const letters = "abcdefghijklmnopqrstuvwxyz0123456789-"
	if f.Step == "" || len(f.Step) > maxStepLength || strings.Trim(f.Step, letters) != "" {
		c.add("failure.step", "must have 1 to %d characters of a-z 0-9 -", maxStepLength)
	}
	if f.EntityID != "" {
		c.err("failure.entityId", CheckEntityID(f.EntityID))
	}
	if f.ExitStatus > math.MaxUint32 {
		c.add("failure.exitStatus", "is above %d", uint64(math.MaxUint32))
	}
}

func (f Failure) encode(e *codec.Encoder) {
	e.String(f.Step)
	e.String(f.EntityID)
	e.Uint(f.ExitStatus)
}

func decodeFailure(d *codec.Decoder) Failure {
	return Failure{
		Step:       d.String(),
		EntityID:   d.String(),
		ExitStatus: d.Uint(),
	}
}

func (f Failure) appendJSON(dst []byte) []byte {
	o := canonical.Open(dst)
	o.Optional("entityId", f.EntityID)
	if f.ExitStatus != 0 {
		o.Uint("exitStatus", f.ExitStatus)
	}
	o.String("step", f.Step)
	return o.Close()
}

// An Outcome tells people how the latest attempt at a release went. A join starts a new one, and the commit removes it.
//
// Outcomes have a table of their own, in which an empty one has no record.
type Outcome struct {
	// Run is the run that failed, or else the last one to join. It is empty for the run that made
	// the reservation.
	Run string

	// URL links to the CI job of Run.
	URL string

	Failure Failure

	// Dismissed reports that a person abandoned the release, so it no longer needs attention.
	Dismissed bool
}

func outcomeKey(number uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(tableOutcomes), number))
}

// outcome returns the zero value for a reservation without one. The ledger may be nil.
func (l *ledger) outcome(number uint64) Outcome {
	if l == nil {
		return Outcome{}
	}
	d := codec.Decoder{Buf: l.records.Get(outcomeKey(number))}
	return Outcome{
		Run:       d.String(),
		URL:       d.String(),
		Failure:   decodeFailure(&d),
		Dismissed: d.Bool(),
	}
}

func (l *ledger) setOutcome(number uint64, o Outcome) {
	if o == (Outcome{}) {
		l.set(outcomeKey(number), nil)
		return
	}
	e := codec.Encoder{}
	e.String(o.Run)
	e.String(o.URL)
	o.Failure.encode(&e)
	e.Bool(o.Dismissed)
	l.set(outcomeKey(number), e.Buf)
}

// outcomeAfter returns the outcome that a release has after an abandon: the stored one, with the dismissal or
// the failure that op reports. It is zero for a reservation without runs.
func (d *draft) outcomeAfter(op Abandon) Outcome {
	l := d.r.ledger
	if !d.m.has(releasesHaveOutcomes) || !l.hasRuns(op.Reservation) {
		return Outcome{}
	}
	o := l.outcome(op.Reservation)
	if op.Run == "" && !op.Reuse { // an abandon without a run comes from a person
		o.Dismissed = true
	}
	// A run that lost its lease must not overwrite the outcome of a later run, whether that run is active, failed or was killed.
	// It may only explain its own end, if no failure was reported and no run is active.
	_, hasLease := l.lease(op.Reservation, op.Run)
	isSameRun := o.Run == "" || o.Run == op.Run
	isUnexplained := o.Failure == Failure{} && len(l.runs(op.Reservation)) == 0
	mayReport := hasLease || (isSameRun && isUnexplained)
	if op.Failure == nil || !mayReport {
		return o
	}
	if op.URL != "" || !isSameRun { // a run need not repeat its URL
		o.URL = op.URL
	}
	o.Run = op.Run
	o.Failure = *op.Failure
	return o
}

// ReleaseStatus says what became of a release. Unlike a [ReservationState], it tells apart the kinds of abandoned ones.
type ReleaseStatus string

// These are the statuses of a release. Their values are their names in the API.
const (
	StatusRunning ReleaseStatus = "running"
	// StatusFailed means that the release's last run has failed or lost its lease, and no other
	// status applies.
	StatusFailed ReleaseStatus = "failed"
	// StatusOvertaken means that each of the release's versions was recorded, or a higher
	// one was released.
	StatusOvertaken ReleaseStatus = "overtaken"
	// StatusAbandoned means that a person abandoned the release.
	StatusAbandoned ReleaseStatus = "abandoned"
	// StatusSuperseded means that a later release of the same branch has replaced this one.
	StatusSuperseded ReleaseStatus = "superseded"
	// StatusFreed means that the release's reservation is [Freed], as by [Abandon.Reuse].
	StatusFreed ReleaseStatus = "freed"

	StatusCommitted ReleaseStatus = "committed"
)

// status derives the status of a reservation from the state. An abandoned one counts as failed
// while it has a version that is still worth releasing. No command depends on the status.
//
// A reservation without a claim has a status only while a job holds it, or once that has failed.
func (r *registry) status(v *reservation) ReleaseStatus {
	release := r.ledger.release(v.number)
	switch {
	case !r.ledger.hasRuns(v.number):
		return ""
	case release == nil && r.ledger.runs(v.number) != nil:
		return StatusRunning
	case release == nil && v.state == Open && r.ledger.outcome(v.number).Failure == Failure{}:
		return "" // its job was killed
	case release == nil && v.state == Open:
		return StatusFailed // a job has failed while a killed one still had its lease
	case v.state == Open:
		return StatusRunning
	case v.state == Committed:
		return StatusCommitted
	case v.state == Freed:
		return StatusFreed
	case release != nil && release.SupersededBy != 0:
		return StatusSuperseded
	case r.ledger.outcome(v.number).Dismissed:
		return StatusAbandoned
	}
	for _, c := range intact(v.transaction()).Reserved {
		e := r.find(r.slot(c.EntityID), c.NewVersion)
		overtakes := func(s *slot) bool { return r.ledger.isOvertaken(s, e) }
		if e.state == VersionAbandoned && !slices.ContainsFunc(r.familySlots(e.id), overtakes) {
			return StatusFailed
		}
	}
	return StatusOvertaken
}

// isOvertaken reports whether a higher version was released after a version was reserved. Earlier releases do not count,
// because every hotfix has higher ones. A pre-release never overtakes a final version.
func (l *ledger) isOvertaken(entity *slot, reserved ledgerEntry) bool {
	isPrerelease := entity.parse(reserved.text).IsPrerelease()
	for e := range l.entries(entity.def.ID+separator, "") { // highest first
		if e.key <= reserved.key {
			break
		}
		releasedSince := e.state == VersionReleased && e.revision > reserved.reservation
		if releasedSince && (isPrerelease || !entity.parse(e.text).IsPrerelease()) {
			return true
		}
	}
	return false
}

// encodeURL writes the URL of a CI job as the last field of a command, if there is one.
func encodeURL(e *codec.Encoder, url string) {
	if e.Since(releasesHaveOutcomes, url != "") {
		e.String(url)
	}
}

// decodeURL reads what encodeURL wrote. The URL has no flag: it is present if any input remains.
func decodeURL(d *codec.Decoder) string { return d.Optional(len(d.Buf) > 0) }
