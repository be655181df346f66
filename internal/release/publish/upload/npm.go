package upload

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout/workspace"
)

type npm struct{ nodePackage }

func (npm) Tool() string { return "npm" }

func (n npm) Check(ctx context.Context) error {
	if err := cmp.Or(CheckForNPM(n.Artifact), n.refuseOwnDirectory()); err != nil {
		return err
	}
	registry, err := n.registry(ctx, "npm")
	if err != nil {
		return err
	}
	return n.checkLogin(ctx, command{dir: n.Root, args: append([]string{"npm", "whoami"}, flag("registry", registry)...)})
}

func (n npm) Exists(ctx context.Context) (bool, error) {
	args := slices.Concat([]string{"npm", "view", "--json"}, flag("registry", n.ownRegistry()), flag(n.scope()+":registry", n.ownScopeRegistry()))
	return n.lookUp(ctx, command{dir: n.Root, args: append(args, "--", n.spec(), "version")})
}

func (n npm) Upload(ctx context.Context, o Options) error { return n.publish(ctx, o, "npm", "publish") }

// ownScopeRegistry returns the registry that the manifest names for its scope, or "".
func (p nodePackage) ownScopeRegistry() string {
	return p.Manifest.Str("publishConfig", p.scope()+":registry")
}

// registry returns the registry to which npm or pnpm uploads the package, or "" for the tool's default. A setting for the
// scope beats every other.
func (p nodePackage) registry(ctx context.Context, tool string) (string, error) {
	if p.scope() == "" || p.ownScopeRegistry() != "" {
		return cmp.Or(p.ownScopeRegistry(), p.ownRegistry()), nil
	}
	scoped, err := p.sharedQuery(ctx, command{dir: p.Root, args: []string{tool, "config", "get", p.scope() + ":registry"}})
	if scoped == "undefined" {
		scoped = ""
	}
	return cmp.Or(scoped, p.ownRegistry()), err
}

// CheckForNPM returns an error if "npm publish" would upload a package that nobody can install. Unlike pnpm, Yarn and
// Bun, npm does not replace the ranges that only have a meaning inside a workspace.
func CheckForNPM(a workspace.Artifact) error {
	for _, field := range []string{"dependencies", "peerDependencies", "optionalDependencies"} {
		for _, v := range a.Manifest.All(field) {
			if strings.HasPrefix(v.Text, "workspace:") || strings.HasPrefix(v.Text, "catalog:") {
				return v.Errorf("npm would upload %s with the range %q, which nobody can install; only pnpm, Yarn and Bun replace it", a.Name, v.Text)
			}
		}
	}
	return nil
}
