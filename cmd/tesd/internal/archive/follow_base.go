package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/durable"
)

const (
	// A new base is due once the log is larger than both minLogSize and the base.
	minLogSize = 64 << 20

	// A failed download is repeated sooner if no generation is being continued.
	baseRetry       = 30 * time.Second
	urgentBaseRetry = 2 * time.Second

	progressEvery = 5 * time.Second
)

// A download is the next generation, under a temporary name. Its goroutine owns next and err until it closes done.
type download struct {
	next *writer
	err  error

	number int
	cancel context.CancelFunc
	done   chan struct{}
	told   time.Time // when its progress was last shown
}

func (f *Follower) isContinued() bool { return f.current != nil && f.refusal == nil }

func (f *Follower) needsBase() bool {
	if !f.isContinued() {
		return time.Since(f.refusedSince) > patience && time.Since(f.baseFailed) > urgentBaseRetry
	}
	g := f.current
	// The base can seem to be from the future if a clock was wrong when it was taken.
	age := time.UnixMilli(g.end.completeUntil).Sub(time.UnixMilli(g.base.Time)).Abs()
	isDue := age > f.BaseEvery || g.end.size > max(minLogSize, g.baseSize)
	return isDue && time.Since(f.baseFailed) > baseRetry
}

// startDownload fetches a base in the background, so that the current generation does not fall behind.
func (f *Follower) startDownload(ctx context.Context) error {
	numbers, err := listNumbers(f.Dir, generationName)
	if err := errors.Join(err, removeTemporary(f.Dir)); err != nil {
		return err
	}
	d := &download{number: 1, done: make(chan struct{}), told: time.Now()}
	if len(numbers) > 0 {
		d.number += numbers[len(numbers)-1]
	}
	d.next = &writer{generation: &generation{path: temporaryPath(f.Dir, d.number)}}
	if err := os.Mkdir(d.next.path, 0o700); err != nil {
		return err
	}
	ctx, d.cancel = context.WithCancel(ctx)
	f.download = d
	go func() {
		defer close(d.done)
		d.err = d.next.fill(ctx, f.bases, f.Client.LogReader())
	}()
	return nil
}

// fill stores a base, verifies it, and then stores the log until that has caught up with the cluster.
func (w *writer) fill(ctx context.Context, bases, pages *client.LogReader) error {
	file, err := createFile(w.file(baseFile))
	if err != nil {
		return err
	}
	err = cmp.Or(bases.Base(ctx, file), file.Sync(), file.Close())
	if ofDisk, ok := errors.AsType[*fs.PathError](err); ok {
		return ofDisk // without the call, which would make it look like an outage
	} else if err != nil {
		return err
	}
	w.headErr = w.readHead()
	err = w.verifyBase()
	for err == nil && w.end.completeUntil == 0 {
		err = w.fetch(ctx, persist(pages), 0)
	}
	return err
}

// persist repeats a failed request for a while. Otherwise one bad node behind a load balancer would waste every download.
func persist(r *client.LogReader) pageSource {
	return func(ctx context.Context, from client.LogPosition, stored int64) (*client.LogPage, error) {
		began := time.Now()
		for {
			page, err := r.Next(ctx, from, stored)
			if !isTransient(err) || time.Since(began) > 2*patience {
				return page, err
			}
			select {
			case <-time.After(pollEvery):
			case <-ctx.Done():
				return nil, err
			}
		}
	}
}

// discardDownload ends the download, if there is one, and removes whatever was not adopted.
func (f *Follower) discardDownload() {
	if d := f.download; d != nil {
		d.cancel()
		<-d.done
		d.next.close()
		f.download = nil
		_ = removeTemporary(f.Dir) // the next download tries again
	}
}

// checkDownload adopts the download if it is complete, and otherwise shows its progress.
func (f *Follower) checkDownload(ctx context.Context) error {
	d := f.download
	select {
	case <-d.done:
	default:
		if info, err := os.Stat(d.next.file(baseFile)); err == nil && time.Since(d.told) > progressEvery {
			f.Tell("Downloading a base: %s so far.", humanize.IBytes(uint64(info.Size())))
			d.told = time.Now()
		}
		return nil
	}
	defer f.discardDownload()
	err := d.err
	if err == nil && f.isContinued() {
		err = f.overlap(ctx, d.next)
	}
	if err == nil {
		return f.adopt(d)
	}
	if !isTransient(err) || ctx.Err() != nil {
		return err
	}
	if time.Since(f.baseFailed) > baseRetry { // so that urgent attempts warn only once
		f.Warn("the backup could not take a base, and will keep trying: %v", err)
	}
	f.baseFailed = time.Now()
	return nil
}

// overlap proves that the next generation belongs to the chain of the current one, which allows pruning that one later:
//
//  1. The current log reaches the next base, so there is no gap.
//  2. The next log reaches the end of the current one, so the newest generation always has the most.
//  3. Both end at the same entry, or the cluster still continues the current log.
//
// Step 3 is needed because equal indexes do not prove equal entries. Suppose that the next base is at index 100, and the current log
// ends at 105 after step 1. Now all disks of the cluster are rolled back to 102, and new writes take it to 110. Step 2 succeeds,
// because the cluster still has entry 100. But the two logs now differ from 103 to 105, and pruning the current generation would
// delete the only record of those acknowledged writes. In step 3, the cluster refuses the digest of the old entry 105.
func (f *Follower) overlap(ctx context.Context, next *writer) error {
	old, pages := f.current, persist(f.pages)
	if next.base.ClusterID != old.base.ClusterID {
		return damaged("the endpoints belong to two clusters, %s and %s", old.base.ClusterID, next.base.ClusterID)
	}
	for old.end.Index < next.base.Index {
		if err := old.fetch(ctx, pages, old.end.completeUntil); err != nil {
			return err
		}
	}
	for next.end.Index < old.end.Index {
		if err := next.fetch(ctx, pages, 0); err != nil {
			return err
		}
	}
	if next.end.LogPosition != old.end.LogPosition {
		if _, err := pages(ctx, old.end.LogPosition, 0); err != nil {
			return err
		}
	}
	until := max(old.end.completeUntil, next.end.completeUntil) // the nodes were told that the first is stored
	return next.append(&line{After: next.end.Index, Index: next.end.Index, CompleteUntil: until})
}

// adopt gives a download its number, and makes it the current generation.
func (f *Follower) adopt(d *download) error {
	old, next := f.current, d.next
	next.manifest = manifest{Format: formatVersion, Chain: rand.Text(), Index: next.end.Index}
	if old != nil {
		next.manifest.Previous, next.manifest.Reached = old.base.LogPosition, old.end.Index
	}
	if f.refusal != nil && showsFork(f.refusal) {
		f.forkOf = old.manifest.Chain
	}
	next.manifest.ForkOf = f.forkOf
	if f.isContinued() {
		next.manifest.Chain = old.manifest.Chain
	} else if err := f.endChain(); err != nil {
		return err
	}
	if err := next.writeFile(manifestFile, seal(next.manifest)); err != nil {
		return err
	}
	old.close()
	next.close() // Windows cannot rename a directory that has an open file
	path := filepath.Join(f.Dir, fmt.Sprintf(generationName, d.number))
	if err := errors.Join(os.Rename(next.path, path), durable.SyncDir(f.Dir)); err != nil {
		return err
	}
	next.path = path
	f.current = next
	f.refusal = nil
	f.baseFailed = time.Time{}
	f.Tell("Started generation %s at index %d of cluster %s.", path, next.base.Index, next.base.ClusterID)
	f.pruneExpired()
	all, err := listGenerations(f.Dir)
	f.forked = pathsOfChain(all, next.manifest.ForkOf)
	return err
}

// pruneExpired removes the generations that Keep no longer needs. The current generation must have been verified.
func (f *Follower) pruneExpired() {
	now := min(f.current.end.completeUntil, time.Now().UnixMilli()) // one clock that is ahead must not make everything old
	removed, err := prune(f.Dir, time.UnixMilli(now).Add(-f.Keep))
	for _, path := range removed {
		f.Tell("Removed %s, which is not needed to go back %v.", path, f.Keep)
	}
	if err != nil {
		f.Warn("an old generation was not removed: %v", err)
	}
}

// endChain says why the current generation, if there is one, is the last of its chain.
func (f *Follower) endChain() error {
	g := f.current
	if g == nil {
		return nil
	}
	const advice = `It is kept until you remove it. Run "tesd backup --check" to see whether the directory can be restored.`
	if f.refusal.Code == client.CodeRevisionCompacted {
		f.Warn("%s ends at index %d, because no node has the entries after it. %s", g.path, g.end.Index, advice)
		return nil
	}
	f.Warn("%s has ended, because %s. %s", g.path, f.refusal.Message, advice)
	if exists(g.file(endedFile)) {
		return nil
	}
	return g.writeFile(endedFile, []byte(f.refusal.Message+"\n"))
}
