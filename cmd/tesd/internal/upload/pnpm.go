package upload

import "context"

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
	return p.publish(ctx, o, "pnpm", "publish", "--no-git-checks")
}
