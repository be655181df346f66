package upload

import (
	"context"
	"fmt"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A listViewer is a [nodeManager] that takes several names for a look-up.
type listViewer interface {
	// viewAll is like view for each of the names. It leaves out those for which it has no answer.
	viewAll(ctx context.Context, names []string, selector string, fields ...string) map[string]viewResult
}

// A viewResult is what [nodeManager.view] would return for one package.
type viewResult struct {
	output string
	err    error
}

// viewGroup returns all that chooses the index and the login of a look-up.
func (p nodePackage) viewGroup() string {
	if _, ok := p.client.(listViewer); !ok {
		return ""
	}
	return fmt.Sprintf("%q", []string{p.client.tool(), p.client.settingsDir(), p.scope(), p.ownRegistry(), p.ownScopeRegistry()})
}

func (p nodePackage) offersOf(ctx context.Context, members []*artifact) map[*artifact]workspace.Offer {
	offers := make(map[*artifact]workspace.Offer)
	results := p.client.(listViewer).viewAll(ctx, namesOf(members), LatestTag, offerFields()...)
	for _, a := range members {
		result, isAnswered := results[a.Name]
		found, err := a.manager.(nodeManager).node().readView(result.output, result.err)
		if isAnswered && err == nil {
			offers[a] = found.offer(found.latest())
		}
	}
	return offers
}
