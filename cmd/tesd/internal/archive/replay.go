package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// maxClockSkew is how far the time of an entry may be ahead of the cluster's clock before an undo reports a problem.
const maxClockSkew = time.Minute

// Replayed is the state that a directory gives.
type Replayed struct {
	View fsm.View `json:"-"`

	// Exactly one of these is set.
	Machine *fsm.Machine `json:"-"` // has the state of View
	Undo    *fsm.Undo    `json:"-"` // with Until or Only, what a restore must finish on a backup of View

	Generation string    `json:"generation"`
	ClusterID  string    `json:"clusterId"`
	Index      uint64    `json:"index"`
	StateHash  string    `json:"stateHash"`
	Proven     bool      `json:"proven"` // the cluster reported the same hash as the replay, at Index or later
	Until      time.Time `json:"until,omitzero"`
	LastKept   int64     `json:"-"` // with Until, the time of the last entry that is kept, in Unix milliseconds

	// Only has the registries that go back, if the others do not. Generation, Index and the hash then describe the end of the log.
	Only []string `json:"only,omitzero"`

	// Unless there are problems, the replay has seen every write that was acknowledged before CompleteUntil.
	CompleteUntil time.Time `json:"completeUntil,omitzero"`
	Problems      []string  `json:"problems,omitzero"`
	Damaged       bool      `json:"damaged,omitzero"`      // one of the problems made the replay skip a part of the log
	TokenRefused  bool      `json:"tokenRefused,omitzero"` // the log ends at a refusal, so it may lack the token's revocation
	EndsInZeros   bool      `json:"endsInZeros,omitzero"`  // a crash tore the last line, or damage erased the last lines

	Gaps      []Period    `json:"gaps,omitzero"` // those in the log that an undo has crossed
	Forks     []string    `json:"forks,omitzero"`
	Continued []Continued `json:"continued,omitzero"`
	LeftOut   []LeftOut   `json:"leftOut,omitzero"`

	// Only Check sets these.
	MissingAfter []string `json:"missingAfter,omitzero"` // the generations whose successor is gone
	Restorable   []Period `json:"restorable,omitzero"`   // oldest first; empty if there is a fork

	begins     int64    // the time of the oldest base, in Unix milliseconds; 0 if it is unknown
	onlyInGaps []string // deleted registries of which the directory has no state
}

// Undoes reports whether the result is something other than the last state.
func (r *Replayed) Undoes() bool { return !r.Until.IsZero() || len(r.Only) > 0 }

func (r *Replayed) undoesOnlyDeletions() bool { return r.Until.IsZero() && len(r.Only) > 0 }

// Continued describes a generation that is never pruned, although the next one descends from it. It may have the only copy of
// what was deleted between the two.
type Continued struct {
	Generation string    `json:"generation"`
	NextBase   time.Time `json:"nextBase"` // the earliest time that the next generation can restore
}

// LeftOut describes the history of a cluster that was rolled back, and has added no transaction and no change
// of access since. The replay uses the history before it, which has everything.
type LeftOut struct {
	Generations   string    `json:"generations"`
	CompleteUntil time.Time `json:"completeUntil"`
	View          fsm.View  `json:"-"` // its last state
}

// A replay is the work of [Replay] or [Check].
type replay struct {
	Replayed
	all []*generation // oldest first; never empty
}

// Replay returns the last state in a directory or in one of its generations, or the state at a time unless until is zero. A
// damaged log is a problem of the result, and so is a damaged or missing base that an older one and the logs can replace. Any other
// damage to a base, a wrong hash, a fork and a time that the log does not cover are errors.
//
// If only names some registries, just those go back to the time. Without a time, each goes back to just before its deletion.
func Replay(ctx context.Context, dir string, until time.Time, only ...string) (*Replayed, error) {
	r, err := newReplay(ctx, dir)
	if err != nil {
		return nil, err
	}
	if err := r.ForkError(); err != nil {
		return nil, err
	}
	r.Until, r.Only = until, only
	if err := r.run(ctx); err != nil {
		return nil, err
	}
	if r.Undoes() {
		r.doubtEnd(dir)
	}
	return &r.Replayed, nil
}

func newReplay(ctx context.Context, dir string) (*replay, error) {
	all, err := listGenerations(dir)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case len(all) > 0:
	case isGeneration(dir):
		all = []*generation{openGeneration(dir)}
	default:
		return nil, fail(client.ErrNotFound, `%s has no base; either "tesd backup --follow" has not stored one yet, or it writes another directory`, dir)
	}
	r := &replay{all: all}
	r.begins = all[0].base.Time
	return r, r.compareChains(ctx)
}

// run replays the generation that has the state, and then all later ones for the undo.
func (r *replay) run(ctx context.Context) error {
	p := &player{until: r.Until, only: r.Only}
	first, err := r.loadFirst(p)
	if err != nil {
		return err
	}
	r.Generation = r.all[first].path
	if r.undoesOnlyDeletions() { // the undo finds the deletions by itself
		p.cut()
	}
	rest, err := r.playUnbroken(ctx, p, r.all[first:])
	if err != nil {
		return err
	}
	if !r.Undoes() && len(rest) > 0 { // loadFirst skipped a damaged base, but the older log does not reach it
		return r.suggestOther(first+1, damaged("%s", strings.Join(r.Problems, "; ")))
	}
	if err := r.checkCovered(p, rest); err != nil {
		return err
	}
	if err := r.keepState(p); err != nil {
		return r.suggestOther(first, err)
	}
	for len(rest) > 0 {
		rest, err = r.playAfterGap(ctx, p, rest)
		if err != nil {
			return err
		}
	}
	if p.completeUntil != 0 {
		r.CompleteUntil = time.UnixMilli(p.completeUntil).UTC()
	}
	r.TokenRefused = r.all[len(r.all)-1].end.refused
	r.EndsInZeros = r.all[len(r.all)-1].end.zeroed
	if len(r.Only) > 0 {
		return r.graft(p)
	}
	return nil
}

// graft makes the last state the result, but with the earlier states of the registries that go back.
func (r *replay) graft(p *player) (err error) {
	r.Generation = p.generation.path
	if err := r.describe(p, p.machine.View()); err != nil {
		return err
	}
	r.View, err = r.Undo.Graft()
	switch {
	case err != nil && r.Damaged: // the unreadable part may have what is missing
		return fail(client.ErrNotFound, "%s; according to the readable part, %v; try another copy of the backup", strings.Join(r.Problems, "; "), err)
	case err != nil:
		return fail(client.ErrNotFound, "%v", err)
	}
	return nil
}

// loadFirst loads the newest base that is early enough, and returns its place in r.all. It skips a damaged or missing base
// if the previous generation belongs to the same chain, because the log of that generation leads to the same state.
//
// The time of a base comes from the clock of one node. If that clock was behind, the base may claim to be older than a mistake that
// it contains. So the time of its last entry must be early enough too, which only the loaded state shows.
func (r *replay) loadFirst(p *player) (int, error) {
	isTooLate := func(ms int64) bool { return !r.Until.IsZero() && ms > r.Until.UnixMilli() }
	var begins int64
	var deleted string // a registry that must return, but that the last base which was tried already lacks
	for i, g := range slices.Backward(r.all) {
		begins = g.base.Time
		canSkipDamage := i > 0 && r.Undoes()
		if isTooLate(begins) || g.headErr != nil && canSkipDamage {
			continue
		}
		err := p.load(g)
		if isDamage(err) && i > 0 && g.sharesChain(r.all[i-1]) {
			r.problem("%v", err)
			continue
		}
		if err != nil {
			return 0, r.suggestOther(i, err)
		}
		begins = p.provenUntil
		deleted = r.firstDeleted(p.machine.View())
		if !isTooLate(begins) && deleted == "" {
			return i, nil
		}
	}
	if deleted != "" {
		return 0, fail(client.ErrNotFound, "the backup does not go back to the deletion of registry %s; the earliest time that it can restore is %s",
			deleted, timeText(begins))
	}
	return 0, fail(client.ErrNotFound, "the backup does not go back to %s; the earliest time that it can restore is %s",
		timeText(r.Until.UnixMilli()), timeText(begins))
}

// firstDeleted returns a registry that a state lacks although its deletion must be undone, or "".
func (r *replay) firstDeleted(state fsm.View) string {
	for _, id := range r.Only {
		if r.undoesOnlyDeletions() && slices.Contains(state.DeletedRegistries(), id) {
			return id
		}
	}
	return ""
}

// playAfterGap is like playUnbroken, but first loads the base. It skips a generation whose base is damaged.
func (r *replay) playAfterGap(ctx context.Context, p *player, rest []*generation) ([]*generation, error) {
	ended := max(p.completeUntil, p.provenUntil)
	if err := p.load(rest[0]); err != nil {
		r.Damaged = true
		return rest[1:], r.tolerate(err)
	}
	r.Gaps = append(r.Gaps, Period{From: time.UnixMilli(ended).UTC(), Until: time.UnixMilli(p.provenUntil).UTC()})
	return r.playUnbroken(ctx, p, rest)
}

// playUnbroken plays generations until the log has a gap, and returns the remaining ones. The player has loaded the first base.
func (r *replay) playUnbroken(ctx context.Context, p *player, rest []*generation) ([]*generation, error) {
	for {
		g := rest[0]
		rest = rest[1:]
		if err := r.tolerate(g.err); err != nil {
			return nil, err
		}
		damage := p.play(ctx, g)
		if err := r.tolerate(damage); err != nil {
			return nil, err
		}
		r.Damaged = r.Damaged || damage != nil
		if len(rest) == 0 || !rest[0].continues(g, p.index()) {
			return rest, r.tolerate(p.checkHashes())
		}
	}
}

// checkCovered returns an error if the unbroken log ended before r.Until. Its last state could be months older than that, so the
// operator must choose another time. rest has the generations after the gap.
func (r *replay) checkCovered(p *player, rest []*generation) error {
	end := max(p.completeUntil, p.provenUntil)
	if r.Until.IsZero() || p.undo != nil || end >= r.Until.UnixMilli() {
		return nil
	}
	advice := fmt.Sprintf("it ends at %s, so choose an earlier time, or omit --until", timeText(end))
	if i := slices.IndexFunc(rest, func(g *generation) bool { return g.verifyBase() == nil }); i >= 0 {
		advice = fmt.Sprintf("the nearest times that it can restore are %s and %s", timeText(end), timeText(rest[i].base.Time))
	}
	return fail(client.ErrGap, "the backup does not cover %s: %s", timeText(r.Until.UnixMilli()), strings.Join(append(r.Problems, advice), "; "))
}

// keepState makes the state at the cut the result, or the last state if there is no cut.
func (r *replay) keepState(p *player) error {
	if !r.Undoes() {
		r.Machine, r.View = p.machine, p.machine.View()
		return r.describe(p, r.View)
	}
	p.cut()
	r.View, r.Undo, r.LastKept = p.kept, p.undo, p.kept.Stamp()
	if p.cutCopied != 0 && r.Until.Sub(time.UnixMilli(p.cutCopied)) > maxClockSkew {
		r.problem("a node's clock seems to have been ahead, so the restore undoes everything since about %s", timeText(p.cutCopied))
	}
	return r.describe(p, r.View)
}

// describe notes which state the result has. It returns an error if the cluster has reported another hash for that state.
func (r *replay) describe(p *player, state fsm.View) error {
	r.ClusterID = state.Cluster().ClusterID
	r.Index = state.Index()
	r.StateHash = fmt.Sprintf("%x", state.StateHash())
	r.Proven = p.proven >= r.Index
	if r.Proven {
		return nil
	}
	return p.checkHashes()
}

// doubtEnd adds a problem for each sign that the cluster went on after the replayed log, which an undo must not ignore.
func (r *replay) doubtEnd(dir string) {
	if r.TokenRefused {
		r.problem("the log ends where the cluster refused the backup's token; if that token was revoked, revoke it again")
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

// suggestOther adds a way out to an error that says that r.all[i] is damaged.
func (r *replay) suggestOther(i int, err error) error {
	if !isDamage(err) {
		return err
	}
	for _, older := range slices.Backward(r.all[:i]) {
		if older.verifyBase() == nil {
			return fmt.Errorf("%w; you can restore the older %s instead, but must then record the later versions", err, older.path)
		}
	}
	return fmt.Errorf("%w; if you have another copy of the backup, try that", err)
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
