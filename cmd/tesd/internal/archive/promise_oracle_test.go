package archive_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// An oracle knows what the clients have been told. It has a book for each registry, by id, and shares no code with the ledger, the
// version schemes or the undo. It takes the registry's word only where the rules allow several results.
//
// promise_oracle_responses_test.go fills the books, and promise_oracle_undo_test.go takes them back.
type oracle struct {
	*verdict
	books map[string]*book
}

// A book is what the oracle knows of one registry.
type book struct {
	*verdict
	id       string
	deleted  bool
	doubted  bool   // a restore has said that it may have lost versions, so nothing is promised
	revision uint64 // the highest that was ever used
	oldest   uint64 // the history has dropped the transactions below this revision, together with their notes

	versions []version           // only grows, so a version has the same place in every later book
	families map[string][]string // all ids of the entity, by each id that was part of a rename or a merge
	places   map[string]place    // by entity id
	keys     map[string]uint64   // the job that each idempotency key has started
	reverts  map[uint64]uint64   // by the revision of a revert, the revision of the release that it withdraws or brings back

	story []event
}

// A place is the version at which an entity id is, or was when it was deleted.
type place struct {
	version string
	exists  bool
}

type state string

const (
	pending  state = "reserved or abandoned"
	released state = "released"
	reverted state = "reverted"
)

// A version was given to a job under an entity id. A job is the request that got it, with all its retries.
type version struct {
	id, text string
	state    state
	facts

	family []string // the ids that its entity had when the version was given out

	job       uint64 // the revision that gave it out; 0 if only an undo keeps it taken
	isFirst   bool   // the job created the entity
	once      bool   // the job was a bump with Once
	release   uint64 // the revision that released it
	isHotfix  bool   // it did not become current then
	described uint64 // the revision that gave it notes

	freed     bool // it may be given out again
	givenAway bool // it was freed, and another job got it
	protected bool // it may have been published, so Reuse must not free it
	lost      bool // an undo has brought its job back, although the job had lost it
	mayBeLost bool // the rules allow an undo to treat it as lost
	unsure    bool // the rules say that it is taken, but leave its state and its facts open
}

// facts say what a version was built from.
type facts struct{ ref, commit, contents, notes string }

func contentsText(pins fsm.Contents) string {
	var names []string
	for _, pin := range pins {
		names = append(names, pin.EntityID+"@"+public(pin.Version)) // the registry stores its own spelling
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// spelling removes the difference between 1.0.0-rc.1 and 1.0.0rc1, which are the same version in the schemes that teams use.
func spelling(text string) string { return strings.Replace(text, "-rc.", "rc", 1) }

// public removes the local part of a version too. SemVer takes 1.0.0+cpu for 1.0.0, but PEP 440 does not.
func public(text string) string {
	text, _, _ = strings.Cut(text, "+")
	return spelling(text)
}

func newOracle(v *verdict) *oracle { return &oracle{verdict: v, books: make(map[string]*book)} }

// after returns a copy of the oracle that has also seen the responses to some entries.
func (o *oracle) after(truths []truth) *oracle {
	next := newOracle(o.verdict)
	for id, b := range o.books {
		next.books[id] = b.clone()
	}
	for _, t := range truths {
		for _, r := range t.responses {
			next.note(r)
		}
	}
	return next
}

// book returns the book of a registry, which is empty at first.
func (o *oracle) book(id string) *book {
	if o.books[id] == nil {
		o.books[id] = &book{
			verdict: o.verdict, id: id, families: make(map[string][]string), places: make(map[string]place),
			keys: make(map[string]uint64), reverts: make(map[uint64]uint64),
		}
	}
	return o.books[id]
}

// existing returns the books of the registries that exist, by id.
func (o *oracle) existing() (books []*book) {
	for _, id := range slices.Sorted(maps.Keys(o.books)) {
		if !o.books[id].deleted {
			books = append(books, o.books[id])
		}
	}
	return books
}

func (b *book) clone() *book {
	c := *b
	c.versions, c.story = slices.Clone(b.versions), slices.Clip(b.story)
	c.families, c.places = maps.Clone(b.families), maps.Clone(b.places)
	c.keys, c.reverts = maps.Clone(b.keys), maps.Clone(b.reverts)
	return &c
}

func (b *book) ids() []string { return slices.Sorted(maps.Keys(b.places)) }

func (b *book) family(id string) []string {
	if family, ok := b.families[id]; ok {
		return family
	}
	return []string{id}
}

func (b *book) link(id, former string) {
	family := slices.Concat(b.family(id), b.family(former))
	slices.Sort(family)
	family = slices.Compact(family)
	for _, member := range family {
		b.families[member] = family
	}
}

// living returns the ids of a list under which an entity exists.
func (b *book) living(ids []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !b.places[id].exists })
}

// where returns the versions that match and have not been freed. The pointers are valid until the next version is added.
func (b *book) where(match func(*version) bool) (found []*version) {
	for i := range b.versions {
		if v := &b.versions[i]; !v.freed && match(v) {
			found = append(found, v)
		}
	}
	return found
}

// of returns the versions of an entity, under all its ids.
func (b *book) of(id string) []*version {
	family := b.family(id)
	return b.where(func(v *version) bool { return slices.Contains(family, v.id) })
}

// holders returns what an entity has under the name of a version. Merged entities can have it more than once.
func (b *book) holders(id, text string) []*version {
	family, name := b.family(id), spelling(text)
	return b.where(func(v *version) bool { return slices.Contains(family, v.id) && spelling(v.text) == name })
}

// alike is like holders, but includes the versions that are equal in only some schemes.
func (b *book) alike(id, text string) []*version {
	family, name := b.family(id), public(text)
	return b.where(func(v *version) bool { return slices.Contains(family, v.id) && public(v.text) == name })
}

// named returns the version that a client gets by a name, or nil if there is none or the rules leave the choice open. What an undo
// only keeps taken under another id never hides a release.
func (b *book) named(id, text string) *version {
	all := b.alike(id, text)
	if slices.ContainsFunc(all, func(v *version) bool { return v.state != pending }) {
		all = slices.DeleteFunc(all, func(v *version) bool { return v.state == pending && v.job == 0 && spelling(v.text) == spelling(text) })
	}
	if len(all) != 1 || spelling(all[0].text) != spelling(text) {
		return nil
	}
	return all[0]
}

// isSure reports whether the oracle knows the state and the facts that a reader must see under the name of a version.
func (b *book) isSure(v *version) bool { return !v.unsure && b.named(v.id, v.text) == v }

// blur gives up the state and the facts of all versions that a name may mean.
func (b *book) blur(id, text string) {
	for _, v := range b.alike(id, text) {
		v.unsure = true
	}
}
