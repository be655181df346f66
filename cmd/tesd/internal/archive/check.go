package archive

import (
	"cmp"
	"context"
	"time"
)

// A Period is a range of times. It includes both ends.
type Period struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
}

// Check replays the newest generation, and verifies the checksums of all others. A fork is part of the result.
func Check(ctx context.Context, dir string) (*Replayed, error) {
	r, err := newReplay(ctx, dir)
	if err != nil {
		return nil, err
	}
	if err := r.run(ctx); err != nil {
		return nil, err
	}
	newest := r.all[len(r.all)-1]
	hasBase := map[*generation]bool{newest: r.Generation == newest.path}
	for i, g := range r.all[:len(r.all)-1] {
		next := r.all[i+1]
		if g.err == nil && g.sharesChain(next) && next.manifest.Previous != g.base.LogPosition {
			r.MissingAfter = append(r.MissingAfter, g.path)
		}
		baseErr := g.verifyBase()
		hasBase[g] = baseErr == nil
		start := g.base.Index
		if baseErr != nil {
			start = g.logStart()
		}
		logErr := g.scan(start, skipLine)
		if err := r.tolerateInOlder(g, cmp.Or(g.err, baseErr, logErr, g.checkEnd(next))); err != nil {
			return nil, err
		}
	}
	if len(r.Forks) == 0 {
		r.Restorable = restorablePeriods(r.all, hasBase)
	}
	return &r.Replayed, nil
}

// restorablePeriods returns a period for each unbroken log that begins at an intact base. All logs must have been scanned.
func restorablePeriods(all []*generation, hasBase map[*generation]bool) (periods []Period) {
	isOpen := false    // the last period includes the previous generation
	var reached uint64 // the last index of that period
	for i, g := range all {
		if !isOpen || !g.continues(all[i-1], reached) {
			isOpen = hasBase[g]
			if !isOpen {
				continue
			}
			begins := time.UnixMilli(g.base.Time).UTC()
			periods = append(periods, Period{From: begins, Until: begins})
			reached = 0
		}
		reached = max(reached, g.end.Index)
		last := &periods[len(periods)-1]
		if ends := time.UnixMilli(g.end.completeUntil).UTC(); ends.After(last.Until) {
			last.Until = ends
		}
	}
	return periods
}
