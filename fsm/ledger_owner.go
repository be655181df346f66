package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// A Source says where a release or a record comes from.
type Source struct {
	// Repository is the repository's URL, or empty if it has none.
	Repository string

	// Branch is empty if the branch is unknown.
	Branch string

	Commit string

	// Side reports that Branch is not the default one, so its pre-releases do not become current.
	Side bool

	// Checked is the revision up to which the caller verified that the owners are its own repository. When the URLs
	// differ, only a caller with a clone can verify that.
	Checked  uint64
	TakeOver bool // TakeOver makes the source replace other owners.
}

func (s *Source) check(c *checker, path string) {
	c.text(path+".repository", s.Repository, MaxText)
	c.text(path+".branch", s.Branch, MaxRef)
	c.name(path+".commit", s.Commit)
	c.revision(path+".checked", s.Checked)
}

// The flags of an encoded Source.
const (
	sourceSide codec.Flags = 1 << iota
	sourceTakeOver

	sourceFlags codec.Flags = 1<<iota - 1 // all of them
)

func (s *Source) encode(e *codec.Encoder) {
	e.Since(releasesHaveState, true)
	e.String(s.Repository)
	e.String(s.Branch)
	e.String(s.Commit)
	e.Flags(sourceSide.If(s.Side), sourceTakeOver.If(s.TakeOver))
	e.Uint(s.Checked)
}

func decodeSource(d *codec.Decoder) Source {
	s := Source{
		Repository: d.String(),
		Branch:     d.String(),
		Commit:     d.String(),
	}
	flags := d.Flags(sourceFlags)
	s.Side = flags.Has(sourceSide)
	s.TakeOver = flags.Has(sourceTakeOver)
	s.Checked = d.Uint()
	return s
}

func (s *Source) appendJSON(dst []byte) []byte {
	o := canonical.Open(dst)
	o.Optional("branch", s.Branch)
	o.Uint("checked", s.Checked)
	o.String("commit", s.Commit)
	o.Optional("repository", s.Repository)
	o.Flag("side", s.Side)
	o.Flag("takeOver", s.TakeOver)
	return o.Close()
}

// promotes reports whether a version that is released from the source becomes current. A pre-release of a side branch does not, or
// the default branch would continue from that version. The source may be nil.
func (s *Source) promotes(entity *slot, version string) bool {
	if s != nil && s.Side && entity.parse(version).IsPrerelease() {
		return false
	}
	return entity.advances(version)
}

// An Owner is the source that an entity belongs to.
type Owner struct {
	Repository, Commit string
	Revision           uint64 // Revision identifies the transaction that set this owner.
}

// is reports whether the source and the owner are the same repository: they have the same URL or commit, or the
// caller verified it (see Checked). A takeover ignores Checked, so that [draft.own] replaces the owner.
func (s *Source) is(o Owner) bool {
	sameURL := s.Repository != "" && s.Repository == o.Repository
	if sameURL || s.Commit == o.Commit {
		return true
	}
	return o.Revision <= s.Checked && !s.TakeOver
}

func decodeOwner(value []byte) Owner {
	d := codec.Decoder{Buf: value}
	return Owner{
		Repository: d.String(),
		Commit:     d.String(),
		Revision:   d.Uint(),
	}
}

func (l *ledger) owner(id string) (Owner, bool) {
	value := l.records.Get(tableOwners + id)
	return decodeOwner(value), value != nil
}

// checkOwner refuses an entity that belongs to another repository.
func (l *ledger) checkOwner(id string, s *Source) *Refusal {
	owner, owned := l.owner(id)
	if !owned || s.TakeOver || s.is(owner) {
		return nil
	}
	return refuseEntity(CodeOtherRepository, id).
		because("%q belongs to another repository (%s): use a registry of your own, or take the entity over",
			id, cmp.Or(owner.Repository, "the one with commit "+owner.Commit))
}

// own makes a source that has passed checkOwner the owner of an entity. If it is the owner already, the record
// keeps its revision, so that what other callers have verified stays valid; see [Source.Checked].
func (d *draft) own(id string, s *Source) {
	if owner, owned := d.r.ledger.owner(id); owned && s.is(owner) {
		return
	}
	e := codec.Encoder{}
	e.String(s.Repository)
	e.String(s.Commit)
	e.Uint(d.t.Revision)
	d.r.ledger.set(tableOwners+id, e.Buf)
}

// inheritOwner gives the new id of an entity the owner of its former id, unless the new id received an owner more recently.
func (l *ledger) inheritOwner(id, formerID string) {
	own, _ := l.owner(id)
	if former, _ := l.owner(formerID); former.Revision > own.Revision {
		l.set(tableOwners+id, slices.Clone(l.records.Get(tableOwners+formerID)))
	}
}

// Owners iterates over the entities that have an owner, ordered by id. Deleted entities keep theirs.
func (r Registry) Owners() iter.Seq2[string, Owner] {
	return func(yield func(string, Owner) bool) {
		if !r.state.has(releasesHaveState) {
			return
		}
		for id, value := range r.registry.ledger.records.Scan(tableOwners, "") {
			if !yield(id, decodeOwner(value)) {
				return
			}
		}
	}
}
