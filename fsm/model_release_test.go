package fsm_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/fsm"
	"pgregory.net/rapid"
)

// modelRelease is the part of a reservation that a claim adds. The model has no index of branches: it searches all
// reservations.
type modelRelease struct {
	fsm.ReleaseState
	outcome fsm.Outcome
	claimed bool
	serial  uint64
	leases  map[string]fsm.HeldLease // by run; shared between clones, so it is replaced and never changed
}

func (v *modelReservation) grant(lease fsm.Lease) {
	v.serial++
	leases := map[string]fsm.HeldLease{}
	maps.Copy(leases, v.leases)
	leases[lease.Run] = fsm.HeldLease{Lease: lease, Serial: v.serial}
	v.leases = leases
}

func recognizes(s *fsm.Source, o fsm.Owner) bool {
	switch {
	case o.Commit == s.Commit, o.Repository == s.Repository && s.Repository != "":
		return true
	case s.TakeOver:
		return false
	}
	return s.Checked >= o.Revision
}

func (r *modelRegistry) ownedByOther(id string, s *fsm.Source) bool {
	o, owned := r.owners[id]
	return s != nil && owned && !s.TakeOver && !recognizes(s, o)
}

func (r *modelRegistry) own(id string, s *fsm.Source) {
	if o, owned := r.owners[id]; s != nil && !(owned && recognizes(s, o)) {
		r.owners[id] = fsm.Owner{Repository: s.Repository, Commit: s.Commit, Revision: r.revision() + 1}
	}
}

// hidden reports whether a version of a source must not become current.
func (r *modelRegistry) hidden(s *fsm.Source, id, text string) bool {
	return s != nil && s.Side && r.parse(id, text).IsPrerelease()
}

// rivals returns the unfinished releases that have an entity on a branch.
func (r *modelRegistry) rivals(id, branch string) (numbers []uint64) {
	for number, v := range r.reservations {
		unfinished := v.claimed && v.SupersededBy == 0 && (v.state == fsm.Open || v.state == fsm.Abandoned)
		if unfinished && branch != "" && v.Source.Branch == branch && slices.ContainsFunc(v.reserved, func(c fsm.Change) bool { return r.same(c.EntityID, id) }) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

func (r *modelRegistry) admit(c *fsm.ReleaseClaim, reserved []fsm.Change) outcome {
	for _, change := range reserved {
		id := change.EntityID
		if r.ownedByOther(id, &c.Source) {
			return outcome{Code: fsm.CodeOtherRepository, EntityID: id}
		}
		for _, number := range r.rivals(id, c.Source.Branch) {
			if r.reservations[number].state == fsm.Open {
				return outcome{Code: fsm.CodeBranchBusy, EntityID: id, Actual: decimal(number)}
			}
		}
		if r.changed[id] > c.Basis {
			return outcome{Code: fsm.CodePlanOutdated, EntityID: id}
		}
	}
	return outcome{}
}

// claim returns the release that the next transaction starts, and supersedes its rivals.
func (r *modelRegistry) claim(c *fsm.ReleaseClaim, reserved []fsm.Change) modelRelease {
	for _, change := range reserved {
		r.own(change.EntityID, &c.Source)
		for _, number := range r.rivals(change.EntityID, c.Source.Branch) {
			rival := r.reservations[number]
			rival.SupersededBy = r.revision() + 1
			r.reservations[number] = rival
		}
	}
	var v modelReservation
	v.claimed, v.Arguments = true, c.Arguments
	v.Source = fsm.Source{Repository: c.Source.Repository, Branch: c.Source.Branch, Commit: c.Source.Commit, Side: c.Source.Side}
	v.outcome.URL = c.URL
	v.grant(c.Lease)
	return v.modelRelease
}

// postRelease notes what the next transaction does to releases. It returns the release that a reserve starts.
func (r *modelRegistry) postRelease(op fsm.Op, o outcome) (started modelRelease) {
	var changed []fsm.Change
	switch op := op.(type) {
	case fsm.Reserve:
		if op.Claim != nil {
			started, changed = r.claim(op.Claim, o.Reserved), o.Reserved
		}
	case fsm.Progress:
		changed = o.Reserved
	case fsm.Commit:
		if r.reservations[op.Reservation].claimed {
			changed = o.Reserved
		}
	case fsm.Record:
		for _, c := range o.versions() {
			if r.own(c.EntityID, op.Source); r.reservations[r.find(c.EntityID, c.NewVersion).Reservation].claimed {
				changed = append(changed, c)
			}
		}
	}
	for _, c := range changed {
		r.changed[r.latest(c.EntityID)] = o.Revision
	}
	return started
}

// resumable returns a release that accepts runs and progress, or why it does not.
func (r *modelRegistry) resumable(number uint64) (modelReservation, outcome) {
	v, refused := r.unfinished(number)
	switch {
	case refused.Code != "":
		return v, refused
	case !v.claimed:
		return v, outcome{Code: fsm.CodeInvalidRequest}
	case v.state == fsm.Committed || v.state == fsm.Freed || v.SupersededBy != 0:
		return v, outcome{Code: fsm.CodeReservationEnded, Actual: decimal(number)}
	}
	return v, outcome{}
}

// forJobs reports whether a reservation accepts runs without having a claim.
func (m *model) forJobs(v modelReservation) bool { return m.level >= 12 && !v.claimed }

// hasRuns reports whether a reservation is a release, or is unfinished and has had a job.
func (v modelReservation) hasRuns() bool {
	return v.claimed || v.serial > 0 && (v.state == fsm.Open || v.state == fsm.Abandoned)
}

// leasable returns a reservation that accepts runs, or why it does not.
func (m *model) leasable(r *modelRegistry, number uint64) (modelReservation, outcome) {
	v, refused := r.unfinished(number)
	switch {
	case refused.Code != "" || !m.forJobs(v):
		return r.resumable(number)
	case v.state == fsm.Freed:
		return v, outcome{Code: fsm.CodeReservationEnded, Actual: decimal(number)}
	}
	return v, outcome{}
}

func (m *model) join(r *modelRegistry, op fsm.Join) outcome {
	v, refused := m.leasable(r, op.Reservation)
	if refused.Code != "" || v.state == fsm.Committed {
		return refused
	}
	if m.forJobs(v) && v.state == fsm.Open {
		if freeze := r.freeze; freeze.Frozen && v.outcome.Failure.Step != "" {
			return outcome{Code: fsm.CodeRegistryFrozen, Actual: freeze.Reason}
		}
		v.exclusive = v.exclusive && (v.serial == 0 || v.outcome.Run == op.Lease.Run)
		v.outcome = fsm.Outcome{Run: op.Lease.Run, URL: op.URL}
		v.grant(op.Lease)
		r.reservations[op.Reservation] = v
		return outcome{}
	}
	if m.level >= fsm.OutcomeLevel && r.freeze.Frozen && v.state == fsm.Abandoned {
		return outcome{Code: fsm.CodeRegistryFrozen, Actual: r.freeze.Reason}
	}
	if m.level >= fsm.OutcomeLevel {
		v.outcome = fsm.Outcome{Run: op.Lease.Run, URL: op.URL}
	}
	v.grant(op.Lease)
	v.state, v.end, v.exclusive = fsm.Open, 0, false
	r.reservations[op.Reservation] = v
	for _, c := range v.reserved {
		if e := r.find(c.EntityID, c.NewVersion); e.pending() {
			e.State = fsm.VersionReserved
		}
	}
	return outcome{Kind: "join", Reserved: v.reserved}
}

func (m *model) renew(r *modelRegistry, op fsm.Renew) outcome {
	v, refused := m.leasable(r, op.Reservation)
	held, ok := v.leases[op.Run]
	if ok {
		v.grant(held.Lease)
		r.reservations[op.Reservation] = v
	}
	mustJoin := !ok || v.claimed && v.state != fsm.Open
	if refused.Code == "" && v.state != fsm.Committed && mustJoin {
		return outcome{Code: fsm.CodeLeaseLost}
	}
	return refused
}

// outcomeAfter returns the outcome of a reservation if an abandon takes effect.
func (m *model) outcomeAfter(v modelReservation, op fsm.Abandon) fsm.Outcome {
	o := v.outcome
	ofOtherRun := o.Run != "" && o.Run != op.Run
	switch {
	case !v.hasRuns() || m.level < fsm.OutcomeLevel:
	case op.Run == "":
		o.Dismissed = o.Dismissed || !op.Reuse
	case op.Failure == nil:
	case v.leases[op.Run].Serial != 0, o.Failure.Step == "" && len(v.leases) == 0 && !ofOtherRun:
		if ofOtherRun {
			o.URL = ""
		}
		o.Run = op.Run
		o.Failure = *op.Failure
		o.URL = cmp.Or(op.URL, o.URL)
	}
	return o
}

// leave ends the lease of a run, and reports whether the release stays as it is.
func (r *modelRegistry) leave(op fsm.Abandon, after fsm.Outcome) bool {
	v := r.reservations[op.Reservation]
	if op.Serial != 0 && v.leases[op.Run].Serial != op.Serial {
		return true
	}
	v.leases = maps.Clone(v.leases)
	delete(v.leases, op.Run)
	v.outcome = after
	r.reservations[op.Reservation] = v
	return len(v.leases) > 0 || op.Serial != 0 && !v.claimed
}

func (m *model) progress(r *modelRegistry, op fsm.Progress) (o outcome) {
	v, refused := r.resumable(op.Reservation)
	late := refused.Code == fsm.CodeReservationEnded && v.state != fsm.Freed && len(op.Uploads) > 0 && m.level >= fsm.OutcomeLevel
	if refused.Code != "" && !late {
		return refused
	} else if v.Tree != "" && v.Tree != op.Tree {
		return outcome{Code: fsm.CodeTreeMismatch}
	}
	first := make(map[string]fsm.Upload)
	for _, u := range slices.Backward(op.Uploads) {
		if !slices.ContainsFunc(v.reserved, func(c fsm.Change) bool { return c.EntityID == u.EntityID && c.NewVersion == u.Version }) {
			return outcome{Code: fsm.CodeInvalidRequest}
		}
		first[u.EntityID] = u
	}
	if v.Tree == "" {
		v.Commit, v.Tree, v.exclusive, o.Kind = op.Commit, op.Tree, false, "progress"
		r.reservations[op.Reservation] = v
	}
	for _, id := range slices.Sorted(maps.Keys(first)) {
		if e := r.find(id, first[id].Version); e.Upload != first[id].Command {
			e.Upload, o.Kind = first[id].Command, "progress"
			o.Reserved = append(o.Reserved, modelChange(r.last(id), e.Version))
		}
	}
	return o
}

func sourceObject(s fsm.Source) jsonObject {
	o := jsonObject{"repository": s.Repository, "branch": s.Branch, "commit": s.Commit, "side": s.Side, "checked": s.Checked, "takeOver": s.TakeOver}
	return without(without(o, "", "repository", "branch"), false, "side", "takeOver")
}

func claimObject(c *fsm.ReleaseClaim) jsonObject {
	o := jsonObject{"source": sourceObject(c.Source), "arguments": c.Arguments, "basis": c.Basis, "run": c.Lease.Run, "leaseMillis": c.Lease.Millis, "url": c.URL}
	return without(o, "", "arguments", "url")
}

func failureObject(f *fsm.Failure) jsonObject {
	o := jsonObject{"step": f.Step, "entityId": f.EntityID, "exitStatus": f.ExitStatus}
	return without(without(o, "", "entityId"), uint64(0), "exitStatus")
}

func progressObject(op fsm.Progress) jsonObject {
	uploads := []any{}
	for _, u := range op.Uploads {
		uploads = append(uploads, jsonObject{"entityId": u.EntityID, "version": u.Version, "command": u.Command})
	}
	return jsonObject{"reservation": op.Reservation, "commit": op.Commit, "tree": op.Tree, "uploads": uploads}
}

// checkReleases compares the owners, releases and leases of a registry.
func checkReleases(t rapid.TB, want *modelRegistry, view fsm.View, r fsm.Registry) {
	if d := diff(want.owners, maps.Collect(r.Owners())); d != "" {
		t.Fatalf("owners in %q: model (-), machine (+):\n%s", r.ID(), d)
	}
	leases := make(map[string]fsm.HeldLease)
	for held := range view.Leases() {
		if held.Registry == r.ID() {
			leases[fmt.Sprint(held.Reservation, held.Run)] = fsm.HeldLease{Lease: held.Lease, Serial: held.Serial}
		}
	}
	wantLeases := make(map[string]fsm.HeldLease)
	for number, v := range want.reservations {
		if !v.claimed && v.serial == 0 {
			continue
		}
		for run, held := range v.leases {
			wantLeases[fmt.Sprint(number, run)] = held
		}
		got, err := r.Reservation(number)
		if status := want.status(number); got.Status != status || got.Outcome != v.outcome {
			t.Fatalf("release %d is %s with %+v, and in the model %s with %+v", number, got.Status, got.Outcome, status, v.outcome)
		}
		if !v.claimed {
			continue
		}
		if d := diff(&v.ReleaseState, got.Release); err != nil || d != "" {
			t.Fatalf("release %d: %v; model (-), machine (+):\n%s", number, err, d)
		}
		mayKeepLeases := got.State == fsm.Abandoned && view.Level() >= 11
		if (got.State == fsm.Open) != (len(v.leases) > 0) && !mayKeepLeases {
			t.Fatalf("release %d is %v and has %d leases", number, got.State, len(v.leases))
		}
	}
	if d := diff(wantLeases, leases); d != "" {
		t.Fatalf("leases in %q: model (-), machine (+):\n%s", r.ID(), d)
	}
	checkUnfinished(t, want, r)
}

// status returns the status of a reservation.
func (r *modelRegistry) status(number uint64) fsm.ReleaseStatus {
	v := r.reservations[number]
	outstanding := func(c fsm.Change) bool {
		overtakes := func(e modelEntry) bool {
			if !r.same(e.EntityID, c.EntityID) || e.State != fsm.VersionReleased || e.Revision < number {
				return false
			}
			if r.parse(c.EntityID, e.Version).IsPrerelease() && !r.parse(c.EntityID, c.NewVersion).IsPrerelease() {
				return false
			}
			return r.compare(c.EntityID, e.Version, c.NewVersion) > 0
		}
		return r.find(c.EntityID, c.NewVersion).State == fsm.VersionAbandoned && !slices.ContainsFunc(r.ledger, overtakes)
	}
	switch {
	case !v.claimed && len(v.leases) > 0:
		return "running"
	case !v.hasRuns(), !v.claimed && v.state == fsm.Open && v.outcome.Failure.Step == "":
		return ""
	case !v.claimed && v.state == fsm.Open:
		return "failed"
	case v.state != fsm.Abandoned:
		return map[fsm.ReservationState]fsm.ReleaseStatus{fsm.Open: "running", fsm.Committed: "committed", fsm.Freed: "freed"}[v.state]
	case v.SupersededBy != 0:
		return "superseded"
	case v.outcome.Dismissed:
		return "abandoned"
	case slices.ContainsFunc(v.reserved, outstanding):
		return "failed"
	}
	return "overtaken"
}

// checkUnfinished compares the unfinished reservations, from the start and after the first of them.
func checkUnfinished(t rapid.TB, model *modelRegistry, r fsm.Registry) {
	var want []uint64
	for _, number := range slices.Sorted(maps.Keys(model.reservations)) {
		v := model.reservations[number]
		if status := model.status(number); v.state == fsm.Open || status == fsm.StatusRunning || status == fsm.StatusFailed {
			want = append(want, number)
		}
	}
	for i, after := range append([]uint64{0}, want[:min(len(want), 1)]...) {
		var got []uint64
		for v := range r.FindReservations(fsm.ReservationFilter{State: fsm.Unfinished, After: after}) {
			got = append(got, v.Made.Revision)
		}
		if !slices.Equal(got, want[i:]) {
			t.Fatalf("the unfinished reservations after %d are %v, and in the model %v", after, got, want[i:])
		}
	}
}

func (d dice) source(r fsm.Registry) *fsm.Source {
	return &fsm.Source{
		Repository: pick(d, "one", "one", "one", "one", "two", ""), Branch: pick(d, "main", "main", "main", "1.x", ""), Commit: fmt.Sprint("c", d(4)),
		Side: d.rarely(3), Checked: pick(d, 0, 0, r.Revision()), TakeOver: d.rarely(6),
	}
}

func (d dice) lease() fsm.Lease {
	return fsm.Lease{Run: pick(d, "a", "a", "b"), Millis: pick[uint64](d, 1000, 1000, 1000, 5000, 5000, 5000, 5000, 0)}
}

// outcomes reports whether to use the features of OutcomeLevel.
func (g releaseDice) outcomes() bool { return g.view.Level() >= fsm.OutcomeLevel || g.rarely(20) }

func (g releaseDice) jobURL() string {
	if !g.outcomes() {
		return ""
	}
	return pick(g.dice, "", "", "https://ci.example/1", "https://ci.example/2")
}

func (g releaseDice) failure() *fsm.Failure {
	if !g.outcomes() {
		return nil
	}
	return pick(g.dice, nil, &fsm.Failure{Step: "build"}, &fsm.Failure{Step: "upload", EntityID: "a", ExitStatus: 1})
}

// runStep returns a command that a run of a release, or the leader, would send.
func (g releaseDice) runStep() fsm.Op {
	d, recent := g.dice, []fsm.Reservation{}
	for v := range g.r.Reservations(0, true) {
		if v.Release != nil || d.rarely(10) || g.view.Level() >= 12 && v.State != fsm.Committed {
			recent = append(recent, v)
		}
	}
	if len(recent) == 0 || d.rarely(3) {
		basis := g.r.Revision() - pick(d, 0, 0, g.r.Revision()/4)
		return fsm.Reserve{Bump: g.bump(), Claim: &fsm.ReleaseClaim{Source: *d.source(g.r), Arguments: pick(d, "", "a=minor"), Basis: basis, Lease: d.lease(), URL: g.jobURL()}}
	}
	v := pick(d, recent[max(0, len(recent)-3):]...)
	number, run := v.Made.Revision, d.lease().Run
	if v.State == fsm.Abandoned && d.rarely(6) {
		return fsm.Freeze{Frozen: true}
	}
	switch d(10) {
	case 0, 1:
		return fsm.Join{Reservation: number, Lease: d.lease(), URL: g.jobURL()}
	case 2:
		return fsm.Renew{Reservation: number, Run: run}
	case 3, 4:
		free := d.rarely(4)
		op := fsm.Abandon{Reservation: number, Run: run, Reuse: free, Exclusive: free, Serial: uint64(d(3)), Failure: g.failure()}
		if op.Failure != nil {
			op.URL = g.jobURL()
		}
		return op
	case 5:
		return fsm.Commit{Reservation: number}
	case 6:
		return fsm.Abandon{Reservation: number, Run: pick(d, "", run, run)}
	}
	op := fsm.Progress{Reservation: number, Commit: fmt.Sprint("r", d(2)), Tree: pick(d, "t", "t", "t", "other")}
	for range d(3) {
		c := pick(d, v.Made.Reserved...)
		op.Uploads = append(op.Uploads, fsm.Upload{EntityID: c.EntityID, Version: cmp.Or(pick(d, "", "", "", "", "77.0.0"), c.NewVersion), Command: pick(d, "x", "y")})
	}
	return op
}
