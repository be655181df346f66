package upload

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// Observe returns a batch that only asks about packages which somebody else uploads, such as a
// command of the user's own. It removes the artifacts whose index is not stated, because no other
// index may learn their names. The questions about the rest can return [ErrNoIndex].
func (c *Checkout) Observe(ctx context.Context, packages []*Package, logf func(format string, args ...any)) (*Batch, error) {
	b := &Batch{Packages: packages, checkout: c, jobs: DefaultJobs, logf: logf, warnf: logf}
	if !slices.ContainsFunc(packages, func(p *Package) bool { return p.Artifacts != nil }) {
		return b, nil
	}
	tree := c.newWorkTree()
	if err := tree.add(ctx, "."); err != nil {
		return nil, err
	}
	for _, p := range packages {
		var stated []workspace.Artifact
		for _, own := range p.Artifacts {
			m, err := c.manager(own)
			if err != nil {
				return nil, err
			}
			a := &artifact{Artifact: own, manager: m, pkg: p}
			a.statements = c.statementsOf(a, func(file string) bool { return tree.tracked[file] })
			if b.locateToAsk(ctx, a) {
				stated = append(stated, own)
				p.artifacts = append(p.artifacts, a)
			}
		}
		p.Artifacts = stated
	}
	if sharedTokens(ctx, b.artifacts()) != nil {
		for _, a := range b.artifacts() {
			a.refusal = fmt.Errorf("%w; two hosts would get the same token", ErrNoIndex)
		}
	}
	return b, context.Cause(ctx)
}

// KeptOffers returns the answers that the indexes have given about the batch, by the keys of its
// artifacts, and with [workspace.Offer.Index]. It asks nothing.
func (b *Batch) KeptOffers() map[string]workspace.Offer {
	offers := make(map[string]workspace.Offer)
	for _, a := range b.artifacts() {
		if a.hasOffer() && a.kept.err == nil {
			offer, address := a.kept.Offer, parseAddress(a.destination.address)
			offer.Index = address.String()
			offers[a.Key()] = offer
		}
	}
	return offers
}

// locateToAsk locates an artifact that tesd does not upload, and reports whether its index is
// stated.
func (b *Batch) locateToAsk(ctx context.Context, a *artifact) (isStated bool) {
	if len(a.statements) == 0 && len(b.checkout.OtherIndexes) == 0 {
		return false
	}
	if _, a.refusal = exec.LookPath(a.tool()); a.refusal == nil {
		b.locate(ctx, a)
	}
	if errors.Is(a.refusal, errOtherIndex) {
		a.refusal = fmt.Errorf("%s would ask another index than %s names", a.tool(), a.statements[0].file)
	}
	if a.refusal != nil {
		a.refusal = fmt.Errorf("%w; %v", ErrNoIndex, a.refusal)
	}
	return a.refusal == nil || len(a.statements) > 0
}
