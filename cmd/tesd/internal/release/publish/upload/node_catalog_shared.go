package upload

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
)

// Starting npm or Yarn takes longer than a look-up, so one call asks for several packages. That may
// only save time: [Batch.offerOf] asks again for each package that has no clear answer, and only
// that question can fail.

// namesPerCall limits a shared call, because it sends its requests one after the other.
const namesPerCall = 10

// A groupViewer is a [nodeManager] that can also look up other packages, if they have the same
// [viewSettings].
type groupViewer interface {
	nodeManager

	// viewAll is like view for each of the names. It leaves out those for which it has no answer.
	viewAll(ctx context.Context, names []string, selector string, fields ...string) map[string]viewResult
}

// A viewResult is what [nodeManager.view] would return for one package.
type viewResult struct {
	output string
	err    error
}

// viewSettings is all that chooses the index and the login of a look-up.
type viewSettings struct{ tool, dir, scope, registry, scopeRegistry string }

// askTogether fills the kept offers of those artifacts that can share a call. A staged one cannot,
// because its stages must be listed first. No other question may run at the same time.
func (b *Batch) askTogether(ctx context.Context, artifacts []*artifact) {
	groups := make(map[viewSettings][]*artifact)
	for _, a := range artifacts {
		if v, ok := a.manager.(groupViewer); ok && a.refusal == nil && a.stager == nil && !a.hasOffer() {
			p := v.node()
			settings := viewSettings{a.tool(), v.settingsDir(), p.scope(), p.ownRegistry(), p.ownScopeRegistry()}
			groups[settings] = append(groups[settings], a)
		}
	}
	var g errgroup.Group
	g.SetLimit(b.jobs)
	for _, group := range groups {
		for members := range slices.Chunk(group, namesPerCall) {
			if len(members) > 1 {
				g.Go(func() error {
					keepOffers(ctx, members)
					return nil
				})
			}
		}
	}
	g.Wait()
}

func keepOffers(ctx context.Context, members []*artifact) {
	results := members[0].manager.(groupViewer).viewAll(ctx, namesOf(members), LatestTag, offerFields()...)
	for _, a := range members {
		result, isAnswered := results[a.Name]
		found, err := a.manager.(groupViewer).node().readView(result.output, result.err)
		if isAnswered && err == nil {
			a.kept = &keptOffer{Offer: found.offer(found.latest()), from: a.destination}
		}
	}
}
