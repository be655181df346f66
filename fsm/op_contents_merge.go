package fsm

import (
	"slices"
)

// After a merge, several ids of an entity can have the same version. Suppose that shop and store
// were both created at 1.0.0. Readers take those for one release, but that is only a guess; see
// [ledger.sameRelease]. Contents for store 1.0.0 must say nothing about shop 1.0.0, unless there is
// proof that both are one build. This file decides which entries a command writes to.

// A namedRelease is the version that a command gives contents or details to.
type namedRelease struct {
	r       *registry
	id, ref string // as the caller has named them

	// entry is the release of id. If id has none, as after a rename, it is what readers get.
	entry ledgerEntry

	// needsProof is false below contentsStayWithRelease. There, entry is always what readers get,
	// and the guess decides what its copies are.
	needsProof bool
}

func (r Registry) namedRelease(v EntityVersion, ref string) namedRelease {
	n := namedRelease{
		r: r.registry, id: v.EntityID, ref: ref,
		entry: r.registry.findNamed(v), needsProof: r.state.has(contentsStayWithRelease),
	}
	if n.needsProof && n.entry.exists() && n.entry.id != n.id {
		if own := n.own(); !own.pending() {
			n.entry = own
		}
	}
	return n
}

// own returns the entry that the named id itself has for the version.
func (n *namedRelease) own() ledgerEntry { return n.r.ledger.find(n.r.slot(n.id), n.entry.text) }

// copies returns the entry together with its released copies under other ids.
func (n *namedRelease) copies() []ledgerEntry {
	return slices.DeleteFunc(n.r.findAll(n.entry.id, n.entry.text), func(other ledgerEntry) bool {
		return !other.is(&n.entry) && (other.pending() || !n.isCopy(&other))
	})
}

// original returns the copy that stands for all of them. It has details if any has.
func (n *namedRelease) original() ledgerEntry {
	if !n.needsProof || n.entry.pending() || !n.r.ledger.isRenamed(n.id) {
		return n.entry
	}
	return slices.MinFunc(n.copies(), originalFirst)
}

// isCopy reports whether another entry is the same build. Their refs or the history of their ids
// can prove that. An entry without a ref may have got its commit from the other one when contents
// were stored, so that commit counts only if the caller names it.
func (n *namedRelease) isCopy(other *ledgerEntry) bool {
	if !n.r.ledger.sameRelease(other, &n.entry) {
		return false
	}
	if !n.needsProof || n.r.continues(&n.entry, other) || n.r.continues(other, &n.entry) {
		return true
	}
	bothHaveRefs := n.entry.ref != "" && other.ref != ""
	return shareRef(&n.entry, other) && (bothHaveRefs || n.entry.hasRef(n.ref))
}

// checkAmbiguity refuses contents that may be meant for one build, but would go to another.
func (n *namedRelease) checkAmbiguity() *Refusal {
	all := n.r.findAll(n.entry.id, n.entry.text)
	i := slices.IndexFunc(all, n.confuses)
	if i < 0 {
		return nil
	}
	at := func(id string) string { return EntityVersion{id, n.entry.text}.name() }
	refusal, own := refuseVersion(CodeVersionTaken, n.id, n.entry.text), n.own()
	if !own.exists() || own.isLeftover() {
		return refusal.because("since a merge, %s can mean %s or %s: name the one that you mean, with --replace and --reason",
			at(n.id), at(n.entry.id), at(all[i].id))
	}
	return refusal.because("since a merge, %s has been released only as %s: name that one if you mean it, with --replace and --reason",
		at(n.id), at(n.entry.id))
}

// confuses reports whether the contents may be meant for another entry.
func (n *namedRelease) confuses(other ledgerEntry) bool {
	if other.is(&n.entry) || other.isLeftover() || n.isCopy(&other) {
		return false
	}
	own := n.own()
	lacksOwn := !own.exists() || own.isLeftover() // so the caller may mean any former id
	mayBeMeant := other.id == n.id || lacksOwn && !other.pending()
	if n.r.ledger.sameRelease(&other, &n.entry) {
		return mayBeMeant // the entry's ref alone says nothing, because it is the command line's default
	}
	return mayBeMeant && (other.hasRef(n.ref) || !n.entry.hasRef(n.ref))
}

// shareRef reports whether the ref of either entry also names the other.
func shareRef(a, b *ledgerEntry) bool {
	return a.ref != "" && b.hasRef(a.ref) || b.ref != "" && a.hasRef(b.ref)
}

// continues reports whether the id of a duplicate was created at the release with which the id of
// the original ended, and has no ref of its own for that version.
func (r *registry) continues(original, duplicate *ledgerEntry) bool {
	former := r.slot(original.id)
	endedThere := former.gone && former.version == original.text && !original.initial
	beganThere := duplicate.initial && original.revision < duplicate.revision
	return endedThere && beganThere && duplicate.ref == ""
}
