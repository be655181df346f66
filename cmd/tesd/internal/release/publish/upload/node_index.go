package upload

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/tesd/tesd/internal/text/textfile"
)

// indexAt returns the registry at an address, or the default one if the address is empty. Settings
// often spell the default out. Without npm, such a registry counts as a private one.
func (p nodePackage) indexAt(ctx context.Context, address string) index {
	if address == "" {
		return index{description: "the default registry", public: true}
	}
	x := index{address: address}
	public := p.publicRegistry(ctx)
	x.public = x.isAt(public, strings.Replace(public, ".org/", ".com/", 1)) // it has both domains
	return x
}

// publicRegistry returns the registry that npm would use without any settings, or "" if npm does not
// answer. For that, npm gets the names of files that do not exist.
func (c *Checkout) publicRegistry(ctx context.Context) string {
	address, err := c.sharedQuery(ctx, command{
		args: []string{"npm", "config", "get", "registry", "--global", "--userconfig=no-user-settings", "--globalconfig=no-global-settings"},
		env:  []string{"npm_config_registry=", "NPM_CONFIG_REGISTRY="},
	})
	if err != nil {
		return ""
	}
	return address
}

func sameRegistry(a, b string) bool { return strings.TrimRight(a, "/") == strings.TrimRight(b, "/") }

// indexFrom chooses the registry as npm, pnpm and Bun do: that of the scope, that of the manifest, or else the general one.
//
// A script of "npm run" gets the general registry of its own folder as a variable, which beats every .npmrc. If the package
// has another one in its .npmrc, the upload would go to the wrong registry, so indexFrom returns an error.
// It only warns if the variable comes from the user.
func (p nodePackage) indexFrom(ctx context.Context, scoped, general string) (index, error) {
	if specific := cmp.Or(p.ownScopeRegistry(), scoped, p.ownRegistry()); specific != "" {
		x := p.indexAt(ctx, specific)
		x.isOfScope = p.ownScopeRegistry() != "" || scoped != ""
		return x, nil
	}
	x := p.indexAt(ctx, general)
	x.isGeneral = true
	file := path.Join(p.Dir, ".npmrc")
	if !p.has(p.Dir, ".npmrc") {
		file = path.Join(p.Root, ".npmrc")
	}
	own := p.npmrcValue(p.path(file), "registry")
	if !p.isInScript() || own == "" || sameRegistry(own, general) {
		return x, nil
	}
	problem := fmt.Errorf("%s names the registry %s, but under this script of package.json, %s would go to %s. "+
		"Set publishConfig.registry in %s to the registry that you mean", file, index{address: own}, p.Name, x, p.Manifest.File.Path)
	if p.mayComeFromScript(x) {
		return x, problem
	}
	x.doubt = problem.Error()
	return x, nil
}

// isInScript reports whether tesd runs under a script of package.json.
func (c *Checkout) isInScript() bool { return c.getenv("npm_lifecycle_event") != "" }

// mayComeFromScript reports whether the tool that runs the script may have exported a registry by itself. npm and pnpm
// export what the files say for the folder of the script, whereas Yarn exports a default of its own.
func (p nodePackage) mayComeFromScript(x index) bool {
	script := p.getenv("npm_package_json")
	if script == "" || strings.HasPrefix(p.getenv("npm_config_user_agent"), "yarn/") {
		return true
	}
	inFiles := p.npmrcValue(filepath.Join(filepath.Dir(script), ".npmrc"), "registry")
	if inFiles != "" {
		return sameRegistry(inFiles, x.address)
	}
	if rel, _ := filepath.Rel(p.path(p.Root), script); !filepath.IsLocal(rel) {
		return true // the script does not read the .npmrc of this workspace, and may have another one
	}
	inFiles = cmp.Or(p.npmrcValue(p.path(path.Join(p.Root, ".npmrc")), "registry"), p.npmrcValue(p.userNPMRC(), "registry"))
	if inFiles == "" {
		return x.public
	}
	return sameRegistry(inFiles, x.address)
}

// askIndex returns the registry to which npm or pnpm uploads from a folder.
func (p nodePackage) askIndex(ctx context.Context, tool, dir string) (index, error) {
	scoped := ""
	if p.scope() != "" {
		scoped = p.askSetting(ctx, tool, dir, p.scopeKey())
	}
	// Without a location, pnpm 10 leaves this question to npm, which refuses it in the folder of a member.
	return p.indexFrom(ctx, scoped, p.askSetting(ctx, tool, dir, "registry", "--location=project"))
}

// askSetting returns a setting of npm or pnpm in a folder. It reads the files if the tool gives no answer. For example, npm
// refuses to print an address that has a password.
//
// That cannot send a package elsewhere, because the look-up and the upload are never told this answer,
// and read the settings themselves. A wrong answer only misleads tesd's checks and messages.
func (p nodePackage) askSetting(ctx context.Context, tool, dir, key string, flags ...string) string {
	answer, err := p.sharedQuery(ctx, command{dir: dir, args: append([]string{tool, "config", "get", key}, flags...)})
	if err == nil && answer != "" {
		return strings.TrimPrefix(answer, "undefined")
	}
	if tool == "pnpm" {
		if value := (pnpm{p}).workspaceSetting(ctx, key); value != "" {
			return value
		}
	}
	if tool == "pnpm" && p.npmrcValue(p.path(path.Join(dir, ".npmrc")), key) == "" {
		dir = p.Root // a member inherits the settings that it lacks
	}
	return p.readSetting(dir, key)
}

// readSetting returns a setting of npm from the variables, the .npmrc of a folder, or that of the user.
func (c *Checkout) readSetting(dir, key string) string {
	return cmp.Or(c.npmVariable(key), c.npmrcValue(c.path(path.Join(dir, ".npmrc")), key), c.npmrcValue(c.userNPMRC(), key))
}

func (c *Checkout) npmVariable(key string) string {
	return cmp.Or(c.getenv("npm_config_"+key), c.getenv("NPM_CONFIG_"+strings.ToUpper(key)))
}

func (c *Checkout) userNPMRC() string {
	return cmp.Or(c.npmVariable("userconfig"), filepath.Join(c.home(), ".npmrc"))
}

// npmrcValue returns the last value of a key in a file such as .npmrc, with its variables replaced.
// It returns "" if there is none. This line has the key "@acme:registry":
//
//	@acme:registry = "https://${HOST}/npm" ; the quotes are optional
func (c *Checkout) npmrcValue(file, key string) string {
	value, _ := c.expand(npmrcText(file, key))
	return value
}

// expand replaces the variables in a setting of npm, and reports whether all of them have a value.
func (c *Checkout) expand(text string) (value string, isComplete bool) {
	if c.keepsVariables {
		return text, !strings.Contains(text, "$")
	}
	isComplete = true
	value = os.Expand(text, func(name string) string {
		variable := c.getenv(strings.TrimSuffix(name, "?")) // ${HOST?} is an optional variable
		isComplete = isComplete && variable != ""
		return variable
	})
	return value, isComplete
}

// npmrcText is like [Checkout.npmrcValue], but never replaces variables.
func npmrcText(file, key string) (value string) {
	text, _ := textfile.Read(file) // it may be missing
	line := regexp.MustCompile(`(?m)^[ \t]*["']?` + regexp.QuoteMeta(key) + `["']?[ \t]*=[ \t]*["']?([^\s"';#]*)`)
	for _, match := range line.FindAllStringSubmatch(string(text), -1) {
		value = match[1]
	}
	return value
}
