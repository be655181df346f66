package upload

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
)

// What Cargo and its registries say.
const (
	cargoAbsent    = "could not find `[^`]+` in registry"
	cargoDuplicate = `crate .* already (exists|uploaded)`
	cargoLoggedOut = `no token found`
)

// cargoDefaultRegistry is Cargo's name for the registry that it uses without any setting.
const cargoDefaultRegistry = "crates-io"

type cargo struct{ target }

func (cargo) Tool() string { return "cargo" }

// Check lists the owners of the crate, because Cargo has no other harmless command that needs the token.
func (c cargo) Check(ctx context.Context) error {
	_, err := c.query(ctx, command{dir: c.Dir, args: []string{"cargo", "owner", "--list", "--registry=" + c.registry(), c.Name}})
	if failedWith(err, cargoLoggedOut) {
		return fmt.Errorf("cargo has no token for the registry of %s: %w", c.Name, err)
	}
	return ctx.Err()
}

// Exists always names the registry. Otherwise Cargo would describe the crate in the checkout.
func (c cargo) Exists(ctx context.Context) (bool, error) {
	_, err := c.query(ctx, command{dir: c.Dir, args: []string{"cargo", "info", "--color=never", "--registry=" + c.registry(), c.Name + "@" + c.Version}})
	if failedWith(err, cargoAbsent) {
		return false, nil
	}
	return err == nil, err
}

func (c cargo) Upload(ctx context.Context, o Options) error {
	args := []string{"cargo", "publish", "--package=" + c.Name, "--registry=" + c.registry()}
	if o.Uncommitted {
		args = append(args, "--allow-dirty")
	}
	err := c.run(ctx, o, command{dir: c.Dir, args: args})
	if failedWith(err, cargoDuplicate) {
		return fmt.Errorf("%w: %w", ErrExists, err)
	}
	return err
}

// registry returns the name of the registry that "cargo publish" chooses.
func (c cargo) registry() string {
	allowed := c.Manifest.Get("package", "publish")
	if allowed.Str("workspace") == "true" {
		allowed = c.settings(c.Root, "Cargo.toml").Get("workspace", "package", "publish")
	}
	if names := allowed.All(); len(names) == 1 {
		return names[0].Text
	}
	return cmp.Or(c.getenv("CARGO_REGISTRY_DEFAULT"), c.configuredRegistry(), cargoDefaultRegistry)
}

func (c cargo) tokenVariable() string {
	if registry := c.registry(); registry != cargoDefaultRegistry {
		return "CARGO_REGISTRIES_" + inVariable(registry) + "_TOKEN"
	}
	return "CARGO_REGISTRY_TOKEN"
}

// configuredRegistry returns the setting registry.default, which stable versions of Cargo cannot print.
func (c cargo) configuredRegistry() string {
	var folders []string
	for dir := c.path(c.Dir); ; dir = filepath.Dir(dir) {
		if folders = append(folders, filepath.Join(dir, ".cargo")); dir == filepath.Dir(dir) {
			break
		}
	}
	for _, folder := range append(folders, cmp.Or(c.getenv("CARGO_HOME"), filepath.Join(c.home(), ".cargo"))) {
		for _, base := range []string{"config", "config.toml"} {
			if name := readSettings(filepath.Join(folder, base), "config.toml").Str("registry", "default"); name != "" {
				return name
			}
		}
	}
	return ""
}
