package upload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
	"golang.org/x/sync/errgroup"
)

// A keptOffer is an answer that the checks before the upload share.
type keptOffer struct {
	workspace.Offer
	err  error
	from index
}

// Offers returns what the indexes offer of some artifacts, by their keys, and leaves out those
// without an answer. They need not be part of the batch, but their indexes must be stated. Each index
// is asked once for each name.
func (b *Batch) Offers(ctx context.Context, wanted []workspace.Artifact, noAnswer NoAnswer) (map[string]workspace.Offer, error) {
	// Once a release may have begun, no commit can state an index, so that only leaves no answer.
	if err := b.locateOthers(ctx, wanted); err != nil && b.Phase != Built {
		return nil, err
	}
	all := slices.Concat(b.artifacts(), b.others)
	var known []*artifact
	for _, w := range wanted {
		if a := withName(all, w); a != nil {
			known = append(known, a)
		}
	}
	end := b.Progress.Step("looking up", 0).Start(listPackages(known))
	b.askTogether(ctx, known)
	end()
	var mu sync.Mutex
	offers := make(map[string]workspace.Offer)
	failures := make([]error, len(wanted))
	var g errgroup.Group
	g.SetLimit(b.jobs)
	step := b.Progress.Step("looking up", len(wanted))
	for i, a := range wanted {
		g.Go(func() error {
			defer step.Start(a.Name)()
			offer, err := b.offer(ctx, a)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				offers[a.Key()] = offer
			} else if err := noAnswer(a.Name, err); err != nil {
				failures[i] = fmt.Errorf("asking the index for the latest version of %s: %w", a.Name, err)
			}
			return nil
		})
	}
	g.Wait()
	return offers, errors.Join(failures...)
}

// offer returns [ErrNoIndex] in place of an answer that a login could change.
func (b *Batch) offer(ctx context.Context, wanted workspace.Artifact) (workspace.Offer, error) {
	a := withName(slices.Concat(b.artifacts(), b.others), wanted)
	if a == nil {
		return workspace.Offer{}, fmt.Errorf("%w; no package manager uploads %s", ErrNoIndex, wanted.Name)
	}
	offer, err := b.offerOf(ctx, a, kept)
	switch {
	case slices.Contains(b.others, a) && a.needsLogin(err):
		err = fmt.Errorf("%w; this job may not read the index of %s", ErrNoIndex, a.Name)
	case err == nil && offer.IsAbsent() && a.mayBeHidden(b.checkout):
		err = fmt.Errorf("%w; without a login, the index may hide %s", ErrNoIndex, a.Name)
	}
	return offer, err
}

// mayBeHidden reports whether an index may deny a package only because the job has no login for
// reading, as with trusted publishing.
func (a *artifact) mayBeHidden(c *Checkout) bool {
	return c.isLoggedOut.Load() || c.reliesOnTrust.Load() && a.traits().mayBeRestricted
}

// withName returns the artifact that has the name and the ecosystem of another one, or nil.
func withName(artifacts []*artifact, wanted workspace.Artifact) *artifact {
	for _, a := range artifacts {
		if a.Name == wanted.Name && a.Ecosystem == wanted.Ecosystem {
			return a
		}
	}
	return nil
}

func (b *Batch) offerOf(ctx context.Context, a *artifact, isFresh bool) (workspace.Offer, error) {
	a.asking.Lock()
	defer a.asking.Unlock()
	if a.refusal != nil {
		return workspace.Offer{}, a.refusal
	}
	if isFresh || !a.hasOffer() {
		a.kept = &keptOffer{from: a.destination}
		a.kept.err = b.patiently(ctx, a, func() (err error) {
			a.kept.Offer, err = a.offer(ctx)
			return err
		})
	}
	return a.kept.Offer, a.kept.err
}

// hasOffer reports whether an answer is kept. It lapses if the build chooses another index.
func (a *artifact) hasOffer() bool { return a.kept != nil && a.kept.from.isSameAs(a.destination) }

// The ages that an answer may have.
const (
	fresh = true
	kept  = false
)

// exists reports whether the index has the version. If the upload is staged, a version that awaits
// approval counts too.
func (b *Batch) exists(ctx context.Context, a *artifact, isFresh bool) (bool, error) {
	if a.refusal != nil {
		return false, a.refusal
	}
	// The stages come first, so that an approval between the two questions hides nothing.
	if s, err := a.findStage(ctx); s != nil || err != nil {
		return s != nil, err
	}
	return a.exists(ctx, func() (workspace.Offer, error) { return b.offerOf(ctx, a, isFresh) })
}

// highestFinal returns the highest of some versions that is no pre-release, or "".
func highestFinal(scheme version.Scheme, versions []string) (highest string) {
	for _, text := range versions {
		text = version.WithoutBuild(text) // a local version such as 1.0.0+ci.7 is no release of its own
		v := version.Adopt(scheme, text)
		if !v.IsPrerelease() && (highest == "" || v.Compare(version.Adopt(scheme, highest)) > 0) {
			highest = text
		}
	}
	return highest
}
