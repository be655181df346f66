package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
)

type pnpm struct{ nodePackage }

func (pnpm) Tool() string { return "pnpm" }

func (p pnpm) Check(ctx context.Context) error {
	registry, err := p.registry(ctx, "pnpm")
	if err != nil {
		return err
	}
	return p.checkLogin(ctx, command{dir: p.Root, args: append([]string{"pnpm", "whoami"}, flag("registry", registry)...)})
}

func (p pnpm) Exists(ctx context.Context) (bool, error) {
	registry, err := p.registry(ctx, "pnpm")
	if err != nil {
		return false, err
	}
	return p.lookUp(ctx, command{dir: p.Root, args: append([]string{"pnpm", "view", p.spec(), "version", "--json"}, flag("registry", registry)...)})
}

// Upload turns off pnpm's checks of the branch, which fail on a detached HEAD.
func (p pnpm) Upload(ctx context.Context, o Options) error {
	err := p.publish(ctx, o, "pnpm", "publish", "--no-git-checks")
	if err != nil && !errors.Is(err, ErrExists) {
		return err
	}
	// The scripts of the upload may write that folder, so its version is known only now.
	dir := path.Join(p.Dir, p.ownDirectory())
	if sent := p.settings(dir, "package.json").Str("version"); p.ownDirectory() != "" && cmp.Or(sent, p.Version) != p.Version {
		return fmt.Errorf("pnpm has taken the version %s from %s; build that folder in the script prepublishOnly", sent, dir)
	}
	return err
}
