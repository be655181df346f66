package upload

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
)

// stagingBun packs with Bun, and lets npm stage the archive, because Bun cannot stage. So npm needs the credentials.
type stagingBun struct{ bun }

// index decides where the archive goes, so it refuses settings that it cannot read. It also refuses an address that npm
// cannot be given. npm would replace an invalid one with the public registry, and a command line would show a password.
func (b stagingBun) index(ctx context.Context) (index, error) {
	for _, file := range []string{b.path(path.Join(b.settingsDir(), "bunfig.toml")), b.userBunfig()} {
		if _, err := parseSettings(file, "bunfig.toml"); err != nil {
			return index{}, fmt.Errorf("cannot tell to which index %s goes: %w", b.Name, err)
		}
	}
	x, err := b.bun.index(ctx)
	isPlain := regexp.MustCompile(`^https?://[\w.:\[\]-]+(/[^$]*)?$`).MatchString(x.address)
	if err == nil && x.address != "" && !isPlain {
		return x, fmt.Errorf("npm stages %s for Bun, but cannot use the registry %s. Name it by a plain URL, and put its credentials into .npmrc", b.Name, x)
	}
	return x, err
}

func (b stagingBun) check(ctx context.Context, to *index) error {
	if err := b.refuseOwnDirectory(); err != nil {
		return err
	}
	return b.checkLoginOrTrust(ctx, b.npmCommand("whoami"), b.settingsDir(), to)
}

func (b stagingBun) checkStaging(ctx context.Context) error {
	return npm{b.nodePackage}.checkStaging(ctx)
}

func (b stagingBun) listStages(ctx context.Context, x index) ([]string, error) {
	return b.queryStages(ctx, withRegistry(b.npmCommand("stage", "list", b.Name, "--json"), x))
}

// upload names the registry, because npm does not read bunfig.toml.
func (b stagingBun) upload(ctx context.Context, files []string, o Options) error {
	x, err := b.index(ctx)
	if err != nil {
		return err
	}
	args := append(b.publishArgs(files[0]), b.registryFlags(x)...)
	return b.publishOrAsk(ctx, o, b.npmCommand(args...))
}

// npmCommand returns a call of npm. Without --force, npm refuses to run in a project whose field devEngines names Bun.
func (b stagingBun) npmCommand(args ...string) command {
	return command{dir: b.settingsDir(), args: slices.Concat([]string{"npm"}, args, []string{"--force"})}
}
