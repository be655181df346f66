package upload

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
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

// chosenTag prefers the manifest to the environment, as npm does.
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
