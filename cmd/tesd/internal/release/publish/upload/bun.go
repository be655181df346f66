package upload

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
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
	chosen := []string{b.getenv("BUN_CONFIG_REGISTRY"), bunAddress(bunfig.Get("install", "registry"))}
	for _, registry := range bunfig.All("install", "scopes") {
		if strings.TrimPrefix(registry.Key.Text, "@") == strings.TrimPrefix(b.scope(), "@") {
			chosen = append(chosen, bunAddress(registry))
		}
	}
	if !x.isAt(chosen...) {
		x.conflict = b.checkLerna(ctx, x, path.Join(dir, ".npmrc"))
	}
	return x, nil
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
	if b.scope() != "" {
		return nil // the scope may have a registry of its own, which "bun pm whoami" cannot ask
	}
	return b.checkLogin(ctx, command{dir: b.settingsDir(), args: b.args("pm", "whoami")})
}

func (b bun) exists(ctx context.Context) (bool, error) {
	return b.lookUp(ctx, command{dir: b.settingsDir(), args: b.args("info", b.spec(), "version", "--json", "--no-cache")})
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
	return b.publishAsking(ctx, o, command{dir: b.Dir, args: b.args("publish", files[0])})
}

func (b bun) finish(ctx context.Context, o Options) error {
	return b.hooks().afterUpload(ctx, o)
}

func (b bun) args(args ...string) []string {
	return append(append([]string{"bun"}, args...), flag("registry", b.ownRegistry())...)
}
