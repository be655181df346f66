package archive

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/durable"
)

const (
	// pollEvery is the least time between two requests. Each page costs a sync and a round of the cluster, so a busy cluster
	// sends many entries in one.
	pollEvery = 50 * time.Millisecond

	retryEvery = 200 * time.Millisecond

	// patience is how long a failure must last before the follower warns of it, or gives up a generation. An election takes less,
	// and a load balancer has tried each node by then.
	patience = 2 * time.Second
)

// A Follower writes a continuous backup. Set all exported fields, and call [Follower.Follow] once.
type Follower struct {
	Dir       string
	Client    *client.Client
	BaseEvery time.Duration
	Keep      time.Duration // how far back a restore can go
	Tell      func(format string, args ...any)
	Warn      func(format string, args ...any)

	pages, bases *client.LogReader
	current      *writer // nil while there is no intact generation to continue

	// refusal says why no node continues the current generation. It is nil again as soon as one does.
	refusal      *client.Error
	refusedSince time.Time

	forked []string // the paths of the generations of current.manifest.ForkOf
	forkOf string   // a chain before the current one that the cluster does not descend from

	download   *download // nil unless a base is on its way
	baseFailed time.Time // when the last download failed
}

// Follow runs until ctx is done, the cluster refuses the token, or the disk fails.
func (f *Follower) Follow(ctx context.Context) error {
	lock, err := lockDir(f.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := f.resume(); err != nil {
		return err
	}
	f.pages, f.bases = f.Client.LogReader(), f.Client.LogReader()
	err = f.run(ctx)
	f.discardDownload()
	if w := f.current; w != nil && !w.end.refused && errors.Is(err, client.ErrNotAllowed) {
		err = errors.Join(err, w.append(&line{After: w.end.Index, Index: w.end.Index, Refused: true}))
	}
	f.current.close()
	return err
}

// resume finds the end of the last generation. It leaves a damaged one as it is.
func (f *Follower) resume() error {
	all, err := listGenerations(f.Dir)
	if err != nil || len(all) == 0 {
		return err
	}
	g := all[len(all)-1]
	if err := g.verify(); isDamage(err) {
		f.Warn("%v. Taking a new base; remove %s once you no longer need it.", err, g.path)
		return nil
	} else if err != nil {
		return err
	}
	f.current = &writer{generation: g}
	f.forkOf = g.manifest.ForkOf
	f.forked = pathsOfChain(all, f.forkOf)
	f.Tell("Continuing %s after index %d.", g.path, g.end.Index)
	// The last follower may have been killed before a sync. A loss of power must not take away what the next lines build on.
	if err := durable.SyncFile(g.lastLog()); err != nil {
		return err
	}
	f.pruneExpired() // if the disk is full, a lower Keep must take effect without a new base
	return nil
}

// run repeats step, and reports when an outage begins and ends.
func (f *Follower) run(ctx context.Context) error {
	lastSuccess := time.Now()
	warned := false
	for {
		pause := time.After(pollEvery)
		switch err := f.step(ctx); {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			if warned {
				f.Tell("The backup has resumed.")
			}
			warned = false
			lastSuccess = time.Now()
		case !isTransient(err):
			return err
		default:
			if !warned && time.Since(lastSuccess) > patience {
				f.Warn("the backup is falling behind, and will keep trying: %v", err)
				warned = true
			}
			pause = time.After(retryEvery)
		}
		select {
		case <-pause:
		case <-ctx.Done():
			return nil
		}
	}
}

// isTransient reports whether an error comes from the cluster or the network, and can end without a person.
func isTransient(err error) bool {
	_, fromCall := errors.AsType[*client.Error](err)
	_, fromDisk := errors.AsType[*fs.PathError](err)
	return (fromCall || isDamage(err)) && !fromDisk && !errors.Is(err, client.ErrNotAllowed)
}

// step stores the next page, and then attends to the next generation.
func (f *Follower) step(ctx context.Context) error {
	if f.current != nil {
		if err := f.continueCurrent(ctx); err != nil {
			return err
		}
	}
	if f.download == nil && f.needsBase() {
		return f.startDownload(ctx)
	}
	if f.download != nil {
		return f.checkDownload(ctx)
	}
	return nil
}

// continueCurrent stores the next page, or notes that the cluster has refused to send it.
func (f *Follower) continueCurrent(ctx context.Context) error {
	f.pages.Forked = slices.ContainsFunc(f.forked, exists)
	err := f.current.fetch(ctx, f.pages.Next, f.current.end.completeUntil)
	refusal, _ := errors.AsType[*client.Error](err)
	hasChanged := refusal != nil && refusal.Code == client.CodeClusterChanged && (f.refusal == nil || f.refusal.Code != refusal.Code)
	if hasChanged || errors.Is(err, client.ErrNotAllowed) { // a rollback can take the token with it
		if err := f.showEarlierChains(ctx); err != nil {
			return err
		}
	}
	switch {
	case err == nil:
		f.refusal = nil
	case refusal == nil || refusal.Status != http.StatusGone:
		return err
	default:
		if f.refusal == nil {
			f.discardDownload() // a new chain must begin after the end of this one
			f.refusedSince = time.Now()
		}
		f.refusal = refusal
	}
	return nil
}

// A pageSource works like [client.LogReader.Next].
type pageSource func(ctx context.Context, from client.LogPosition, stored int64) (*client.LogPage, error)

// fetch stores the next page. It reports a time to the node as stored, unless that is 0.
func (w *writer) fetch(ctx context.Context, next pageSource, stored int64) error {
	page, err := next(ctx, w.end.LogPosition, stored)
	if err != nil {
		return err
	}
	return w.appendPage(page)
}
