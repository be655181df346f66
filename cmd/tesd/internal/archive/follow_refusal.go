package archive

import (
	"context"
	"errors"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
)

// showEarlierChains shows the end of each earlier chain to a cluster that has refused the current one.
// That cluster may have started from a snapshot of one that the backup has followed before, and then
// freezes itself. It also says which chains it does not descend from.
func (f *Follower) showEarlierChains(ctx context.Context) error {
	all, err := listGenerations(f.Dir)
	if err != nil {
		return err
	}
	forkOf := ""
	for i, g := range all {
		isLastOfChain := i+1 < len(all) && !g.sharesChain(all[i+1])
		if !isLastOfChain || g.headErr != nil {
			continue
		}
		_ = g.scan(g.base.Index, skipLine) // after an error, g ends where it can no longer be read
		isLacking, err := f.show(ctx, g.end.LogPosition, "")
		if err == nil && g.base.ClusterID != f.current.base.ClusterID {
			_, err = f.show(ctx, f.current.end.LogPosition, g.base.ClusterID)
		}
		if err != nil {
			return err
		}
		if isLacking {
			forkOf = g.manifest.Chain
		}
	}
	f.forkOf = forkOf
	return nil
}

// show sends a position to the cluster, and reports whether that lacks writes from before it.
func (f *Follower) show(ctx context.Context, p client.LogPosition, followed string) (isLacking bool, err error) {
	reader := f.Client.LogReader()
	reader.Followed = followed
	_, err = reader.Next(ctx, p, 0)
	// Each of these is an answer. A node of 0.14.0 finds followed invalid.
	if errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrNotAllowed) || errors.Is(err, client.ErrInvalid) {
		return showsFork(err), nil
	}
	return false, err
}

// showsFork reports whether a refusal says that the cluster does not descend from a position.
func showsFork(refusal error) bool { return strings.Contains(refusal.Error(), cluster.ForkedNote) }
