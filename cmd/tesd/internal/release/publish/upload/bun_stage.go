package upload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// stagingBun packs with Bun, and lets npm stage the archive, because Bun cannot stage. So npm needs the credentials.
type stagingBun struct{ bun }

// index returns the registry in Bun's settings, or else npm's own. It refuses an address that npm
// cannot be given. npm would replace an invalid one with the public registry, and a command line would show a password.
func (b stagingBun) index(ctx context.Context) (index, error) {
	if err := cmp.Or(b.checkBunfig(b.projectBunfig()), b.checkBunfig(b.userBunfig())); err != nil {
		return index{}, err
	}
	x := b.readIndex(ctx)
	if x.address == "" {
		x, _ = npm{b.nodePackage}.index(ctx) // it never fails
	}
	if x.address != "" && !matches(`^https?://[\w.:\[\]-]+(/[^$]*)?$`, x.address) {
		return x, fmt.Errorf("npm stages %s for Bun, but cannot use the registry %s. Name it by a plain URL, and put its credentials into .npmrc", b.Name, x)
	}
	return x, nil
}

// view asks npm too, because Bun may read other settings than [stagingBun.index] does.
func (b stagingBun) view(ctx context.Context, selector string, fields ...string) (string, error) {
	x, err := b.index(ctx)
	if err != nil {
		return "", err
	}
	return b.viewWithNPM(ctx, x, selector, fields)
}

// guardLogin returns nil, because only npm sends requests.
func (stagingBun) guardLogin(context.Context, index) error { return nil }

func (b stagingBun) settingsTag(ctx context.Context) string {
	return npm{b.nodePackage}.settingsTag(ctx)
}

func (b stagingBun) settingsAccess(ctx context.Context) string {
	return npm{b.nodePackage}.settingsAccess(ctx)
}

func (b stagingBun) wantsProvenance(ctx context.Context) bool {
	return npm{b.nodePackage}.wantsProvenance(ctx)
}

func (b stagingBun) rejection(ctx context.Context, to index, isNew func() bool) string {
	return npm{b.nodePackage}.rejection(ctx, to, isNew)
}

func (b stagingBun) inspect(ctx context.Context, i *inspection) { npm{b.nodePackage}.inspect(ctx, i) }

func (b stagingBun) check(ctx context.Context, to *index) error {
	if err := b.refuseOwnDirectory(); err != nil {
		return err
	}
	return b.checkLoginOrTrust(ctx, b.npmCommand("whoami"), b.settingsDir(), to)
}

func (b stagingBun) checkStaging(ctx context.Context) error {
	return npm{b.nodePackage}.checkStaging(ctx)
}

func (b stagingBun) listStages(ctx context.Context, x index) ([]stage, error) {
	return b.queryStages(ctx, withRegistry(b.npmCommand("stage", "list", b.Name, "--json"), x))
}

// upload names the registry, because npm does not read bunfig.toml.
func (b stagingBun) upload(ctx context.Context, files []string, o Options) error {
	x, err := b.index(ctx)
	if err != nil {
		return err
	}
	args := slices.Concat(b.publishArgs(files[0]), b.registryFlags(x), npm{b.nodePackage}.accessFlags(ctx))
	return b.publishOrAsk(ctx, o, allowingArchive(b.npmCommand(args...)))
}

// npmCommand returns a call of npm. Without --force, npm refuses to run in a project whose field devEngines names Bun.
// The flag also turns off npm's guard against moving "latest" back, so only the dist-tag that tesd chooses prevents that.
func (b stagingBun) npmCommand(args ...string) command {
	return command{dir: b.settingsDir(), args: slices.Concat([]string{"npm"}, args, []string{"--force"})}
}
