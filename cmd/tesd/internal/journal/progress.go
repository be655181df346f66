package journal

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// progress follows the lines of a journal, and finds what they lack.
type progress struct {
	clusterID     string
	completeUntil time.Time // of the last checkpoint, by the clock of the journal's machine

	heads   map[string]head
	deleted map[string]bool
	gaps    []gap // without those of deleted registries, which hand out no more versions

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
	if p.clusterID == "" { // from the header, or else from the first checkpoint
		p.clusterID = l.ClusterID
	}
	isForeign := l.ClusterID != "" && l.ClusterID != p.clusterID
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
		p.completeUntil, p.entries = l.CompleteUntil, l.Entries
	}
	return nil
}

func (p *progress) addReceipt(r *client.Receipt, previousHash string) error {
	id, previous := r.RegistryID, head{r.Revision - 1, previousHash}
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
