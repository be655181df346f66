package upload

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/sync/errgroup"
)

// A new release asks its indexes three questions: whether the login is valid, whether the version
// is taken, and which one is the latest. None needs the answer of another, so they overlap. As with
// a shared call, that may only save time. An unclear answer is dropped, and the check that needs it
// asks again.

// lookAhead starts the look-ups of a new release, which may run beside [manager.check] and nothing
// else. The returned function waits for them, or ends them if a failure of that check ends the run.
func (b *Batch) lookAhead(ctx context.Context) (await func(failure error)) {
	if b.Phase != Planned {
		return func(error) {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var isUnclear atomic.Bool // then the run probably stops at its first question
	var running sync.WaitGroup
	running.Go(func() {
		b.askTogether(ctx, b.artifacts())
		var g errgroup.Group
		g.SetLimit(b.jobs)
		for _, a := range b.artifacts() {
			g.Go(func() error {
				if a.refusal == nil && a.stager == nil && !isUnclear.Load() && !a.askAhead(ctx) {
					isUnclear.Store(true)
				}
				return nil
			})
		}
		g.Wait()
	})
	return func(failure error) {
		defer b.Progress.Step("looking up", 0).Start(listPackages(b.artifacts()))()
		defer cancel()
		if failure != nil && !b.IsDryRun {
			cancel()
		}
		running.Wait()
	}
}

// askAhead keeps the offer of an artifact and notes whether its version is free. It reports whether
// both answers were clear.
func (a *artifact) askAhead(ctx context.Context) bool {
	offer := sync.OnceValues(func() (workspace.Offer, error) {
		if a.hasOffer() {
			return a.kept.Offer, a.kept.err
		}
		offered, err := a.offer(ctx)
		if err == nil {
			a.kept = &keptOffer{Offer: offered, from: a.destination}
		}
		return offered, err
	})
	go offer() // some package managers read from it whether the version exists
	exists, existsErr := a.exists(ctx, offer)
	a.isFree = !exists && existsErr == nil
	_, offerErr := offer()
	return existsErr == nil && offerErr == nil
}
