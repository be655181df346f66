package upload

import (
	"context"
	"slices"
)

// A hookRunner runs the scripts that "publish" would run, but that a package manager omits when it packs in one call and
// uploads the archive in another.
type hookRunner struct {
	*nodePackage

	// omitted has those that precede packing.
	omitted []string

	// runScript is the command that takes the name of a script. An earlier hook may have removed that script.
	runScript []string

	// runOnly is set if runScript also runs the scripts preNAME and postNAME, and returns a command that does not. That
	// is the second choice, because it changes the script's environment: npm passes --ignore-scripts on, for example.
	runOnly func(name string) []string

	// disabled reports whether the user has turned hooks off. It can be nil.
	disabled func(context.Context) (bool, error)
}

func (p nodePackage) hasScript(name string) bool { return p.Manifest.Str("scripts", name) != "" }

func (h hookRunner) beforePacking(ctx context.Context, o packing) error {
	return h.runHooks(ctx, o.run, nil, h.omitted)
}

func (h hookRunner) afterUpload(ctx context.Context, o Options) error {
	return h.runHooks(ctx, o.Run, distTagEnv(o.distTag), []string{"publish", "postpublish"})
}

// runHooks runs those of the named scripts that the package has.
func (h hookRunner) runHooks(ctx context.Context, run runFunc, env, names []string) error {
	for _, name := range names {
		if !h.hasScript(name) {
			continue
		}
		if h.disabled != nil {
			if disabled, err := h.disabled(ctx); disabled || err != nil {
				return err
			}
		}
		args := append(slices.Clone(h.runScript), name)
		if h.runOnly != nil && (h.hasScript("pre"+name) || h.hasScript("post"+name)) {
			args = h.runOnly(name)
		}
		if err := h.run(ctx, run, command{name: "the script " + name, dir: h.Dir, args: args, env: env}); err != nil {
			return err
		}
	}
	return nil
}
