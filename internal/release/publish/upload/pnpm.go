package upload

import (
	"cmp"
	"context"
	"errors"
)

type pnpm struct{ nodePackage }

func (pnpm) tool() string { return "pnpm" }

func (p pnpm) check(ctx context.Context) error {
	registry, err := p.registry(ctx, "pnpm")
	if err != nil {
		return err
	}
	err = p.checkLogin(ctx, append([]string{"pnpm", "whoami"}, flag("registry", registry)...)...)
	if !errors.Is(err, ErrCredentials) || !p.hasIDToken() {
		return err
	}
	// A dry run of pnpm does not try trusted publishing, so npm asks the same registry.
	if registry == "" {
		if registry, err = p.sharedQuery(ctx, command{dir: p.Root, args: []string{"pnpm", "config", "get", "registry"}}); err != nil {
			return err
		}
	}
	return p.checkTrustedPublisher(ctx, "pnpm", registry)
}

func (p pnpm) exists(ctx context.Context) (bool, error) {
	registry, err := p.registry(ctx, "pnpm")
	if err != nil {
		return false, err
	}
	return p.lookUp(ctx, command{dir: p.Root, args: append([]string{"pnpm", "view", p.spec(), "version", "--json"}, flag("registry", registry)...)})
}

// hooks keeps "pnpm run" from installing the workspace first, which would run prepare once more.
func (p pnpm) hooks() hookRunner {
	const noInstall = "--config.verify-deps-before-run=false"
	return hookRunner{
		nodePackage: p.nodePackage,
		runScript:   []string{"pnpm", noInstall, "run", "--if-present"},
		runOnly: func(name string) []string {
			return []string{"pnpm", noInstall, "--config.enable-pre-post-scripts=false", "run", "--if-present", name}
		},
		disabled: p.ignoresScripts("pnpm"),
	}
}

func (p pnpm) pack(ctx context.Context, dir string, o packing) error {
	if err := p.hooks().beforePacking(ctx, o, "prepublishOnly", "prepublish"); err != nil {
		return err
	}
	return p.run(ctx, o.run, command{dir: p.Dir, args: []string{"pnpm", "pack", "--pack-destination=" + dir}})
}

// upload turns off pnpm's checks of the branch, which fail on a detached HEAD.
func (p pnpm) upload(ctx context.Context, files []string, o Options) error {
	args := []string{"pnpm", "publish", files[0], "--no-git-checks"}
	// Up to version 10, pnpm hands an archive to npm, which does not find the .npmrc of the workspace from a member.
	dir := p.Root
	var env []string
	if p.has(p.Dir, ".npmrc") {
		dir = p.Dir
		if p.isMember() { // npm would ignore that .npmrc, and npm 10 the archive too
			args = append(args, "--prefix=.")
			env = p.keepGlobalConfig(ctx)
		}
	}
	// pnpm 12 does not apply every setting in the manifest of an archive.
	if p.Manifest.Str("publishConfig", "provenance") == "true" {
		args = append(args, "--provenance")
	}
	o.DistTag = cmp.Or(o.DistTag, DistTag(p.Version, o.Backport), p.Manifest.Str("publishConfig", "tag"))
	return p.publishOrAsk(ctx, o, command{dir: dir, args: args, env: env})
}

// keepGlobalConfig returns the variable that names the global settings of npm, which --prefix would hide. They may choose
// the registry.
func (p pnpm) keepGlobalConfig(ctx context.Context) []string {
	file, err := p.sharedQuery(ctx, command{dir: p.Root, args: []string{"npm", "config", "get", "globalconfig"}})
	if err != nil || file == "" { // a pnpm that works without npm does not read that file
		return nil
	}
	return []string{"npm_config_globalconfig=" + file}
}

func (p pnpm) finish(ctx context.Context, o Options) error {
	return p.hooks().afterUpload(ctx, o)
}
