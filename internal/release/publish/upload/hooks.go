package upload

import (
	"context"
	"slices"
)

// A hookRunner runs the scripts that "publish" would run, but that a package manager omits when it packs in one call and
// uploads the archive in another.
type hookRunner struct {
	nodePackage

	// run is the command that takes the name of a script. It also runs the scripts preNAME and postNAME.
	run []string

	// runOnly returns the command that runs no other script. It is the second choice, because the script gets another
	// environment: npm passes --ignore-scripts on to the calls of npm in it, for example.
	runOnly func(name string) []string

	// disabled is a command that prints "true" if the user has turned hooks off. It can be nil.
	disabled []string
}

func (p nodePackage) hasScript(name string) bool { return p.Manifest.Str("scripts", name) != "" }

// runHooks runs those of the named scripts that the package has.
func (h hookRunner) runHooks(ctx context.Context, run runFunc, names ...string) error {
	if !slices.ContainsFunc(names, h.hasScript) {
		return nil
	}
	if h.disabled != nil {
		if answer, err := h.sharedQuery(ctx, command{dir: h.Root, args: h.disabled}); err != nil || answer == "true" {
			return err
		}
	}
	for _, name := range names {
		if !h.hasScript(name) {
			continue
		}
		args := append(slices.Clone(h.run), name)
		if h.hasScript("pre"+name) || h.hasScript("post"+name) {
			args = h.runOnly(name)
		}
		if err := h.Checkout.run(ctx, run, command{name: "the script " + name, dir: h.Dir, args: args}); err != nil {
			return err
		}
	}
	return nil
}
