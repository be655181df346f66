package fsm

import (
	"cmp"
	"iter"
	"strings"
)

// searchFamily is [registry.search] for the whole family of the filter's entity. It includes hidden entries.
func (r *registry) searchFamily(f VersionFilter) iter.Seq[ledgerEntry] {
	if !r.ledger.isRenamed(f.EntityID) {
		return r.search(f)
	}
	// position is just after the last version of the previous page. Without its trailing separator, it includes that version.
	lastID, position, _ := strings.Cut(r.keyAfter(f.After), separator)
	return r.mergeFamily(f, func(id string) string {
		if id > lastID { // if this id has the last version too, the previous page did not reach it
			return strings.TrimSuffix(position, separator)
		}
		return position
	})
}

// versionsDownFrom iterates over the entries of a family whose versions are not above that of top, highest first.
func (r *registry) versionsDownFrom(top *ledgerEntry) iter.Seq[ledgerEntry] {
	return r.mergeFamily(VersionFilter{EntityID: top.id}, func(string) string { return invert(top.key) })
}

// mergeFamily searches each id of a family, and orders the results by descending version, and then by id. start returns where to
// begin among the keys of an id.
func (r *registry) mergeFamily(f VersionFilter, start func(id string) string) iter.Seq[ledgerEntry] {
	var lists []iter.Seq[ledgerEntry]
	for _, id := range r.ledger.family(f.EntityID) {
		f.EntityID = id
		lists = append(lists, r.searchFrom(f, id+separator+start(id)))
	}
	return mergeSorted(lists, func(a, b ledgerEntry) int {
		return cmp.Or(strings.Compare(b.key, a.key), strings.Compare(a.text, b.text), strings.Compare(a.id, b.id))
	})
}

// mergeSorted merges sorted sequences. A value that several of them have appears once.
func mergeSorted[T any](lists []iter.Seq[T], compare func(a, b T) int) iter.Seq[T] {
	switch len(lists) {
	case 0:
		return func(func(T) bool) {}
	case 1:
		return lists[0]
	}
	return func(yield func(T) bool) {
		// Merge the first list with the merged remainder. Of two equal values, only that of the first list is yielded.
		next, stop := iter.Pull(mergeSorted(lists[1:], compare))
		defer stop()
		other, ok := next()
		for value := range lists[0] {
			for ; ok && compare(other, value) <= 0; other, ok = next() {
				if compare(other, value) < 0 && !yield(other) {
					return
				}
			}
			if !yield(value) {
				return
			}
		}
		for ok && yield(other) {
			other, ok = next()
		}
	}
}
