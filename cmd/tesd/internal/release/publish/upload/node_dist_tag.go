package upload

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// The dist-tags that keep a version away from "latest".
const (
	BackportTag   = "backport"
	prereleaseTag = "next" // for a pre-release whose identifier cannot be a dist-tag
)

// LatestTag is the dist-tag of the version that npm installs by default.
const LatestTag = "latest"

// DistTagAdvice accompanies the advice to upload by hand, where tesd cannot choose the dist-tag.
const DistTagAdvice = "A pre-release or a hotfix for npm needs its dist-tag, such as rc or backport, or it can become latest. " +
	"Give it to your package manager with --tag"

// DistTag returns the npm dist-tag of a version, or "" if the version may become "latest". For
// example, 1.2.0-rc.1 gets "rc", and 1.2.0-0 gets "next".
func DistTag(version string, backport bool) string {
	version, _, _ = strings.Cut(version, "+")
	_, prerelease, isPrerelease := strings.Cut(version, "-")
	preid, _, _ := strings.Cut(prerelease, ".")
	switch {
	case isPrerelease && ValidDistTag(preid):
		return preid
	case isPrerelease:
		return prereleaseTag
	case backport:
		return BackportTag
	}
	return ""
}

// ValidDistTag reports whether a name can be both a pre-release identifier and a dist-tag other than "latest". npm refuses a
// dist-tag that it can read as a range, such as "v1" or "x".
func ValidDistTag(name string) bool {
	isIdentifier := regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z-]*$`).MatchString(name)
	isRange := regexp.MustCompile(`^v?([0-9]+|[xX])$`).MatchString(name)
	return isIdentifier && !isRange && name != LatestTag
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
	m, hasTags := a.manager.(nodeManager)
	if !hasTags {
		return ""
	}
	ask := func() (workspace.Offer, error) { return b.offerOf(ctx, a, t.BackportByMark) } // fresh for a mark
	chosen := m.node().chosenTag(ctx)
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
	m, hasTags := withName(b.artifacts(), wanted).manager.(nodeManager)
	return hasTags && cmp.Or(m.node().chosenTag(ctx), LatestTag) != LatestTag
}

// chosenTag returns the dist-tag that the user has chosen, or "". The manifest beats the
// environment, as for npm.
func (p nodePackage) chosenTag(ctx context.Context) string {
	if tag := cmp.Or(p.Manifest.Str("publishConfig", "tag"), ChosenDistTag(p.getenv)); tag != "" {
		return tag
	}
	return p.client.settingsTag(ctx)
}

// ChosenDistTag returns the dist-tag that the environment gives to npm, or "".
func ChosenDistTag(getenv func(string) string) string {
	return cmp.Or(getenv("npm_config_tag"), getenv("NPM_CONFIG_TAG"))
}

// NPMRCTag returns the dist-tag of a line such as "tag=legacy" in the .npmrc of a package, of its
// workspace or of the user. It returns "" if there is none.
func (c *Checkout) NPMRCTag(artifacts []workspace.Artifact) string {
	for _, a := range artifacts {
		if a.Ecosystem == workspace.NPM {
			return cmp.Or(c.npmrcValue(c.path(path.Join(a.Dir, ".npmrc")), "tag"), c.readSetting(a.Root, "tag"))
		}
	}
	return ""
}

// distTagEnv returns the variables that give a dist-tag to a script, which may call "npm publish".
func distTagEnv(tag string) []string {
	if tag == "" {
		return nil
	}
	return []string{"npm_config_tag=" + tag, "NPM_CONFIG_TAG=" + tag} // the later one in the environment wins
}
