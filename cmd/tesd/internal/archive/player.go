package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// A player applies logs to the state of a base, and compares the result with the state hashes that the nodes reported.
type player struct {
	machine       *fsm.Machine
	generation    *generation // the one that was loaded or played last
	completeUntil int64

	// A hash that matches proves all states before it. So it also shows that an earlier mismatch was the fault of a node that
	// had diverged.
	proven      uint64 // the index of the last match
	provenUntil int64  // a time at which the cluster had that state
	mismatch    uint64 // the index of the first mismatch after it, or 0

	// The cut is the place in the log where the time until falls. The player goes on after it, but only for the undo.
	until time.Time // zero for no cut
	undo  *fsm.Undo // nil before the cut
	kept  fsm.View  // the state at the cut
	only  []string  // the registries that go back; empty for the whole cluster

	// cutCopied is the cluster's time when the follower copied the first entry after the cut, or 0. It can be far below until only
	// if that entry has a time from the future.
	cutCopied int64
}

// load continues with the state of a base.
func (p *player) load(g *generation) error {
	m, err := g.loadBase()
	if err != nil {
		return err
	}
	p.machine, p.generation = m, g
	p.proven = g.base.Index
	p.provenUntil = max(g.base.Time, m.View().Stamp())
	p.mismatch = 0
	if p.undo != nil {
		return p.undo.SkipTo(m)
	}
	return nil
}

func (p *player) index() uint64 { return p.machine.View().Index() }

// play applies those entries of a generation that the machine lacks.
func (p *player) play(ctx context.Context, g *generation) error {
	start := g.base.Index
	if g != p.generation { // its base was not loaded, and so may be damaged
		start = g.logStart()
	}
	p.generation = g
	applied := p.index()
	return g.scan(start, func(l *line) error {
		if l.Index < applied {
			return nil
		}
		for _, e := range l.Entries {
			if e.Index <= applied {
				continue
			}
			if err := p.apply(e); err != nil {
				return fmt.Errorf("entry %d in %s: %w", e.Index, g.lastLog(), err)
			}
		}
		p.confirm(l)
		return ctx.Err()
	})
}

func (p *player) apply(e client.LogEntry) error {
	entry, err := fsm.DecodeEntry(e.Data)
	if errors.Is(err, fsm.ErrNewerFormat) {
		return err
	} else if err != nil {
		return damaged("%v", err)
	}
	// The stamp alone would not do, because stamps stand still while the leader's clock is behind.
	if !p.until.IsZero() && max(entry.Stamp, p.completeUntil) > p.until.UnixMilli() {
		p.cut()
	}
	if p.undo != nil {
		p.undo.Apply(e.Index, entry)
		return nil
	}
	_, err = p.machine.TryApply(e.Index, entry)
	return err
}

// cut keeps the present state, unless an earlier one has been kept.
func (p *player) cut() {
	if p.undo != nil {
		return
	}
	p.kept = p.machine.View()
	p.undo = fsm.NewUndo(p.machine, timeText(p.until.UnixMilli()))
	switch {
	case len(p.only) == 0:
	case p.until.IsZero():
		p.undo.OnlyDeletions(p.only)
	default:
		p.undo.Only(p.only)
	}
}

// confirm notes the time and the hash of a line whose entries have been applied.
func (p *player) confirm(l *line) {
	if l.CompleteUntil != 0 {
		if p.undo != nil && p.cutCopied == 0 {
			p.cutCopied = max(p.completeUntil, l.CompleteUntil) // a node without a quorum repeats an old time
		}
		p.completeUntil = l.CompleteUntil
	}
	switch {
	case l.StateHash == "":
	case l.StateHash == fmt.Sprintf("%x", p.machine.StateHash()):
		p.proven = l.Index
		p.provenUntil = max(p.provenUntil, p.machine.View().Stamp())
		p.mismatch = 0
	case p.mismatch == 0 && p.proven < l.Index:
		p.mismatch = l.Index
	}
}

// checkHashes returns an error if the last hash did not match.
func (p *player) checkHashes() error {
	if p.mismatch == 0 {
		return nil
	}
	return damaged("from index %d on, the replay does not match the state hash that the cluster reported; it matches with --until %s",
		p.mismatch, timeText(p.provenUntil))
}

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }
