package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// pnpmNoVersions is what version 11 and later say about a package whose list of versions is empty.
const pnpmNoVersions = `ERR_PNPM_NO_VERSIONS`

type pnpm struct{ *nodePackage }

func pnpmHome() home {
	return home{
		open:        func(t target) manager { return openNode(t, func(p *nodePackage) nodeManager { return pnpm{p} }) },
		plainOutput: []string{"npm_config_reporter=", "pnpm_config_loglevel=info", "pnpm_config_reporter=default"},
		offline:     []string{"COREPACK_ENABLE_NETWORK=0", "npm_config_manage_package_manager_versions=false", "pnpm_config_pm_on_fail=ignore"},
	}
}

func (p pnpm) traits() traits {
	t := p.nodePackage.traits()
	t.statusPrefix += `|ERR_PNPM_FETCH_`
	if p.scope() == "" {
		t.indexSettings = "publishConfig.registry or pnpm_config_registry (up to pnpm 10, npm_config_registry)"
	}
	return t
}

// usesNPM reports whether pnpm leaves the registry to npm, as it does up to version 10.
func (p pnpm) usesNPM(ctx context.Context) (bool, error) {
	version, err := p.sharedQuery(ctx, command{dir: p.Root, args: []string{"pnpm", "--version"}})
	if p.isForJob {
		version = regexp.MustCompile(`\d+`).FindString(p.declaredVersion())
	}
	return semver.Compare("v"+version, "v11") < 0, err
}

// version returns that of the program, or "" after an error, which [pnpm.index] reports.
func (p pnpm) version(ctx context.Context) string {
	version, _ := p.sharedQuery(ctx, command{dir: p.Root, args: []string{"pnpm", "--version"}})
	return version
}

// declaredVersion returns what the workspace asks for, such as "pnpm@12.1.0" or "^12.1.0", or "".
func (p pnpm) declaredVersion() string {
	root := p.PackageJSON(p.Root)
	return cmp.Or(root.Str("packageManager"), root.Str("devEngines", "packageManager", "version"))
}

// isKnownToUseNPM reports whether the pnpm that uploads is certainly version 10 or older.
// A range such as ">=10" or "^10 || ^12" leaves that open.
func (p pnpm) isKnownToUseNPM(ctx context.Context) bool {
	version := p.version(ctx)
	if p.isForJob {
		version, _ = p.jobVersion()
	}
	upTo10 := regexp.MustCompile(`^(pnpm@|[~^])?(\d|10)(\.[^ |]*)?$`)
	return upTo10.MatchString(cmp.Or(version, p.declaredVersion()))
}

// check lets npm try trusted publishing, because a dry run of pnpm does not.
func (p pnpm) check(ctx context.Context, to *index) error {
	whoami, err := p.registryCommand(ctx, "whoami")
	if err != nil {
		return err
	}
	return p.checkLoginOrTrust(ctx, whoami, p.Root, to)
}

func (p pnpm) wantsProvenance(ctx context.Context) bool {
	return p.asksForProvenance(func() bool { return p.setting(ctx, p.settingsDir(), "provenance") == "true" })
}

// signsLikeNPM reports whether npm's rule about access applies. pnpm signs with npm or its library
// up to version 11, which can also take the access from settings that npm does not read.
func (p pnpm) signsLikeNPM(ctx context.Context) bool {
	ownAccess := cmp.Or(p.getenv("pnpm_config_access"), p.workspaceSetting(ctx, "access"))
	return semver.Compare("v"+p.version(ctx), "v12.0.0-0") < 0 && ownAccess != "public"
}

func (p pnpm) rejection(ctx context.Context, to index, isNew func() bool) string {
	if !p.signsLikeNPM(ctx) {
		return ""
	}
	return npm(p).rejection(ctx, to, isNew)
}

func (p pnpm) inspect(ctx context.Context, i *inspection) {
	if p.isKnownToUseNPM(ctx) {
		npm(p).inspect(ctx, i)
	} else {
		p.nodePackage.inspect(ctx, i)
	}
}

func (p pnpm) view(ctx context.Context, selector string, fields ...string) (string, error) {
	view, err := p.viewCommand(ctx, p.Name+"@"+selector, fields)
	if err != nil {
		return "", err
	}
	output, err := p.query(ctx, view)
	switch {
	case failedWith(err, pnpmNoVersions) && !failedWith(err, nodeUnpublished):
		return `{"versions": []}`, nil
	case failedWith(err, nodeOtherVersions) && selector == p.anyVersion() && !p.isKnownToUseNPM(ctx):
		return p.viewAgain(ctx, selector, fields)
	}
	return output, err
}

// viewAgain lets npm answer for a package that pnpm has found, but of which it matches no version.
// That does not prove that there are only pre-releases: if the dist-tag "latest" names a version
// which the index does not list, pnpm matches no range at all.
func (p pnpm) viewAgain(ctx context.Context, selector string, fields []string) (string, error) {
	x, err := p.index(ctx)
	if err != nil {
		return "", err
	}
	output, err := p.viewWithNPM(ctx, index{address: withoutLogin(x.address)}, selector, fields)
	if err == nil || failedWith(err, nodeOtherVersions) {
		return output, err
	}
	if failedWith(err, nodeAbsent) {
		err = errors.New(err.Error()) // pnpm has found the package, so this must not count as absent
	}
	return "", fmt.Errorf(`the dist-tag "latest" of %s names no listed version, so only npm can list the versions. `+
		`Set that dist-tag, or install npm and give it the login in .npmrc: %w`, p.Name, err)
}

// viewAll needs a pnpm that leaves the question to npm.
func (p pnpm) viewAll(ctx context.Context, names []string, selector string, fields ...string) map[string]viewResult {
	view, err := p.viewCommand(ctx, ".@"+selector, fields)
	if err != nil || !p.isKnownToUseNPM(ctx) {
		return nil
	}
	return p.viewStubs(ctx, view, names, selector)
}

// viewCommand names only the registry of the manifest. Whether a setting for the scope beats that
// one depends on the version of pnpm, which decides for --registry as it does for the upload.
func (p pnpm) viewCommand(ctx context.Context, spec string, fields []string) (command, error) {
	args := slices.Concat([]string{"view", spec}, fields, []string{"--json"})
	args = append(args, flag("registry", cmp.Or(p.ownScopeRegistry(), p.ownRegistry()))...)
	if p.ownScopeRegistry() != "" && p.isKnownToUseNPM(ctx) {
		args = append(args, flag(p.scopeKey(), p.ownScopeRegistry())...)
	}
	view, err := p.registryCommand(ctx, args...)
	return withShortRetries(view), err
}

// checkStaging must precede every call of "pnpm stage", for which an older pnpm would run the user's script of that name.
func (p pnpm) checkStaging(ctx context.Context) error {
	return p.requireForStaging(ctx, "pnpm", p.settingsDir()) // a member can pin its own
}

// listStages chooses the registry as [pnpm.viewCommand] does.
func (p pnpm) listStages(ctx context.Context, _ index) ([]stage, error) {
	args := append([]string{"stage", "list", p.Name, "--json"}, flag("registry", cmp.Or(p.ownScopeRegistry(), p.ownRegistry()))...)
	list, err := p.registryCommand(ctx, args...)
	if err != nil {
		return nil, err
	}
	return p.queryStages(ctx, list)
}

// settingsDir returns the folder whose .npmrc applies to the package. Up to version 10, pnpm leaves the registry to npm,
// which does not find the .npmrc of the workspace from a member.
func (p pnpm) settingsDir() string {
	if p.has(p.Dir, ".npmrc") {
		return p.Dir
	}
	return p.Root
}

// registryCommand returns a call of pnpm that talks to the registry of the package.
func (p pnpm) registryCommand(ctx context.Context, args ...string) (c command, err error) {
	c = command{dir: p.settingsDir(), args: append([]string{"pnpm"}, args...)}
	if c.dir == p.Dir && p.isMember() { // npm would ignore the .npmrc of a member, and npm 10 an archive too
		c.args = append(c.args, "--prefix=.")
		c.env, err = p.keepGlobalConfig(ctx)
	}
	return c, err
}

// hooks keeps "pnpm run" from installing the workspace first, which would run prepare once more.
func (p pnpm) hooks() hookRunner {
	const noInstall = "--config.verify-deps-before-run=false"
	return hookRunner{
		nodePackage: p.nodePackage,
		omitted:     []string{"prepublishOnly", "prepublish"},
		runScript:   []string{"pnpm", noInstall, "run", "--if-present"},
		runOnly: func(name string) []string {
			return []string{"pnpm", noInstall, "--config.enable-pre-post-scripts=false", "run", "--if-present", name}
		},
		disabled: func(ctx context.Context) (bool, error) {
			value, err := p.sharedQuery(ctx, command{dir: p.Root, args: []string{"pnpm", "config", "get", "ignore-scripts"}})
			return value == "true", err
		},
	}
}

func (p pnpm) pack(ctx context.Context, a *artifact, o packing) error {
	if err := p.hooks().beforePacking(ctx, o); err != nil {
		return err
	}
	return p.run(ctx, o.run, command{dir: p.Dir, args: []string{"pnpm", "pack", "--pack-destination=" + a.folder}})
}

func (p pnpm) group() string {
	isPlainMember := p.Dir != p.Root && p.settingsDir() == p.Root && p.has(p.Root, "pnpm-workspace.yaml")
	return p.groupOfWorkspace(isPlainMember, "prepublishOnly", "prepublish")
}

// packGroup selects folders, because --filter=ui would also select @acme/ui. With the
// legacy filtering, a folder would select the members below it too.
func (p pnpm) packGroup(ctx context.Context, members []*artifact, dir string, o packing) error {
	args := []string{"pnpm", "pack", "--pack-destination=" + dir, "--config.legacy-dir-filtering=false"}
	for _, a := range members {
		args = append(args, "--filter=./"+strings.TrimPrefix(a.Dir, p.Root+"/"))
	}
	return p.packTogether(ctx, o, args, members, dir, archiveName)
}

func (p pnpm) upload(ctx context.Context, files []string, o Options) error {
	c, err := p.publishCommand(ctx, files[0])
	if err != nil {
		return err
	}
	// Version 10 hands the archive to npm. Earlier ones may run hooks, and later ones need no npm.
	if strings.HasPrefix(p.version(ctx), "10.") {
		c = allowingArchive(c)
	}
	if p.signsLikeNPM(ctx) {
		c.args = append(c.args, npm(p).accessFlags(ctx)...)
	}
	return p.publishOrAsk(ctx, o, c)
}

// publishCommand turns off pnpm's checks of the branch, which fail on a detached HEAD.
func (p pnpm) publishCommand(ctx context.Context, file string) (command, error) {
	if p.Stages { // [Batch.Locate] makes a dry run before [Batch.Check] gets to this
		if err := p.checkStaging(ctx); err != nil {
			return command{}, err
		}
	}
	args, env := append(p.publishArgs(file), "--no-git-checks"), []string(nil)
	// Older versions hand that flag to npm, and npm 12 rejects it.
	if version := "v" + p.version(ctx); semver.IsValid(version) && semver.Compare(version, "v10.28") < 0 {
		args, env = p.publishArgs(file), []string{"npm_config_git_checks=false"}
	}
	c, err := p.registryCommand(ctx, args...)
	c.env = append(c.env, env...)
	// pnpm 12 does not apply every setting in the manifest of an archive.
	if p.Manifest.Str("publishConfig", "provenance") == "true" && !p.declinesProvenance() {
		c.args = append(c.args, "--provenance")
	}
	return c, err
}

// keepGlobalConfig returns the variable that names the global settings of npm, which --prefix would hide. They may choose
// the registry. Without --force, npm refuses to run in a project whose field devEngines names pnpm.
func (p pnpm) keepGlobalConfig(ctx context.Context) ([]string, error) {
	file, err := p.sharedQuery(ctx, command{dir: p.Root, args: []string{"npm", "config", "get", "globalconfig", "--force"}})
	if err == nil && file != "" {
		return []string{"npm_config_globalconfig=" + file}, nil
	}
	if err == nil || errors.Is(err, exec.ErrNotFound) {
		return nil, nil
	}
	// A pnpm that works without npm does not read that file, and npm may refuse to run in its workspace.
	if usesNPM, err := p.usesNPM(ctx); err != nil || !usesNPM {
		return nil, err
	}
	return nil, fmt.Errorf("cannot find the global settings of npm, which may name the registry of %s: %w", p.Name, err)
}

func (p pnpm) finish(ctx context.Context, o Options) error {
	return p.hooks().afterUpload(ctx, o)
}

// guardLogin returns nil, because pnpm keeps each login under the address of its registry.
func (pnpm) guardLogin(context.Context, index) error { return nil }
