package upload

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
)

// checkLernaRoot returns an error if npm or Bun would upload a member past the root's .npmrc.
//
// Lerna uploads every member with the settings of the root. But npm and Bun do not know a member
// that only lerna.json lists, and would fall back to the user's registry x. tesd does not redirect
// the upload, because the root may name a mirror that is only for downloads.
//
// chosen has the registries that the member or the environment name in ways that only Bun knows.
func (p nodePackage) checkLernaRoot(ctx context.Context, x index, chosen ...string) error {
	if p.settingsDir() == p.Root || !p.has(p.Root, "lerna.json") {
		return nil
	}
	if p.runsNoQueries && x.public { // only npm can tell whether the root spells out the default
		return nil
	}
	file := path.Join(p.Root, ".npmrc")
	key := p.scope() + ":registry"
	if x.isGeneral && npmrcText(p.path(file), key) == "" { // a scope's registry wins in the root too
		key = "registry"
	}
	// If the address is a variable that is not set, the root still does not mean the default.
	ofRoot := cmp.Or(p.npmrcValue(p.path(file), key), npmrcText(p.path(file), key))
	if ofRoot == "" || x.public && p.indexAt(ctx, ofRoot).public {
		return nil
	}
	isResolved := func(address string) bool {
		return address != "" && sameRegistry(strings.ToLower(address), strings.ToLower(x.address))
	}
	if isResolved(ofRoot) || slices.ContainsFunc(append(chosen, p.chosenRegistries(x)...), isResolved) {
		return nil
	}
	own := path.Join(p.Dir, ".npmrc")
	setting := fmt.Sprintf("%q in %s", key, own)
	if x.isGeneral {
		setting += ", or publishConfig.registry in " + p.Manifest.File.Path + ","
	}
	return fmt.Errorf("%s names the registry %s, but %s would go to %s, because that file does not apply to a member that only lerna.json lists.\n"+
		"Set %s to the registry that you mean. Put its login into %s or ~/.npmrc, because the root's login does not apply either",
		file, index{address: ofRoot}, p.Name, x, setting, own)
}

// chosenRegistries returns the addresses that the package itself and the environment name. Some are
// empty. The registry x is no choice if the tool that runs a script may have exported it.
func (p nodePackage) chosenRegistries(x index) []string {
	file := p.path(path.Join(p.Dir, ".npmrc"))
	scoped := p.scope() + ":registry"
	chosen := []string{
		p.ownScopeRegistry(), p.ownRegistry(),
		p.npmrcValue(file, scoped), p.npmrcValue(file, "registry"),
		p.npmVariable(scoped),
	}
	if p.isInScript() && p.mayComeFromScript(x) {
		return chosen
	}
	return append(chosen, p.getenv("npm_config_registry"), p.getenv("NPM_CONFIG_REGISTRY"))
}
