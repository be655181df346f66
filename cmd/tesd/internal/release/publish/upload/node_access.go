package upload

import (
	"cmp"
	"context"
	"path"
)

// The public index restricts a new package with a scope, or refuses it for a free account, unless
// the upload has an access. Only the user knows which one is meant.

// settingsAccess returns "", as for Bun, which has no such setting.
func (nodePackage) settingsAccess(context.Context) string { return "" }

// lacksAccess reports whether the package has a scope, and gets no access from its manifest, from
// [nodePackage.access] or from the settings of its package manager.
func (p nodePackage) lacksAccess(ctx context.Context) bool {
	isStated := p.Manifest.Get("publishConfig", "access") != nil || p.access() != ""
	return p.scope() != "" && !isStated && p.client.settingsAccess(ctx) == ""
}

// npmrcAccess returns the access in the .npmrc of the workspace, which not every package manager
// reads. tesd passes it on only for a first upload, because it would also open a restricted package.
func (p nodePackage) npmrcAccess() string {
	in := func(dir string) string { return p.npmrcValue(p.path(path.Join(dir, ".npmrc")), "access") }
	return cmp.Or(in(p.settingsDir()), in(p.Root))
}

// rejectionIfNew advises npm_config_access only if it must, because that would change the access of
// the other packages too.
func (p nodePackage) rejectionIfNew(ctx context.Context, isSpent bool) string {
	if !p.lacksAccess(ctx) || p.npmrcAccess() != "" {
		return ""
	}
	const problem = "a new package with a scope needs an access, or the public index may restrict or refuse it.\n"
	if isSpent {
		return problem + "To keep this version, run the command again with npm_config_access=restricted in the environment, " +
			"or with npm_config_access=public if everybody may see it. That applies to each package of the release that states no access."
	}
	return problem + `In its package.json, set publishConfig.access to "restricted", or to "public" if everybody may see it.`
}
