package upload

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/text/redact"
)

// Two tools can read the same checkout and arrive at different registries. tesd cannot tell which one
// the user means, because a file may name a mirror that is only for downloads. So it never redirects
// an upload. It reports an [index.conflict] instead, unless somebody has chosen the registry of the
// upload explicitly.

// isSameAs reports whether two npm registries are one, however their addresses are spelled.
func (x index) isSameAs(other index) bool {
	return x.isAt(other.address) || x.seemsPublic() && other.seemsPublic()
}

// isAt reports whether one of some addresses leads to the registry. An empty one leads nowhere.
func (x index) isAt(addresses ...string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		return address != "" && hostAndPath(address) == hostAndPath(x.address)
	})
}

// isNestedWith reports whether one of two addresses continues the other by whole segments. Such
// addresses often lead to one registry, as with GitHub's optional "/OWNER".
func (x index) isNestedWith(other index) bool {
	a, b := hostAndPath(x.address), hostAndPath(other.address)
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// host returns the host and the port of a registry, or "" for the public one, which has several.
func (x index) host() string {
	if x.seemsPublic() {
		return ""
	}
	host, _, _ := strings.Cut(hostAndPath(x.address), "/")
	return host
}

// bunLoginSuffix matches the login that Bun accepts at the end of an address.
var bunLoginSuffix = lazyregexp.New(`[:/](?:username=[^:/]*[:/])?_(?:authToken|auth|password)=(.*)`)

// hostAndPath turns "https://ada:secret@NPM.example:443/./h%6Fuse" into "npm.example/house/".
func hostAndPath(address string) string {
	address = redact.URLs(bunLoginSuffix.ReplaceAllString(address, ""))
	parsed, err := url.Parse(address)
	if err != nil { // it may have a variable
		return strings.ToLower(strings.TrimRight(address, "/")) + "/"
	}
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[parsed.Scheme]
	place := strings.TrimSuffix(parsed.Host, defaultPort) + path.Clean("/"+parsed.Path)
	return strings.ToLower(strings.TrimSuffix(place, "/")) + "/"
}

// npmsHost matches the result of [hostAndPath] for npm's own address of the public registry.
var npmsHost = lazyregexp.New(`^registry\.npmjs\.\w+/$`)

// seemsPublic is like [index.isPublicNPM], but also works if npm has not told its default. Many
// machines with Bun have no npm.
func (x index) seemsPublic() bool {
	return x.isPublicNPM() || npmsHost.MatchString(hostAndPath(x.address))
}

// isPublicNPM reports whether x is the public npm registry, at npm's address or at Yarn's.
func (x index) isPublicNPM() bool {
	return x.public || regexp.MustCompile(`^\w+\.yarnpkg\.\w+/$`).MatchString(hostAndPath(x.address))
}

// isInManifest reports whether the package's publishConfig names the registry x.
func (p nodePackage) isInManifest(x index) bool {
	return x.isAt(p.ownScopeRegistry(), p.ownRegistry())
}

// isInNPMRC reports whether the .npmrc of a folder names the registry x for the package.
func (p nodePackage) isInNPMRC(dir string, x index) bool {
	file := p.path(path.Join(dir, ".npmrc"))
	return x.isAt(p.npmrcValue(file, p.scopeKey()), p.npmrcValue(file, "registry"))
}

// isInVariable reports whether the user has named the registry x in one of npm's variables. A tool
// that runs a script exports npm_config_registry by itself, which is nobody's choice.
func (p nodePackage) isInVariable(ctx context.Context, x index) bool {
	switch {
	case x.isAt(p.npmVariable(p.scopeKey()), p.getenv("NPM_CONFIG_REGISTRY")):
		return true
	case !x.isAt(p.getenv("npm_config_registry")):
		return false
	case !p.isInScript():
		return true
	case p.runnerExportsNothing():
		return !x.isPublicNPM() // an outer script may have exported the default
	}
	return !p.mayComeFromScript(x) && !x.isAt(p.registryOfRunner(ctx))
}

// runnerExportsNothing reports whether Bun, a modern Yarn or pnpm 12 runs the script. Those tools do
// not export their registry.
func (c *Checkout) runnerExportsNothing() bool {
	return regexp.MustCompile(`^(bun/|yarn/[2-9]|pnpm/1[2-9])`).MatchString(c.getenv("npm_config_user_agent"))
}

// registryOfRunner returns the registry that "npm run" or "pnpm run" finds in its files, or "" if
// that is unknown. They read more files than [nodePackage.mayComeFromScript] does.
func (p nodePackage) registryOfRunner(ctx context.Context) string {
	runner, _, _ := strings.Cut(p.getenv("npm_config_user_agent"), "/")
	if runner != "npm" && runner != "pnpm" {
		return ""
	}
	address, _ := p.sharedQuery(ctx, command{
		dir:  p.Root,
		args: []string{runner, "config", "get", "registry", "--location=project"},
		env:  []string{"npm_config_registry="},
	})
	return address
}

// adviseChoice says how to choose the registry of a package that would go to x. The upload reads
// its login from the file loginFile of the checkout, or from the user's file of the same kind.
func (p nodePackage) adviseChoice(x index, loginFile string) string {
	tool := p.Tool(p.Artifact)
	setting := "publishConfig.registry in " + p.Manifest.File.Path
	switch {
	case x.isOfScope && tool == "bun": // Bun's look-up ignores a scope in publishConfig
		setting = fmt.Sprintf("%q under [install.scopes] in %s", p.scope(), path.Join(p.settingsDir(), "bunfig.toml"))
	case x.isOfScope:
		setting = fmt.Sprintf("%q in the publishConfig of %s", p.scopeKey(), p.Manifest.File.Path)
	}
	usersFile := "~/" + path.Base(loginFile)
	if tool != "yarn" { // a job often has another file than ~/.npmrc
		usersFile = cmp.Or(p.npmVariable("userconfig"), usersFile)
	}
	return fmt.Sprintf("Set %s to the registry that you mean. Put its login into %s or %s", setting, usersFile, loginFile)
}
