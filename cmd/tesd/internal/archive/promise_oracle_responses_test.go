package archive_test

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/fsm"
)

// A response is what a client was told about a command.
type response struct {
	command fsm.Command
	fsm.Result
	view fsm.View // what the client can read next
}

// lists reports whether the client finds a version in the list of an entity. The oracle asks only where the rules allow both answers.
func (r response) lists(id, text string) bool {
	registry, _ := r.view.Registry(r.command.Registry)
	for info, err := range registry.Versions(fsm.VersionFilter{EntityID: id, Version: text}) {
		if spelling(must(info, err).Version) == spelling(text) {
			return true
		}
	}
	return false
}

// note enters a response into its book, and finds the versions and the numbers that it gives out for the second time.
// Each record and each describe of the teams has only one version.
func (o *oracle) note(r response) {
	if r.Refusal != nil && r.Refusal.Code == fsm.CodeReverted {
		o.book(r.command.Registry).checkRefusedRepeat(r.command)
	}
	if r.Refusal != nil || r.command.Registry == "" {
		return
	}
	b := o.book(r.command.Registry)
	b.story = append(b.story, event{response: &r})
	if registry, ok := r.view.Registry(b.id); ok {
		b.oldest = max(b.oldest, registry.OldestRevision())
	}
	switch {
	case r.Replayed:
		b.noteRepeat(r)
	case r.Transaction != nil:
		b.noteKey(r)
		b.noteTransaction(r)
	}
	switch op := r.command.Op.(type) { // these need no transaction
	case fsm.DeleteRegistry:
		b.deleted = true
	case fsm.Record:
		b.protect(op.Versions[0].EntityID, op.Versions[0].Version)
	}
}

// noteKey finds a job that runs again although its idempotency key should have been remembered.
func (b *book) noteKey(r response) {
	key := r.command.Key
	if key == "" {
		return
	}
	if job, ok := b.keys[key]; ok {
		b.find("", "the key %s of revision %d was forgotten", key, job)
	}
	b.keys[key] = r.Revision
}

// noteRepeat checks a response that repeats an earlier one. Its job will publish the versions, so they must still be its own.
func (b *book) noteRepeat(r response) {
	var job uint64
	switch op := r.command.Op.(type) {
	case fsm.Bump, fsm.Batch, fsm.Reserve:
		job = r.Revision
	case fsm.Commit:
		job = op.Reservation
	default:
		return
	}
	changes := r.Allocated
	if r.Transaction != nil {
		changes = r.Transaction.Versions()
	}
	b.counts["repeated responses"]++
	for _, c := range changes {
		b.checkOwn(job, c)
	}
	if op, ok := r.command.Op.(fsm.Reserve); ok && op.Bump.Contents == nil { // the rerun may publish other pins
		for _, v := range b.where(func(v *version) bool { return v.job == job && v.state == pending }) {
			v.facts = facts{ref: v.ref}
		}
	}
}

// checkRefusedRepeat finds a bump with Once that is refused although it still has its release and its cascade.
func (b *book) checkRefusedRepeat(c fsm.Command) {
	bump, _ := c.Op.(fsm.Bump)
	if !bump.Once || c.Key != "" { // a key is also refused if only a part of the cascade was reverted
		return
	}
	for _, v := range b.of(bump.EntityID) {
		if !v.once || v.ref != bump.Ref {
			continue
		}
		hasLost := slices.ContainsFunc(b.versions, func(other version) bool { return other.job == v.job && (other.lost || other.mayBeLost) })
		if v.state == released && !hasLost && b.isSure(v) {
			b.find(v.id, "the bump with Once does not get %s %s back", v.id, v.text)
		}
	}
}

func (b *book) checkOwn(job uint64, c fsm.Change) {
	isOwn := func(v *version) bool { return v.job == job && !v.lost }
	if !slices.ContainsFunc(b.holders(c.EntityID, c.NewVersion), isOwn) {
		b.find(c.EntityID, "%s %s was handed out again to the job of revision %d, which had lost it", c.EntityID, c.NewVersion, job)
	}
}

func (b *book) noteTransaction(r response) {
	t := r.Transaction
	if t.Revision <= b.revision {
		b.find("", "the number %d is free again", t.Revision)
	}
	b.revision = t.Revision
	switch op := r.command.Op.(type) {
	case fsm.Bump:
		b.noteAllocation(t, op)
	case fsm.Batch:
		b.noteAllocation(t, op.Requests[0]) // teams give all requests the same ref
	case fsm.Reserve:
		b.noteAllocation(t, op.Bump)
	case fsm.Commit:
		b.noteCommit(t, op)
	case fsm.Abandon:
		b.noteAbandon(r, op)
	case fsm.Progress:
		for _, upload := range op.Uploads {
			b.protect(upload.EntityID, upload.Version)
		}
	case fsm.Revert:
		b.noteRevert(r, op)
	case fsm.Record:
		b.noteRecord(r, op.Versions[0])
	case fsm.SetContents:
		b.change(op.EntityID, op.Version, func(v *version) { v.setContents(op.Ref, op.Contents) })
		b.protectPins(op.Contents)
	case fsm.Describe:
		d := op.Versions[0]
		b.change(d.EntityID, d.Version, func(v *version) { v.commit, v.notes, v.described = d.Commit, d.Notes, t.Revision })
	case fsm.Put:
		b.noteDefinitions(r, op.Entity)
	case fsm.Apply:
		b.noteDefinitions(r, op.Entities...)
	case fsm.Migrate:
		b.noteDefinitions(r, op.Entities...)
	}
	for _, c := range t.Changes {
		b.places[c.EntityID] = place{version: cmp.Or(c.NewVersion, c.OldVersion), exists: c.NewVersion != ""}
	}
}

// handOut enters a version that must be new.
func (b *book) handOut(v version) {
	if b.holders(v.id, v.text) != nil {
		b.find(v.id, "%s %s was handed out again by revision %d", v.id, v.text, v.job)
	}
	for i, old := range b.versions {
		if old.freed && spelling(old.text) == spelling(v.text) && slices.Contains(b.family(v.id), old.id) {
			b.versions[i].givenAway = true
		}
	}
	b.counts["versions"]++
	v.family = b.family(v.id)
	b.versions = append(b.versions, v)
}

// change edits the version that a client has named.
func (b *book) change(id, text string, edit func(*version)) {
	if v := b.named(id, text); v != nil {
		edit(v)
	} else {
		b.blur(id, text)
	}
}

func (v *version) setContents(ref string, pins fsm.Contents) {
	v.commit = cmp.Or(v.commit, ref)
	v.contents = contentsText(pins)
}

// setReleased also takes the ref of the release, which replaces the one that came with the contents of a reservation.
func (b *book) setReleased(v *version, t *fsm.Transaction, ref string) {
	if ref != "" && ref != v.ref && v.commit != "" {
		v.commit = ref
	}
	v.ref = cmp.Or(ref, v.ref)
	v.state, v.release = released, t.Revision
	v.isHotfix = !slices.ContainsFunc(t.Changes, func(c fsm.Change) bool {
		return slices.Contains(b.family(v.id), c.EntityID) && spelling(c.NewVersion) == spelling(v.text)
	})
}

func (b *book) protect(id, text string) {
	if v := b.named(id, text); v != nil {
		v.protected = true
	}
}

func (b *book) protectPins(pins fsm.Contents) {
	for _, pin := range pins {
		b.protect(pin.EntityID, pin.Version)
	}
}

func (b *book) noteAllocation(t *fsm.Transaction, bump fsm.Bump) {
	family := b.family(bump.EntityID)
	isEarlierBump := func(v version) bool { return v.once && v.ref == bump.Ref && slices.Contains(family, v.id) }
	if bump.Once && slices.ContainsFunc(b.versions, isEarlierBump) {
		b.find(bump.EntityID, "the bump of %s with Once got a second version in revision %d", bump.EntityID, t.Revision)
	}
	for _, c := range t.Versions() {
		v := version{id: c.EntityID, text: c.NewVersion, state: pending, job: t.Revision, ref: bump.Ref}
		if t.Kind != fsm.KindReserve {
			b.setReleased(&v, t, "")
		}
		isNamed := c.EntityID == bump.EntityID
		v.once = isNamed && bump.Once
		if isNamed && bump.Contents != nil {
			v.setContents(bump.Ref, *bump.Contents)
			b.protectPins(*bump.Contents)
		}
		b.handOut(v)
	}
}

func (b *book) noteCommit(t *fsm.Transaction, op fsm.Commit) {
	for _, c := range t.Reserved {
		b.checkOwn(op.Reservation, c)
	}
	for _, v := range b.where(func(v *version) bool { return v.job == op.Reservation }) {
		switch v.state {
		case pending:
			b.setReleased(v, t, op.Ref)
		case reverted: // it was recorded in the meantime, and that record was reverted
			b.setReleased(v, t, "")
		}
	}
}

func (b *book) noteAbandon(r response, op fsm.Abandon) {
	if !op.Reuse {
		return
	}
	for _, v := range b.where(func(v *version) bool { return v.job == op.Reservation && v.state == pending }) {
		b.free(r, v)
	}
	b.dropKeys(op.Reservation)
}

func (b *book) dropKeys(job uint64) {
	for key := range b.keys {
		if b.keys[key] == job {
			delete(b.keys, key)
		}
	}
}

// free notes a Reuse. The registry may keep more than it has to, so the client looks whether the version has gone.
func (b *book) free(r response, v *version) {
	isAlone := len(b.alike(v.id, v.text)) == 1
	if !isAlone {
		b.blur(v.id, v.text)
	}
	isOfAnotherTeam := r.command.Actor == teamToken && !slices.ContainsFunc(b.family(v.id), belongsToTeam)
	switch {
	case isOfAnotherTeam:
		b.counts["versions that a token may not free"]++
	case v.protected:
	case len(b.holders(v.id, v.text)) > 1 || !r.lists(v.id, v.text):
		v.freed = true
		b.counts["freed versions"]++
	}
}

// noteRevert withdraws the versions of a release, or brings them back if it reverts a revert.
func (b *book) noteRevert(r response, op fsm.Revert) {
	release := cmp.Or(b.reverts[op.Revision], op.Revision)
	b.reverts[r.Revision] = release
	for _, v := range b.where(func(v *version) bool { return v.release == release }) {
		movesEntity := func(c fsm.Change) bool { return slices.Contains(b.family(v.id), c.EntityID) }
		if !v.isHotfix && !slices.ContainsFunc(r.Transaction.Changes, movesEntity) { // Rest has left it out
			continue
		}
		isGuessed := release < b.oldest // without the transaction of the release, a revert can only guess its versions
		if isGuessed || b.named(v.id, v.text) != v {
			b.blur(v.id, v.text)
		}
		if v.state == released {
			v.state = reverted
		} else {
			v.state = released
		}
		if op.Reuse {
			b.free(r, v)
		}
	}
}

// noteRecord enters a version that was released elsewhere. Unlike a bump, a record may name a version that is taken.
func (b *book) noteRecord(r response, recorded fsm.Recorded) {
	id, text := recorded.EntityID, recorded.Version
	if b.holders(id, text) == nil && r.lists(id, text) {
		b.handOut(version{id: id, text: text, state: pending, job: r.Revision})
	}
	b.change(id, text, func(v *version) {
		if v.state == pending {
			b.setReleased(v, r.Transaction, recorded.Ref)
		}
	})
}

// noteDefinitions links renamed entities, and enters the first versions of new ones. An entity that returns or gets a new id may
// continue where one of its ids was deleted.
func (b *book) noteDefinitions(r response, entities ...fsm.Entity) {
	for _, e := range entities {
		if e.Formerly != nil && !slices.Contains(b.family(e.ID), *e.Formerly) {
			b.counts["renames and merges"]++
			b.link(e.ID, *e.Formerly)
		}
	}
	for _, c := range r.Transaction.Changes {
		if c.OldVersion != "" {
			continue
		}
		isAtVersion := func(id string) bool { return public(b.places[id].version) == public(c.NewVersion) }
		continues := slices.ContainsFunc(b.family(c.EntityID), isAtVersion)
		isNew := b.holders(c.EntityID, c.NewVersion) == nil && r.lists(c.EntityID, c.NewVersion)
		if !continues || isNew {
			b.handOut(version{id: c.EntityID, text: c.NewVersion, state: released, job: r.Revision, isFirst: true, protected: true})
		}
	}
}
