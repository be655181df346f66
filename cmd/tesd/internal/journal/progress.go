package journal

import (
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// Status says how far a journal goes.
type Status struct {
	ClusterID     string    `json:"clusterId"`
	CompleteUntil time.Time `json:"completeUntil"` // of the last checkpoint, by the clock of the journal's machine

	// Trimmed counts the registries whose oldest transactions were no longer kept when the journal began.
	Trimmed int `json:"trimmed,omitzero"`
}

// progress follows the lines of a journal, and finds what they lack. Writing, checking and restoring all use it.
type progress struct {
	Status
	heads   map[string]head
	deleted map[string]bool
	gaps    []gap // without those of deleted registries, which hand out no more versions

	listed map[string]uint64 // see line.Listed; nil if heads began as those of a backup

	lines   int
	entries int // see line.Entries
}

// A gap is something that a journal lacks.
type gap struct {
	registry string // empty for damage to the file
	text     string
}

func newProgress() *progress {
	return &progress{heads: make(map[string]head), deleted: make(map[string]bool)}
}

func headsOf(backup fsm.View) map[string]head {
	heads := make(map[string]head)
	for r := range backup.Registries() {
		heads[r.ID()] = head{r.Revision(), hex.EncodeToString(new(r.LastHash())[:])}
	}
	return heads
}

// add follows the next line. The error says that the line contradicts an earlier one.
func (p *progress) add(l *line) error {
	p.lines++
	if !l.damaged && p.lines == 1 && l.Journal == 0 {
		p.gaps = append(p.gaps, gap{"", "the first line is missing"})
	}
	if p.ClusterID == "" { // from the header, or else from the first checkpoint
		p.ClusterID = l.ClusterID
	}
	isForeign := l.ClusterID != "" && l.ClusterID != p.ClusterID
	switch {
	case l.damaged || isForeign:
		p.entries++
		p.gaps = append(p.gaps, gap{"", fmt.Sprintf("line %d is damaged", p.lines)})
	case l.Journal != 0: // also a later one, so that a restore can read several journals that cat has joined
		p.entries = 0
		for _, id := range slices.Sorted(maps.Keys(l.After)) {
			if err := p.reach(id, l.After[id]); err != nil {
				return err
			}
		}
	case l.Receipt != nil:
		p.entries++
		return p.addReceipt(l.Receipt, l.payload.PreviousHash)
	case l.Deleted:
		p.entries++
		p.deleted[l.RegistryID] = true
		p.gaps = slices.DeleteFunc(p.gaps, func(g gap) bool { return g.registry == l.RegistryID })
	case l.Entities != nil:
		p.entries++
	default:
		if p.entries < l.Entries {
			p.gaps = append(p.gaps, gap{"", fmt.Sprintf("lines are missing before line %d", p.lines)})
		}
		p.CompleteUntil, p.entries = l.CompleteUntil, l.Entries
	}
	return nil
}

// beginAt makes the registries begin where the first header says. A restore lets them begin at its backup instead.
func (p *progress) beginAt(header *line) {
	maps.Copy(p.heads, header.After)
	p.listed = header.Listed
}

func (p *progress) addReceipt(r *client.Receipt, previousHash string) error {
	id, previous := r.RegistryID, head{r.Revision - 1, previousHash}
	if _, known := p.heads[id]; !known && previous.Revision > 0 && previous.Revision <= p.listed[id] {
		p.heads[id] = previous
		p.Trimmed++
	}
	if err := p.reach(id, previous); err != nil {
		return err
	}
	if r.Revision > p.heads[id].Revision {
		p.heads[id] = head{r.Revision, r.Hash}
	}
	return p.reach(id, head{r.Revision, r.Hash})
}

// reach notes that a registry has had a transaction. That is a gap if the lines so far end before it.
func (p *progress) reach(id string, to head) error {
	at := p.heads[id]
	if to.Revision == at.Revision && to.Revision > 0 && to.Hash != at.Hash {
		return fmt.Errorf("the histories of registry %s differ at revision %d", id, to.Revision)
	}
	if to.Revision <= at.Revision {
		return nil
	}
	if !p.deleted[id] {
		p.gaps = append(p.gaps, gap{id, fmt.Sprintf("registry %s lacks the revisions %d to %d", id, at.Revision+1, to.Revision)})
	}
	p.heads[id] = to
	return nil
}

// startAnew is the way out if a journal cannot be continued.
const startAnew = "keep this file, take a backup, and start a new journal"

// load reads a journal that must be free of damage, and returns the size of its whole lines.
func load(r io.Reader) (*progress, int64, error) {
	p := newProgress()
	size, err := scan(r, func(l *line) error {
		if p.lines == 0 {
			if l.Journal == 0 {
				return errNotJournal()
			}
			p.beginAt(l)
		}
		if err := p.add(l); err != nil {
			return fail(client.ErrVerification, "line %d: %v; %s", p.lines, err, startAnew)
		}
		return nil
	})
	if i := slices.IndexFunc(p.gaps, func(g gap) bool { return g.registry == "" }); err == nil && i >= 0 {
		err = fail(client.ErrVerification, "%s; %s", p.gaps[i].text, startAnew)
	}
	return p, size, err
}

// checkWhole returns an error if the journal lacks transactions for good.
func (p *progress) checkWhole() error {
	if len(p.gaps) > 0 {
		return fail(client.ErrGap, "%s, which the cluster no longer kept; %s", p.gaps[0].text, startAnew)
	}
	return nil
}

// Check verifies a journal, which may be in use. A journal without a checkpoint is [client.ErrUnavailable].
func Check(r io.Reader) (Status, error) {
	p, _, err := load(r)
	if err == nil {
		err = p.checkWhole()
	}
	if err == nil && p.CompleteUntil.IsZero() {
		err = fail(client.ErrUnavailable, "it has not yet caught up with a cluster")
	}
	return p.Status, err
}
