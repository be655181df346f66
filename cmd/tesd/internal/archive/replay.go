package archive

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// Replayed is the state that a directory gives.
type Replayed struct {
	View fsm.View  `json:"-"`
	Undo *fsm.Undo `json:"-"` // with Until, what a restore must finish on a backup of View; otherwise nil

	Generation string    `json:"generation"`
	ClusterID  string    `json:"clusterId"`
	Index      uint64    `json:"index"`
	StateHash  string    `json:"stateHash"`
	Proven     bool      `json:"proven"` // the cluster reported the same hash as the replay, at Index or later
	Until      time.Time `json:"until,omitzero"`

	// Unless there are problems, the replay has seen every write that was acknowledged before CompleteUntil.
	CompleteUntil time.Time `json:"completeUntil,omitzero"`
	Problems      []string  `json:"problems,omitzero"`
	TokenRefused  bool      `json:"tokenRefused,omitzero"` // the log ends at a refusal, so it may lack the token's revocation
	EndsInZeros   bool      `json:"endsInZeros,omitzero"`  // a crash tore the last line, or damage erased the last lines

	Forks     []string    `json:"forks,omitzero"`
	Continued []Continued `json:"continued,omitzero"`
}

// Continued describes a generation that is never pruned, although the next one descends from it. It may have the only copy of
// what was deleted between the two.
type Continued struct {
	Generation string    `json:"generation"`
	NextBase   time.Time `json:"nextBase"` // the earliest time that the next generation can restore
}

// A replay is the work of [Replay] or [Check].
type replay struct {
	Replayed
	progress Progress
	all      []*generation // oldest first; never empty
}

// Replay returns the last state in a directory or in one of its generations, or the state at a time unless until is zero. A
// damaged log is a problem of the result. A damaged base, a wrong hash and a fork are errors.
func Replay(ctx context.Context, dir string, until time.Time, progress Progress) (*Replayed, error) {
	r, err := newReplay(ctx, dir, progress)
	if err != nil {
		return nil, err
	}
	if err := r.ForkError(); err != nil {
		return nil, err
	}
	r.Until = until
	if err := r.run(ctx); err != nil {
		return nil, err
	}
	if !until.IsZero() {
		r.doubtEnd(dir)
	}
	return &r.Replayed, nil
}

// Check replays the newest generation, and verifies the checksums of all others. A fork is part of the result.
func Check(ctx context.Context, dir string, progress Progress) (*Replayed, error) {
	r, err := newReplay(ctx, dir, progress)
	if err != nil {
		return nil, err
	}
	if err := r.run(ctx); err != nil {
		return nil, err
	}
	for i, g := range r.all[:len(r.all)-1] {
		progress("Verifying %s.", g.path)
		err := g.verify()
		if err == nil {
			err = g.checkEnd(r.all[i+1])
		}
		if err := r.tolerateInOlder(g, err); err != nil {
			return nil, err
		}
	}
	return &r.Replayed, nil
}

func newReplay(ctx context.Context, dir string, progress Progress) (*replay, error) {
	all, err := listGenerations(dir)
	switch {
	case err != nil:
		return nil, err
	case len(all) > 0:
	case isGeneration(dir):
		all = []*generation{openGeneration(dir)}
	default:
		return nil, fail(client.ErrNotFound, `%s has no base; either "tesd backup --follow" has not stored one yet, or it writes another directory`, dir)
	}
	r := &replay{progress: progress, all: all}
	return r, r.compareChains(ctx)
}

// run replays the generation that has the state, and then all later ones for the undo.
func (r *replay) run(ctx context.Context) error {
	first, err := r.firstGeneration()
	if err != nil {
		return err
	}
	p := &player{progress: r.progress, until: r.Until}
	if err := p.load(r.all[first]); err != nil {
		return r.suggestPrevious(first, err)
	}
	rest, err := r.playUnbroken(ctx, p, r.all[first:])
	if err != nil {
		return err
	}
	r.Generation = r.all[first].path
	if err := r.keepState(p); err != nil {
		return r.suggestPrevious(first, err)
	}
	for len(rest) > 0 && err == nil {
		if err = p.load(rest[0]); err == nil {
			rest, err = r.playUnbroken(ctx, p, rest)
		} else {
			rest, err = rest[1:], r.tolerate(err)
		}
	}
	if p.completeUntil != 0 {
		r.CompleteUntil = time.UnixMilli(p.completeUntil).UTC()
	}
	r.TokenRefused = r.all[len(r.all)-1].end.refused
	r.EndsInZeros = r.all[len(r.all)-1].end.zeroed
	return err
}

// firstGeneration returns the place in r.all of the newest generation that begins early enough.
func (r *replay) firstGeneration() (int, error) {
	for i, g := range slices.Backward(r.all) {
		if r.Until.IsZero() || g.err == nil && g.base.Time <= r.Until.UnixMilli() {
			return i, nil
		}
	}
	oldest := r.all[0]
	if oldest.err != nil {
		return 0, oldest.err
	}
	return 0, fail(client.ErrNotFound, "the backup does not go back to %s; its oldest base was taken at %s",
		timeText(r.Until.UnixMilli()), timeText(oldest.base.Time))
}

// playUnbroken plays generations until the log has a gap, and returns the remaining ones. The player has loaded the first base.
func (r *replay) playUnbroken(ctx context.Context, p *player, rest []*generation) ([]*generation, error) {
	for {
		g := rest[0]
		rest = rest[1:]
		if err := r.tolerate(p.play(ctx, g)); err != nil {
			return nil, err
		}
		if len(rest) == 0 || rest[0].err != nil || !g.sharesChain(rest[0]) || rest[0].base.Index > p.index() {
			return rest, r.tolerate(p.checkHashes())
		}
	}
}

// keepState makes the state at the cut the result, or the last state if the log has ended before the cut.
func (r *replay) keepState(p *player) error {
	r.View = p.machine.View()
	if !r.Until.IsZero() {
		if p.undo == nil && p.completeUntil < r.Until.UnixMilli() {
			r.problem("the log does not cover the time of --until, so the state is that of %s", timeText(max(p.completeUntil, r.View.Stamp())))
		}
		p.cut()
		r.View, r.Undo = p.kept, p.undo
	}
	r.ClusterID = r.View.Cluster().ClusterID
	r.Index = r.View.Index()
	r.StateHash = fmt.Sprintf("%x", r.View.StateHash())
	r.Proven = p.proven >= r.Index
	if r.Proven {
		return nil
	}
	return p.checkHashes()
}

// doubtEnd adds a problem for each sign that the cluster went on after the replayed log, which an undo must not ignore.
func (r *replay) doubtEnd(dir string) {
	if r.TokenRefused {
		r.problem("the log ends where the cluster refused the follower's token; if that token was revoked, revoke it again")
	}
	if r.EndsInZeros {
		r.problem("the log ends in zeros, so it may have lost versions and revocations; try another copy of the backup")
	}
	path, _ := filepath.Abs(dir)
	own := numberIn(filepath.Base(path), generationName)
	siblings, _ := listNumbers(filepath.Dir(path), generationName)
	if own > 0 && isGeneration(dir) && slices.ContainsFunc(siblings, func(n int) bool { return n > own }) {
		r.problem("the versions and revocations in the generations after %s are not kept; to keep them, restore the whole directory", dir)
	}
}

func (r *replay) suggestPrevious(i int, err error) error {
	if i == 0 || !isDamage(err) {
		return err
	}
	return fmt.Errorf("%w; you can restore the older %s instead", err, r.all[i-1].path)
}

// tolerate turns damage into a problem of the result, and returns any other error.
func (r *replay) tolerate(err error) error {
	if !isDamage(err) {
		return err
	}
	r.problem("%v", err)
	return nil
}

// tolerateInOlder is like tolerate for a generation that is not the newest, and that the follower may just have pruned.
func (r *replay) tolerateInOlder(g *generation, err error) error {
	if err == nil || !exists(g.path) {
		return nil
	}
	return r.tolerate(fmt.Errorf("%w; move %s away if the newer generations are all that you need", err, g.path))
}

func (r *replay) problem(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(r.Problems, text) {
		r.Problems = append(r.Problems, text)
	}
}
