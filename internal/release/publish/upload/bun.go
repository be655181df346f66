package upload

import "context"

// bun names the registry of the manifest in every call, because older versions of Bun ignore it.
type bun struct{ nodePackage }

func (bun) Tool() string { return "bun" }

func (b bun) Check(ctx context.Context) error {
	if err := b.refuseOwnDirectory(); err != nil {
		return err
	}
	if b.scope() != "" {
		return nil // the scope may have a registry of its own, which "bun pm whoami" cannot ask
	}
	return b.checkLogin(ctx, command{dir: b.Root, args: b.args("pm", "whoami")})
}

func (b bun) Exists(ctx context.Context) (bool, error) {
	return b.lookUp(ctx, command{dir: b.Root, args: b.args("info", b.spec(), "version", "--json", "--no-cache")})
}

func (b bun) Upload(ctx context.Context, o Options) error {
	return b.publish(ctx, o, b.args("publish")...)
}

func (b bun) args(args ...string) []string {
	return append(append([]string{"bun"}, args...), flag("registry", b.ownRegistry())...)
}
