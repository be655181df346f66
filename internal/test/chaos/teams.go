package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// A team bumps a counter in its own registry. All teams number their idempotency keys in the same way, as pipelines do.
type team struct {
	*run
	rng      *rand.Rand
	registry string
	bumps    []keyedBump // that were acknowledged
	revision uint64      // of the latest acknowledged write
}

type keyedBump struct {
	key      string
	revision uint64
}

// startTeams starts the teams of a run with an upgrade. The returned function stops them, and checks their registries.
func (r *run) startTeams() (finish func()) {
	if !r.o.Upgrade {
		return func() {}
	}
	r.Wait("the registries still share their keys", time.Minute, func() bool { return r.Leader().View().Level() >= fsm.OutcomeLevel })
	ctx, stop := context.WithCancel(context.Background())
	var group sync.WaitGroup
	for i := range uint64(3) {
		t := &team{run: r, rng: rand.New(rand.NewPCG(r.o.Seed, 500+i)), registry: fmt.Sprint("team-", i)}
		group.Go(func() {
			if err := t.work(ctx); err != nil {
				r.fail("%s: %w", t.registry, err)
			}
		})
	}
	return func() {
		stop()
		group.Wait()
	}
}

// work bumps until ctx ends. Then every key must replay, and the registry must have one transaction for each.
func (t *team) work(ctx context.Context) error {
	counter := fsm.Entity{ID: "build", Type: fsm.TypeComponent, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: "Build"}
	if _, err := t.send("create "+t.registry, fsm.Put{Entity: counter}); err != nil {
		return err
	}
	t.revision = 1
	const maxBumps = 2000
	for n := 1; n <= maxBumps && ctx.Err() == nil; n++ {
		if err := t.bump(fmt.Sprint("run ", n)); err != nil {
			return err
		}
		if len(t.bumps) > 0 && t.rng.IntN(4) == 0 {
			if err := t.repeat(t.bumps[t.rng.IntN(len(t.bumps))]); err != nil {
				return err
			}
		}
		pause(ctx, upTo(t.rng, 10*t.unit))
	}
	for _, b := range t.bumps {
		if err := t.repeat(b); err != nil {
			return err
		}
	}
	return t.bump("last " + t.registry) // its revision shows that no repeat was applied
}

func teamBump() fsm.Op { return fsm.Bump{EntityID: "build", Scope: fsm.Patch} }

// bump uses a key for the first time in this registry.
func (t *team) bump(key string) error {
	result, err := t.send(key, teamBump())
	switch want := t.revision + 1; {
	case err != nil:
		return err
	case result.Refusal != nil:
		return fmt.Errorf("the key %q is refused: %w", key, result.Refusal)
	case result.Revision != want:
		return fmt.Errorf("the key %q has revision %d, want %d", key, result.Revision, want)
	}
	t.revision = result.Revision
	t.bumps = append(t.bumps, keyedBump{key, result.Revision})
	t.count("keys of teams", 1)
	return nil
}

func (t *team) repeat(b keyedBump) error {
	result, err := t.send(b.key, teamBump())
	if err == nil && (!result.Replayed || result.Revision != b.revision) {
		return fmt.Errorf("the key %q of revision %d is not replayed: %+v", b.key, b.revision, result)
	}
	return err
}

// send submits an operation to the team's registry.
func (t *team) send(key string, op fsm.Op) (fsm.Result, error) {
	return t.submit(fsm.Command{Registry: t.registry, Actor: fsm.Anonymous, Key: key, Op: op})
}

// submit repeats a command at random nodes until its outcome is known.
func (t *team) submit(command fsm.Command) (fsm.Result, error) {
	for deadline := time.Now().Add(time.Hour); time.Now().Before(deadline); <-time.After(upTo(t.rng, t.unit)) {
		ctx, cancel := context.WithTimeout(context.Background(), upTo(t.rng, 10*t.unit))
		result, err := t.node(t.Nodes[t.rng.IntN(len(t.Nodes))]).Propose(ctx, command)
		cancel()
		if !errors.Is(err, cluster.ErrUnknownOutcome) && !unavailable(err) {
			return result, err
		}
	}
	return fsm.Result{}, fmt.Errorf("the key %q gets no response", command.Key)
}
