package upload

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/shell"
)

// bun names the registry of the manifest in every call, because older versions of Bun ignore it.
type bun struct{ nodePackage }

func (bun) tool() string { return "bun" }

// index reads the settings, which Bun cannot print.
func (b bun) index(ctx context.Context) (index, error) {
	dir := b.settingsDir()
	bunfig, err := parseSettings(filepath.Join(b.path(dir), "bunfig.toml"), "bunfig.toml")
	if err != nil {
		return index{}, fmt.Errorf("cannot tell to which index %s goes: %w.\nRepair that file in a new commit", b.Name, err)
	}
	scoped := cmp.Or(b.bunfigRegistry("scopes", b.scope()), b.bunfigRegistry("scopes", strings.TrimPrefix(b.scope(), "@")), b.readSetting(dir, b.scopeKey()))
	variable := cmp.Or(b.getenv("BUN_CONFIG_REGISTRY"), b.getenv("NPM_CONFIG_REGISTRY"), b.getenv("npm_config_registry"))
	x, err := b.indexFrom(ctx, scoped, cmp.Or(variable, b.bunfigRegistry("registry"), b.readSetting(dir, "registry")))
	if err != nil {
		return x, err
	}
	x.lacksVariable = b.hasUnknownVariable(x)
	chosen := append(b.registriesIn(bunfig), b.getenv("BUN_CONFIG_REGISTRY"))
	if !x.isAt(chosen...) {
		x.conflict = b.checkLerna(ctx, x, path.Join(dir, ".npmrc"))
	}
	return x, nil
}

// hasUnknownVariable reports whether the line of .npmrc behind x has a variable that is not set.
// Bun also takes variables from files such as .env.
func (b bun) hasUnknownVariable(x index) bool {
	keys := []string{b.scopeKey()}
	if x.isGeneral {
		keys = append(keys, "registry")
	}
	for _, key := range keys {
		text := cmp.Or(npmrcText(b.path(path.Join(b.settingsDir(), ".npmrc")), key), npmrcText(b.userNPMRC(), key))
		if _, isComplete := b.expand(text); !isComplete && !b.isInManifest(x) {
			return true
		}
	}
	return false
}

// bunDotenvFiles returns the files from which Bun's package manager reads variables. A later one
// wins.
func bunDotenvFiles() []string {
	return []string{".env", ".env.production", ".env.local", ".env.production.local"}
}

// registriesIn returns the general registry of a bunfig.toml, and that of the package's scope.
func (b bun) registriesIn(bunfig *manifest.Value) []string {
	return []string{bunAddress(bunfig.Get("install", "registry")), bunAddress(b.scopeEntry(bunfig))}
}

// scopeEntry returns what a bunfig.toml has for the package's scope, or nil. The "@" is optional
// there.
func (b bun) scopeEntry(bunfig *manifest.Value) *manifest.Value {
	scopes := bunfig.Get("install", "scopes")
	return cmp.Or(scopes.Get(b.scope()), scopes.Get(strings.TrimPrefix(b.scope(), "@")))
}

// bunfigRegistry returns the address at a key of the table "install", in the bunfig.toml of the
// project or of the user.
func (b bun) bunfigRegistry(key ...string) string {
	user := readSettings(b.userBunfig(), "bunfig.toml")
	registry := cmp.Or(b.settings(b.settingsDir(), "bunfig.toml").Get("install").Get(key...), user.Get("install").Get(key...))
	return bunAddress(registry)
}

// bunAddress returns URL for both `registry = "URL"` and `registry = {url = "URL"}`.
func bunAddress(registry *manifest.Value) string { return cmp.Or(registry.Str("url"), registry.Str()) }

func (b bun) userBunfig() string {
	return filepath.Join(cmp.Or(b.getenv("XDG_CONFIG_HOME"), b.home()), ".bunfig.toml")
}

func (b bun) check(ctx context.Context, _ *index) error {
	if err := b.refuseOwnDirectory(); err != nil {
		return err
	}
	whoami, err := b.registryCommand(ctx, b.settingsDir(), "pm", "whoami")
	if err != nil || b.scope() != "" {
		return err // the scope may have a registry of its own, which "bun pm whoami" cannot ask
	}
	return b.checkLogin(ctx, whoami)
}

func (b bun) exists(ctx context.Context) (bool, error) {
	info, err := b.registryCommand(ctx, b.settingsDir(), "info", b.spec(), "version", "--json", "--no-cache")
	if err != nil {
		return false, err
	}
	return b.lookUp(ctx, info)
}

func (b bun) hooks() hookRunner {
	return hookRunner{
		nodePackage: b.nodePackage,
		runScript:   []string{"bun", "run", "--if-present"},
		runOnly: func(name string) []string { // Bun has no flag for this, but it can run a shell as it runs a script
			return []string{"bun", "run", shell.Sh(), "-ec", b.Manifest.Str("scripts", name)}
		},
		disabled: func(context.Context) (bool, error) { return b.ignoresScripts(), nil },
	}
}

// ignoresScripts reads the settings, which Bun cannot print.
func (b bun) ignoresScripts() bool {
	inBunfig := b.settings(b.settingsDir(), "bunfig.toml").Str("install", "ignoreScripts")
	return inBunfig == "true" || b.readSetting(b.settingsDir(), "ignore-scripts") == "true"
}

func (b bun) pack(ctx context.Context, dir string, o packing) error {
	if err := b.hooks().beforePacking(ctx, o, "prepublishOnly"); err != nil {
		return err
	}
	return b.run(ctx, o.run, command{name: "bun pm pack", dir: b.Dir, args: []string{"bun", "pm", "pack", "--destination=" + dir}})
}

func (b bun) upload(ctx context.Context, files []string, o Options) error {
	c, err := b.publishCommand(ctx, files[0])
	if err != nil {
		return err
	}
	return b.publishAsking(ctx, o, c)
}

func (b bun) publishCommand(ctx context.Context, file string) (command, error) {
	return b.registryCommand(ctx, b.Dir, "publish", file)
}

func (b bun) finish(ctx context.Context, o Options) error {
	return b.hooks().afterUpload(ctx, o)
}

// registryCommand returns a call of Bun that talks to the registry of the package. It returns an
// error if that call would give a login away.
func (b bun) registryCommand(ctx context.Context, dir string, args ...string) (command, error) {
	c := command{dir: dir, args: slices.Concat([]string{"bun"}, args, flag("registry", b.ownRegistry()))}
	return c, b.checkLoginStays(ctx)
}
