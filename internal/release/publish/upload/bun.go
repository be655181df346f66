package upload

import "context"

// bun names the registry of the manifest in every call, because older versions of Bun ignore it.
type bun struct{ nodePackage }

func (bun) tool() string { return "bun" }

func (b bun) check(ctx context.Context) error {
	if err := b.refuseOwnDirectory(); err != nil {
		return err
	}
	if b.scope() != "" {
		return nil // the scope may have a registry of its own, which "bun pm whoami" cannot ask
	}
	return b.checkLogin(ctx, command{dir: b.Root, args: b.args("pm", "whoami")})
}

func (b bun) exists(ctx context.Context) (bool, error) {
	return b.lookUp(ctx, command{dir: b.Root, args: b.args("info", b.spec(), "version", "--json", "--no-cache")})
}

func (b bun) hooks() hookRunner {
	return hookRunner{
		nodePackage: b.nodePackage,
		run:         []string{"bun", "run"},
		runOnly: func(name string) []string { // Bun has no flag for this, but it can run a shell as it runs a script
			return append([]string{"bun", "run"}, shell(b.Manifest.Str("scripts", name))...)
		},
	}
}

func (b bun) pack(ctx context.Context, dir string, o packing) error {
	if err := b.hooks().runHooks(ctx, o.run, "prepublishOnly"); err != nil {
		return err
	}
	return b.run(ctx, o.run, command{dir: b.Dir, args: []string{"bun", "pm", "pack", "--destination=" + dir}})
}

func (b bun) upload(ctx context.Context, files []string, o Options) error {
	return b.publishAsking(ctx, o, command{dir: b.Dir, args: b.args("publish", files[0])})
}

func (b bun) finish(ctx context.Context, run runFunc) error {
	return b.hooks().runHooks(ctx, run, "publish", "postpublish")
}

func (b bun) args(args ...string) []string {
	return append(append([]string{"bun"}, args...), flag("registry", b.ownRegistry())...)
}
