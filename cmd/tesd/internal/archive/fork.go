package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// ForkError returns an error that asks the operator to choose a history, or nil if the directory has only one.
func (r *Replayed) ForkError() error {
	if len(r.Forks) == 0 {
		return nil
	}
	return fail(client.ErrGap, "the backup has more than one history, as after a wipe, a rollback or a restore with --until: %s. "+
		"Move the generations that you do not want out of the directory; a restore will not know the versions that only they have",
		strings.Join(r.Forks, "; "))
}

// compareChains checks that each chain descends from the one before. It does not stop at the newest pair, or the next base of
// a wiped cluster would hide the wipe. It judges by the states themselves, because generations can be moved away.
//
// It removes from r.all each chain that is only a rollback of the one before.
func (r *replay) compareChains(ctx context.Context) error {
	for i := 1; i < len(r.all); {
		older, newer := r.all[i-1], r.chainOf(r.all[i])
		isLeftOut := false
		if !older.sharesChain(r.all[i]) {
			var err error
			if isLeftOut, err = r.compare(ctx, older, newer); err != nil {
				return err
			}
		}
		if isLeftOut {
			r.all = slices.DeleteFunc(r.all, func(g *generation) bool { return slices.Contains(newer, g) })
		} else {
			i++
		}
	}
	return nil
}

// compare compares the end of one generation, as far as it is readable, with the next chain, and
// reports whether a restore can do without that chain.
func (r *replay) compare(ctx context.Context, older *generation, chain []*generation) (isLeftOut bool, err error) {
	newer := chain[0]
	undecided := func(cause error) error {
		return fmt.Errorf("cannot tell whether the cluster was wiped or rolled back between %s and %s: %w", older.path, newer.path, cause)
	}
	// Without both manifests, the two may be parts of one chain. Their logs then overlap, which would look like a rollback.
	if newer.err != nil {
		return false, r.tolerate(undecided(newer.err))
	}
	p := &player{}
	if err := cmp.Or(older.err, p.load(older)); err != nil {
		return false, r.tolerateInOlder(older, undecided(err))
	}
	damage := p.play(ctx, older)
	if damage == nil {
		damage = older.checkEnd(newer)
	}
	if err := r.tolerateInOlder(older, damage); err != nil {
		return false, err
	}
	end := p.machine.View()
	if err := p.load(newer); err != nil {
		return false, r.tolerate(undecided(err))
	}
	base := p.machine.View()
	fork := base.CheckDescent(end)
	if fork != nil && base.IsRollbackOf(end) && r.staysRollbackOf(ctx, end, chain, p) {
		until := time.UnixMilli(p.completeUntil).UTC()
		r.LeftOut = append(r.LeftOut, LeftOut{Generations: nameChain(chain), CompleteUntil: until, View: p.machine.View()})
		return true, nil
	}
	r.noteGap(end, base)
	// A chain that a restore has left out stays harmless once the one before it has been removed.
	if fork != nil && !end.IsRollbackOf(base) {
		r.Forks = append(r.Forks, fmt.Sprintf("%s does not descend from %s, because %v", r.describeChain(newer), r.describeChain(older), fork))
	} else if damage == nil {
		r.Continued = append(r.Continued, Continued{Generation: older.path, NextBase: time.UnixMilli(newer.base.Time).UTC()})
	}
	return false, nil
}

// staysRollbackOf reports whether a chain certainly ends with nothing that an older state lacks. The
// player has loaded the first base of the chain.
func (r *replay) staysRollbackOf(ctx context.Context, older fsm.View, chain []*generation, p *player) bool {
	last := chain[len(chain)-1]
	if last != p.generation && p.load(last) != nil {
		return false
	}
	if p.play(ctx, last) != nil || last.end.zeroed || last.end.refused { // either may hide a revocation
		return false
	}
	isTruncated := func(next *generation) bool { return last.checkEnd(next) != nil }
	return !slices.ContainsFunc(r.all, isTruncated) && p.machine.View().IsRollbackOf(older)
}

// checkEnd returns an error if the log that was scanned is shorter than the manifest of the next generation says.
func (g *generation) checkEnd(next *generation) error {
	if next.manifest.Previous == g.base.LogPosition && g.end.Index < next.manifest.Reached {
		return g.errTruncated()
	}
	return nil
}

// chainOf returns the generations in the chain of g, including g.
func (r *replay) chainOf(g *generation) []*generation {
	return slices.DeleteFunc(slices.Clone(r.all), func(other *generation) bool { return other != g && !other.sharesChain(g) })
}

// describeChain names all generations in the chain of g, because they must be moved away together.
func (r *replay) describeChain(g *generation) string {
	chain := r.chainOf(g)
	return fmt.Sprintf("%s (cluster %s, from %s)", nameChain(chain), g.base.ClusterID, timeText(chain[0].base.Time))
}

// nameChain names the generations of a chain, as in "backup/000002 to backup/000004".
func nameChain(chain []*generation) string {
	if len(chain) == 1 {
		return chain[0].path
	}
	return chain[0].path + " to " + chain[len(chain)-1].path
}
