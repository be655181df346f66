package upload

import (
	"cmp"
	"context"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A tagger is a [manager] whose index has dist-tags.
type tagger interface {
	// chosenTag returns the dist-tag that the user has chosen, or "".
	chosenTag(ctx context.Context) string
}

// A Tagging is what a release knows about the dist-tag of a version.
type Tagging struct {
	Snapshot string // the name of a snapshot, which is its dist-tag
	Backport bool   // a higher final version is released

	// BackportByMark is set if only a mark shows the higher version. Marks can be missing, so such
	// projects choose a dist-tag for their hotfixes. That choice stays, unless it is "latest".
	BackportByMark bool
	NPMRCTag       string // that choice in .npmrc, for a command whose package manager is unknown

	// BelowWithdrawn is set if a higher version was withdrawn.
	BelowWithdrawn bool
}

// decide returns the dist-tag of an upload, or "" to leave it to the package manager, which then
// takes "latest". The dist-tag that the user has chosen replaces only "latest", so that no setting
// can make a pre-release or a backport the default version.
//
// It asks the index only if that matters. Without an answer, it never moves "latest" on its own.
func (t Tagging) decide(v, chosen string, ask func() (workspace.Offer, error)) string {
	isAbove := func(others ...string) bool {
		return highestFinal(version.SemVer{}, append([]string{v}, others...)) == version.WithoutBuild(v)
	}
	keepsChoice := t.BackportByMark && chosen != ""
	if keepsChoice && chosen == LatestTag {
		offer, err := ask()
		keepsChoice = err == nil && isAbove(offer.Latest)
	}
	if tag := cmp.Or(t.Snapshot, DistTag(v, t.Backport && !keepsChoice), chosen); tag != "" {
		return tag
	}
	// Below a higher version, npm moves "latest" only if it is told to.
	if t.BelowWithdrawn {
		return LatestTag
	}
	if offer, err := ask(); err == nil && isAbove(offer.Latest) && !isAbove(offer.Versions...) {
		return LatestTag
	}
	return ""
}

// ForCommand returns the dist-tag that an upload command of the user's own gets, or "".
func (t Tagging) ForCommand(version, chosen string) string {
	if t.BackportByMark {
		chosen = cmp.Or(chosen, t.NPMRCTag)
	}
	return t.decide(version, chosen, func() (workspace.Offer, error) { return workspace.Offer{}, ErrNoIndex })
}

// distTag returns the dist-tag that the package manager of an artifact gets, or "".
func (b *Batch) distTag(ctx context.Context, a *artifact, t Tagging) string {
	m, hasTags := a.manager.(tagger)
	if !hasTags {
		return ""
	}
	ask := func() (workspace.Offer, error) { return b.offerOf(ctx, a, t.BackportByMark) } // fresh for a mark
	chosen := m.chosenTag(ctx)
	// A late upload is not refused for an unknown latest version, because its own is fixed.
	if b.Phase == Released && !t.BelowWithdrawn && cmp.Or(chosen, LatestTag) == LatestTag {
		offer, _ := ask() // the index has just said that it lacks the version
		scheme := version.SemVer{}
		t.Backport = t.Backport || offer.Latest != "" && version.Adopt(scheme, a.Version).Compare(version.Adopt(scheme, offer.Latest)) < 0
	}
	return t.decide(a.Version, chosen, ask)
}

// HasOwnTag reports whether the user has chosen another dist-tag than "latest" for an artifact of
// the batch.
func (b *Batch) HasOwnTag(ctx context.Context, wanted workspace.Artifact) bool {
	m, hasTags := withName(b.artifacts(), wanted).manager.(tagger)
	return hasTags && cmp.Or(m.chosenTag(ctx), LatestTag) != LatestTag
}
