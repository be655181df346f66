package fsm

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"

	"github.com/tidwall/btree"
)

// VersionInfo describes a version in the ledger.
type VersionInfo struct {
	EntityID    string
	Version     string
	State       VersionState
	Revision    uint64 // of the release, or of the reservation until then; 0 if unknown
	Timestamp   int64  // Unix milliseconds; 0 if unknown
	Reservation uint64 // 0 if the version was not reserved
	Ref         string

	// These come from the history and expire with it.
	Actor, Reason, Cause string
}

// A VersionFilter selects versions. Zero fields match everything.
type VersionFilter struct {
	EntityID string
	Version  string // compared by the entity's scheme
	Ref      string // a prefix
	State    VersionState
	After    string // ENTITY@VERSION of the last result of the previous page
}

// Knows reports whether an entity exists or has been deleted.
func (r Registry) Knows(id string) bool { return r.r.slot(id) != nil }

// Versions iterates over the ledger by entity id, highest version first. It is empty below [LedgerLevel].
func (r Registry) Versions(f VersionFilter) iter.Seq2[VersionInfo, error] {
	return func(yield func(VersionInfo, error) bool) {
		if r.s.level < LedgerLevel {
			return
		}
		details := annotator{Registry: r, reader: r.reader()}
		for e := range r.r.search(f) {
			if f.State != 0 && e.state != f.State || !strings.HasPrefix(e.ref, f.Ref) ||
				f.Version != "" && r.r.slot(e.id).parse(f.Version).Key() != e.key {
				continue
			}
			info := VersionInfo{
				EntityID: e.id, Version: e.text, State: e.state,
				Revision: e.revision, Timestamp: e.timestamp, Reservation: e.reservation, Ref: e.ref,
			}
			if err := details.annotate(&info); !yield(info, err) || err != nil {
				return
			}
		}
	}
}

// search applies the entity and the page of a filter, and narrows the rest down by the best index.
func (r *registry) search(f VersionFilter) iter.Seq[ledgerEntry] {
	within, start := "", f.After
	if f.EntityID != "" {
		if within = f.EntityID + separator; f.Version != "" && r.slot(f.EntityID) != nil {
			within += invert(r.slot(f.EntityID).parse(f.Version).Key())
		}
	}
	if at := strings.LastIndexByte(f.After, '@'); at > 0 && r.slot(f.After[:at]) != nil {
		last := r.slot(f.After[:at]).ledgerEntry(f.After[at+1:])
		start = last.recordKey()[len(tableVersions):] + separator
	}
	prefixes := []string{within}
	if f.Ref != "" {
		prefixes = r.ledger.candidates(f.Ref)
	}
	return func(yield func(ledgerEntry) bool) {
		for _, prefix := range prefixes {
			rest, resumes := strings.CutPrefix(start, prefix)
			if !strings.HasPrefix(prefix, within) || !resumes && prefix < start {
				continue
			} else if !resumes {
				rest = ""
			}
			for e := range r.ledger.entries(prefix, rest) {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// An annotator adds what the history knows to versions. It keeps large transactions, which many versions share.
type annotator struct {
	Registry
	reader *historyReader
	large  map[uint64]annotation
}

type annotation struct {
	t       Transaction
	request request
}

func (a *annotator) read(revision uint64) (found annotation, err error) {
	if found, ok := a.large[revision]; ok {
		return found, nil
	}
	if found.t, err = a.reader.transaction(revision); len(found.t.Versions()) > 1 || found.t.has("reason") {
		found.request = requestOf(&found.t)
	}
	if len(found.t.Versions()) > 16 {
		if len(a.large)%64 == 0 { // the first, or enough memory
			a.large = make(map[uint64]annotation)
		}
		a.large[revision] = found
	}
	return found, err
}

// annotate reads the release and then its reservation, which has the cause and often the reason.
func (a *annotator) annotate(info *VersionInfo) error {
	for _, revision := range slices.Compact([]uint64{info.Revision, info.Reservation}) {
		if revision < a.r.oldest {
			break
		}
		found, err := a.read(revision)
		if err != nil {
			return err
		}
		info.Actor = cmp.Or(info.Actor, found.t.Actor)
		for request, changes := range found.request.split(&found.t) {
			i := slices.IndexFunc(changes, func(c Change) bool { return c.EntityID == info.EntityID && c.NewVersion == info.Version })
			if i >= 0 {
				info.Reason = cmp.Or(info.Reason, request.Reason)
				info.Cause = cmp.Or(info.Cause, changes[i].Cause, a.impliedCause(request, changes[:i+1]))
			}
		}
	}
	return nil
}

// impliedCause returns the cause of the last change in a cascade along parent links, which stores no causes.
func (r Registry) impliedCause(request request, changes []Change) string {
	if request.EntityID == "" || len(changes) == 1 {
		return ""
	}
	parent := r.r.slot(changes[len(changes)-1].EntityID).def.ParentVersionID
	if slices.ContainsFunc(changes, func(c Change) bool { return c.EntityID == parent }) {
		return parent
	}
	return request.EntityID
}

// RevisionAt returns the last revision at or before a time in Unix milliseconds, or 0 if there was none yet. The error
// is [ErrCompacted] if the history does not reach back that far.
func (r Registry) RevisionAt(time int64) (revision uint64, err error) {
	reader := r.reader()
	n := sort.Search(int(r.r.revision+1-r.r.oldest), func(i int) bool {
		t, failed := reader.transaction(r.r.oldest + uint64(i))
		err = cmp.Or(err, failed)
		return t.Timestamp > time
	})
	if n == 0 && r.r.oldest > 1 {
		return 0, cmp.Or(err, ErrCompacted)
	}
	return r.r.oldest + uint64(n) - 1, err
}

// EntityVersion is the version of an entity at some revision.
type EntityVersion struct{ EntityID, Version string }

// VersionsAt returns the versions that were current at a revision, ordered by entity id. The error is [ErrNoRevision]
// or [ErrCompacted] if the history does not have the revision.
func (r Registry) VersionsAt(revision uint64) (versions []EntityVersion, _ error) {
	if revision > r.r.revision {
		return nil, ErrNoRevision
	} else if max(revision, 1) < r.r.oldest {
		return nil, ErrCompacted
	}
	// The first later change of an entity has its old version. Wait for it along the entity's own revisions.
	var waiting btree.Map[uint64, []*slot]
	wait := func(s *slot, after uint64) {
		for next := range s.revs.after(after) {
			others, _ := waiting.Get(next)
			waiting.Set(next, append(others, s))
			return
		}
	}
	slots := r.r.slots.Values()
	for _, s := range slots {
		wait(s, revision)
	}
	old := make(map[string]string)
	for reader := r.reader(); waiting.Len() > 0; {
		next, touched, _ := waiting.PopMin()
		t, err := reader.transaction(next)
		if err != nil {
			return nil, err
		}
		for _, c := range t.Changes {
			if _, found := old[c.EntityID]; !found {
				old[c.EntityID] = strings.Clone(c.OldVersion)
			}
		}
		for _, s := range touched {
			if _, found := old[s.def.ID]; !found {
				wait(s, next)
			}
		}
	}
	for _, s := range slots {
		text, changed := old[s.def.ID]
		if !changed && !s.gone {
			text = s.version
		}
		if text != "" {
			versions = append(versions, EntityVersion{s.def.ID, text})
		}
	}
	return versions, nil
}
