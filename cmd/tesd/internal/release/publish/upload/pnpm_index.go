package upload

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"
)

// npmProtected is what npm says instead of a setting that looks like a secret.
const npmProtected = `option is protected`

// index follows the rules of npm up to version 10, which uploads with npm. Later versions prefer the
// registry of the manifest to that of the scope, and ignore the .npmrc of a member.
func (p pnpm) index(ctx context.Context) (x index, err error) {
	usesNPM, err := p.usesNPM(ctx)
	if err != nil {
		return index{}, err
	}
	dir := p.Root
	own := cmp.Or(p.ownScopeRegistry(), p.ownRegistry())
	switch {
	case usesNPM:
		dir = p.settingsDir()
		x, err = p.indexOfNPM(ctx)
	case own != "":
		return p.indexAt(ctx, own), nil
	case p.runsNoQueries:
		x, err = p.askIndex(ctx, "pnpm", p.Root)
	default:
		x, err = p.askIndex(ctx, "pnpm", p.settingsDir())
	}
	isChosen := x.isAt(p.getenv("pnpm_config_registry"), p.getenv("PNPM_CONFIG_REGISTRY")) || x.isAt(p.registriesOfWorkspace(ctx)...)
	if x.conflict == nil && !isChosen {
		x.conflict = p.checkLerna(ctx, x, path.Join(dir, ".npmrc"))
	}
	return x, err
}

// indexOfNPM returns the registry to which npm uploads for pnpm 10 and older. It has a conflict if
// the settings of pnpm name another one. If npm's registry is unknown, the result is pnpm's.
func (p pnpm) indexOfNPM(ctx context.Context) (index, error) {
	scoped, general := "", p.askNPM(ctx, "registry")
	if p.scope() != "" {
		scoped = p.askNPM(ctx, p.scopeKey())
	}
	x, err := p.indexFrom(ctx, scoped, general)
	if x.address == "" || !p.isKnownToUseNPM(ctx) {
		return p.askIndex(ctx, "pnpm", p.settingsDir())
	}
	if err != nil || p.isInManifest(x) || p.isInNPMRC(p.Dir, x) || p.isInVariable(ctx, x) {
		return x, err
	}

	named := ""
	if p.scope() != "" {
		named = cmp.Or(p.missedByNPM(ctx, p.scopeKey()), scoped)
	}
	if named == "" {
		named = cmp.Or(p.workspaceRegistry(), p.missedByNPM(ctx, "registry"), general)
	}
	if ofPNPM := p.indexAt(ctx, named); !x.isSameAs(ofPNPM) {
		npmrc := path.Join(p.settingsDir(), ".npmrc")
		x.conflict = fmt.Errorf("the settings of pnpm name the registry %s, but %s would go to %s. "+
			"pnpm 10 and older upload with npm, which ignores pnpm's own files. In this repository, it reads only %s.\n%s",
			ofPNPM, p.Name, x, npmrc, p.adviseChoice(x, npmrc))
	}
	return x, nil
}

// askNPM returns a setting as npm sees it during the upload. It reads the files if npm does not answer.
func (p pnpm) askNPM(ctx context.Context, key string) string {
	c, err := p.registryCommand(ctx, "config", "get", key, "--force") // see [pnpm.keepGlobalConfig]
	if err != nil {
		return p.readSetting(c.dir, key)
	}
	c.args[0] = "npm"
	answer, err := p.sharedQuery(ctx, c)
	if err == nil && answer != "" {
		return strings.TrimPrefix(answer, "undefined")
	}
	value := p.readSetting(c.dir, key)
	if value == "" && failedWith(err, npmProtected) { // it is in npm's global file, which pnpm reads too
		return p.askSetting(ctx, "pnpm", c.dir, key, "--location=project")
	}
	return value
}

// missedByNPM returns the value of a setting if it may come from a file that only pnpm reads, or "".
//
// pnpm's answer alone would not do. pnpm skips a whole .npmrc that has an unset variable, such as the
// token of a job with trusted publishing, and then answers with a registry that nobody means.
func (p pnpm) missedByNPM(ctx context.Context, key string) string {
	dir := p.settingsDir()
	if npmrcText(p.path(path.Join(dir, ".npmrc")), key) != "" {
		return ""
	}
	if ofRoot := p.npmrcValue(p.path(path.Join(p.Root, ".npmrc")), key); ofRoot != "" {
		return ofRoot
	}
	answer := p.askSetting(ctx, "pnpm", dir, key, "--location=project")
	if key == "registry" && p.indexAt(ctx, answer).public { // pnpm's default is no setting
		return ""
	}
	return answer
}

// registriesOfWorkspace returns the registries that pnpm-workspace.yaml names for the package.
func (p pnpm) registriesOfWorkspace(ctx context.Context) []string {
	return []string{p.workspaceSetting(ctx, "registry"), p.workspaceSetting(ctx, p.scopeKey()), p.workspaceRegistry()}
}

// workspaceRegistry returns the general registry that pnpm-workspace.yaml gives the package in pnpm
// 10, or "". "pnpm -r publish" passes "registries" on to npm, but the upload of an archive does not.
func (p pnpm) workspaceRegistry() string {
	file := p.settings(p.Root, "pnpm-workspace.yaml")
	address := cmp.Or(file.Str("registries", p.scope()), file.Str("registries", "default"), file.Str("registry"))
	if strings.Contains(address, "${") { // pnpm ignores it
		return ""
	}
	return address
}

// workspaceSetting returns a setting from pnpm-workspace.yaml, or "". The keys "registry" and
// "@acme:registry" have two more forms there. pnpm ignores a URL that has a variable.
//
//	registries: {default: URL, "@acme": URL}
//	registries: {URL: {scopes: ["@", "@acme"]}}
func (p pnpm) workspaceSetting(ctx context.Context, key string) string {
	file := p.settings(p.Root, "pnpm-workspace.yaml")
	scope, isRegistry := strings.CutSuffix(key, "registry")
	if !isRegistry || file.Get("registries") == nil || p.isKnownToUseNPM(ctx) {
		return file.Str(key)
	}
	scope = strings.TrimSuffix(scope, ":")
	for _, entry := range file.All("registries") {
		for _, listed := range entry.All("scopes") {
			if listed.Text == cmp.Or(scope, "@") && !strings.Contains(entry.Key.Text, "${") {
				return cmp.Or(file.Str(key), entry.Key.Text)
			}
		}
	}
	return cmp.Or(file.Str("registries", cmp.Or(scope, "default")), file.Str(key))
}
