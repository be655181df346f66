package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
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
func (r *replay) compareChains(ctx context.Context) error {
	for i, older := range r.all[:len(r.all)-1] {
		if newer := r.all[i+1]; !older.sharesChain(newer) {
			if err := r.compare(ctx, older, newer); err != nil {
				return err
			}
		}
	}
	return nil
}

// compare compares the end of one generation, as far as it is readable, with the base of the next.
func (r *replay) compare(ctx context.Context, older, newer *generation) error {
	undecided := func(cause error) error {
		return fmt.Errorf("cannot tell whether the cluster was wiped or rolled back between %s and %s: %w", older.path, newer.path, cause)
	}
	// Without both manifests, the two may be parts of one chain. Their logs then overlap, which would look like a rollback.
	if newer.err != nil {
		return r.tolerate(undecided(newer.err))
	}
	p := &player{}
	if err := cmp.Or(older.err, p.load(older)); err != nil {
		return r.tolerateInOlder(older, undecided(err))
	}
	damage := p.play(ctx, older)
	if damage == nil {
		damage = older.checkEnd(newer)
	}
	if err := r.tolerateInOlder(older, damage); err != nil {
		return err
	}
	end := p.machine.View()
	if err := p.load(newer); err != nil {
		return r.tolerate(undecided(err))
	}
	r.noteGap(end, p.machine.View())
	if err := p.machine.View().CheckDescent(end); err != nil {
		r.Forks = append(r.Forks, fmt.Sprintf("%s does not descend from %s, because %v", r.describeChain(newer), r.describeChain(older), err))
	} else if damage == nil {
		r.Continued = append(r.Continued, Continued{Generation: older.path, NextBase: time.UnixMilli(newer.base.Time).UTC()})
	}
	return nil
}

// checkEnd returns an error if the log that was scanned is shorter than the manifest of the next generation says.
func (g *generation) checkEnd(next *generation) error {
	if next.manifest.Previous == g.base.LogPosition && g.end.Index < next.manifest.Reached {
		return g.errTruncated()
	}
	return nil
}

// describeChain names all generations in the chain of g, because they must be moved away together.
func (r *replay) describeChain(g *generation) string {
	chain := slices.DeleteFunc(slices.Clone(r.all), func(other *generation) bool { return other != g && !other.sharesChain(g) })
	paths := chain[0].path
	if len(chain) > 1 {
		paths += " to " + chain[len(chain)-1].path
	}
	return fmt.Sprintf("%s (cluster %s, from %s)", paths, g.base.ClusterID, timeText(chain[0].base.Time))
}
