package upload

import (
	"context"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/sync/errgroup"
)

// Starting a package manager can take longer than a look-up, so one call asks for several packages.
// That may only save time: [Batch.offerOf] asks again for each package that has no clear answer,
// and only that question can fail.

// namesPerCall limits a shared call, because it sends its requests one after the other.
const namesPerCall = 10

// A groupViewer is a [manager] that can also look up other packages.
type groupViewer interface {
	// viewGroup returns a text that is equal for the artifacts of one call, or "" if this one is
	// looked up by itself.
	viewGroup() string

	// offersOf leaves out the members for which it has no answer.
	offersOf(ctx context.Context, members []*artifact) map[*artifact]workspace.Offer
}

// askTogether fills the kept offers of those artifacts that can share a call. A staged one cannot,
// because its stages must be listed first. No other question may run at the same time.
func (b *Batch) askTogether(ctx context.Context, artifacts []*artifact) {
	groups := make(map[string][]*artifact)
	for _, a := range artifacts {
		if v, ok := a.manager.(groupViewer); ok && a.refusal == nil && a.stager == nil && !a.hasOffer() {
			name := v.viewGroup()
			groups[name] = append(groups[name], a)
		}
	}
	delete(groups, "")
	var g errgroup.Group
	g.SetLimit(b.jobs)
	for _, group := range groups {
		for members := range slices.Chunk(group, namesPerCall) {
			if len(members) == 1 {
				continue
			}
			g.Go(func() error {
				for a, offer := range members[0].manager.(groupViewer).offersOf(ctx, members) {
					a.kept = &keptOffer{Offer: offer, from: a.destination}
				}
				return nil
			})
		}
	}
	g.Wait()
}
