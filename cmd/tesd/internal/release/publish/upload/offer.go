package upload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// An Offer is what an index has of a package.
type Offer struct {
	// Versions are spelled as in the index, and lack those that are yanked or await approval. They
	// are nil if the index has no such package.
	Versions []string

	// Latest is what a plain install gets: npm's dist-tag "latest", or else the highest final
	// version. It can be empty.
	Latest string

	// IsPartial is set if Versions may lack some. For example, uv and Cargo only name the latest.
	IsPartial bool
}

// A catalog is the index of one artifact, as its package manager sees it. Each error can be
// [ErrNoIndex].
type catalog interface {
	// offer returns what the index has of the package.
	offer(ctx context.Context) (Offer, error)

	// exists reports whether the index has the version, even if that is yanked.
	exists(ctx context.Context) (bool, error)

	// stored returns at least the archives of the version, which the index is known to have.
	stored(ctx context.Context) ([]storedArchive, error)
}

func (a *artifact) catalog() catalog {
	if v, isNode := a.manager.(viewer); isNode {
		return nodeCatalog{v.node(), v}
	}
	return a.manager.(catalog)
}

// A keptOffer is an answer that the checks before the upload share.
type keptOffer struct {
	Offer
	err  error
	from index
}

// Offer asks the index of an artifact, which need not be part of the batch. It returns an error if
// that index is not stated or cannot list versions, and for an artifact that no package manager
// uploads. Each index is asked once for each name. Offer is safe for concurrent use with itself.
func (b *Batch) Offer(ctx context.Context, wanted workspace.Artifact) (Offer, error) {
	a := withName(slices.Concat(b.artifacts(), b.others), wanted)
	if a == nil {
		return Offer{}, fmt.Errorf("%w; no package manager uploads %s", ErrNoIndex, wanted.Name)
	}
	offer, err := b.offerOf(ctx, a)
	if err == nil && offer.Versions == nil && !offer.IsPartial && a.mayBeHidden(b.checkout) {
		return Offer{}, fmt.Errorf("%w; without a login, the index may hide %s", ErrNoIndex, a.Name)
	}
	return offer, err
}

// mayBeHidden reports whether an index may deny a package only because the job has no login for
// reading. With trusted publishing, only an npm package with a scope can be restricted.
func (a *artifact) mayBeHidden(c *Checkout) bool {
	mayBeRestricted := strings.HasPrefix(a.Name, "@") && a.Manifest.Str("publishConfig", "access") != "public"
	return c.isLoggedOut.Load() || c.reliesOnTrust.Load() && mayBeRestricted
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

func (b *Batch) offerOf(ctx context.Context, a *artifact) (Offer, error) {
	a.asking.Lock()
	defer a.asking.Unlock()
	if errors.Is(a.refusal, errNotLocated) && slices.Contains(b.others, a) {
		b.locateOther(ctx, a)
	}
	if a.refusal != nil {
		return Offer{}, a.refusal
	}
	if a.kept == nil || !a.kept.from.isSameAs(a.destination) { // the build can choose another index
		a.kept = &keptOffer{from: a.destination}
		a.kept.err = b.patiently(ctx, a.pkg, func() (err error) {
			a.kept.Offer, err = a.catalog().offer(ctx)
			return err
		})
	}
	return Offer{Versions: slices.Clone(a.kept.Versions), Latest: a.kept.Latest, IsPartial: a.kept.IsPartial}, a.kept.err
}

// locateOther is like [Batch.locate] for an artifact outside the batch. Its index must not get a
// token that the batch sends to another host.
func (b *Batch) locateOther(ctx context.Context, a *artifact) {
	b.locate(ctx, a)
	if a.refusal == nil && sharedTokens(ctx, append(b.artifacts(), a)) != nil {
		a.refusal = fmt.Errorf("%w; the index of %s would get the token of another host", ErrNoIndex, a.Name)
	}
}

// The ages that the answer of [Batch.exists] may have.
const (
	fresh = true
	kept  = false
)

// exists reports whether the index has the version. If the upload is staged, a version that awaits
// approval counts too. Unless isFresh is set, an npm index is asked through [Batch.Offer].
func (b *Batch) exists(ctx context.Context, a *artifact, isFresh bool) (bool, error) {
	if a.refusal != nil {
		return false, a.refusal
	}
	// The stages come first, so that an approval between the two questions hides nothing.
	if s, err := a.findStage(ctx); s != nil || err != nil {
		return s != nil, err
	}
	if c, isNode := a.catalog().(nodeCatalog); isNode && !isFresh {
		return c.isIn(b.offerOf(ctx, a))
	}
	return a.catalog().exists(ctx)
}

// highestFinal returns the highest of some versions that is no pre-release, or "".
func highestFinal(scheme version.Scheme, versions []string) (highest string) {
	for _, text := range versions {
		v := version.Adopt(scheme, text)
		if !v.IsPrerelease() && (highest == "" || v.Compare(version.Adopt(scheme, highest)) > 0) {
			highest = text
		}
	}
	return highest
}
