package historycheck

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// A Claim is a response that gave versions to a job.
type Claim struct {
	Job      string // all runs of a job must get the same versions
	Revision uint64
	Versions []fsm.Change
}

// Allocations is what release jobs received and what they gave back.
type Allocations struct {
	Claims []Claim
	Waived map[uint64]bool  // revisions whose job published nothing and asked for reuse
	Runs   map[uint64]RunOf // what the jobs with a claim asked for and were told, by reservation
}

// Check verifies that no version has two owners. It takes all transactions of the registry and keeps its own books:
// it uses neither the ledger nor the product's version parser.
func (a *Allocations) Check(history []*fsm.Transaction) []error {
	found := slices.Concat(a.checkOwners(history), a.checkClaims(history), a.checkReleases(history))
	return found[:min(len(found), mostFindings)]
}

func (a *Allocations) checkOwners(history []*fsm.Transaction) (found []error) {
	books := make(books)
	reservations := make(map[uint64]uint64) // by the revision of their commit or abandon
	for _, t := range history {
		var request struct {
			Reservation, Revision uint64
			Reuse                 bool
			Formerly              any // the former id of a put, or the renames of an apply
		}
		if err := json.Unmarshal(t.Request, &request); err != nil {
			return append(found, fmt.Errorf("history: revision %d: %w", t.Revision, err))
		}
		reservations[t.Revision] = request.Reservation
		renamed := books.linkAll(t, request.Formerly)
		for _, origin := range []uint64{request.Reservation, request.Revision, reservations[request.Revision]} {
			if !request.Reuse || !a.Waived[origin] || origin >= t.Revision {
				continue
			}
			for _, c := range allocatedBy(history[origin-1]) {
				if owners := books.of(c.EntityID).owners; owners[identity(c)] == origin {
					delete(owners, identity(c))
				}
			}
		}
		allocated := allocatedBy(t)
		if renamed {
			allocated = books.newStarts(t)
		}
		books.noteCurrent(t)
		for _, c := range allocated {
			owners := books.of(c.EntityID).owners
			// A record takes over a reserved version, so that reuse no longer frees it.
			if first, taken := owners[identity(c)]; taken && t.Kind != fsm.KindRecord {
				found = append(found, fmt.Errorf("%s: revision %d allocates %s %s again after revision %d: %s",
					Exclusive, t.Revision, c.EntityID, c.NewVersion, first, t.Request))
			}
			owners[identity(c)] = t.Revision
		}
	}
	return found
}

// A book has the revision that allocated each version of an entity.
type book struct {
	owners  map[string]uint64
	current []string // the last current version; right after a link, that of each linked entity
}

// books has the book of each id. All ids of a renamed entity share one.
type books map[string]*book

func (b books) of(id string) *book {
	if b[id] == nil {
		b[id] = &book{owners: make(map[string]uint64)}
	}
	return b[id]
}

// noteCurrent remembers the versions that a transaction makes current.
func (b books) noteCurrent(t *fsm.Transaction) {
	for _, c := range t.Changes {
		if c.NewVersion != "" {
			b.of(c.EntityID).current = []string{identity(c)}
		}
	}
}

// newStarts returns the versions at which a transaction creates entities, unless they continue at their last current version.
func (b books) newStarts(t *fsm.Transaction) []fsm.Change {
	return slices.DeleteFunc(slices.Clone(t.Changes), func(c fsm.Change) bool {
		return c.OldVersion != "" || slices.Contains(b.of(c.EntityID).current, identity(c))
	})
}

// linkAll joins the books of the ids that a transaction links, and reports whether it has any.
func (b books) linkAll(t *fsm.Transaction, formerly any) bool {
	switch formerly := formerly.(type) {
	case string:
		if formerly != "" {
			b.link(t.Changes[0].EntityID, formerly)
		}
	case []any:
		for _, element := range formerly {
			rename := element.(map[string]any)
			b.link(rename["entityId"].(string), rename["formerId"].(string))
		}
	}
	return formerly != nil && formerly != ""
}

func (b books) link(id, formerID string) {
	maps.Copy(b.of(id).owners, b.of(formerID).owners)
	former := b[formerID]
	b[id].current = append(b[id].current, former.current...)
	for other := range b {
		if b[other] == former {
			b[other] = b[id]
		}
	}
}

func (a *Allocations) checkClaims(history []*fsm.Transaction) (found []error) {
	revisions, jobs := make(map[string]uint64), make(map[uint64]string)
	for _, claim := range a.Claims {
		if first, ok := revisions[claim.Job]; ok && first != claim.Revision {
			found = append(found, fmt.Errorf("%s: runs of %s got revisions %d and %d", Once, claim.Job, first, claim.Revision))
		}
		if other, ok := jobs[claim.Revision]; ok && other != claim.Job {
			found = append(found, fmt.Errorf("%s: %s and %s both got revision %d", Exclusive, other, claim.Job, claim.Revision))
		}
		revisions[claim.Job], jobs[claim.Revision] = claim.Revision, claim.Job
		var allocated []fsm.Change
		if claim.Revision > 0 && claim.Revision <= uint64(len(history)) {
			allocated = allocatedBy(history[claim.Revision-1])
		}
		for _, c := range claim.Versions {
			if !slices.ContainsFunc(allocated, func(d fsm.Change) bool { return c.EntityID == d.EntityID && c.NewVersion == d.NewVersion }) {
				found = append(found, fmt.Errorf("%s: %s got %s %s, which revision %d did not allocate", Kept, claim.Job, c.EntityID, c.NewVersion, claim.Revision))
			}
		}
	}
	return found
}

// allocatedBy returns the versions that a transaction hands out or records.
func allocatedBy(t *fsm.Transaction) []fsm.Change {
	switch t.Kind {
	case fsm.KindBump, fsm.KindBatch, fsm.KindReserve, fsm.KindRecord:
		return t.Versions()
	case fsm.KindPut:
		if t.Changes[0].OldVersion == "" {
			return t.Changes
		}
	}
	return nil
}

// identity is equal for all spellings of a version, such as 1.02.0-rc.1 and 1.2rc1.
func identity(c fsm.Change) string {
	suffix := strings.TrimLeft(c.NewVersion, "0123456789.")
	numbers := strings.Split(strings.TrimSuffix(c.NewVersion, suffix), ".")
	for i := range numbers {
		numbers[i] = strings.TrimLeft(numbers[i], "0")
	}
	suffix = strings.ReplaceAll(strings.TrimPrefix(suffix, "-"), ".", "")
	return strings.TrimRight(strings.Join(numbers, "."), ".") + " " + suffix
}
