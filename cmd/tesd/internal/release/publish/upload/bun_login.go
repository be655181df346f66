package upload

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"golang.org/x/mod/semver"
)

// bunWithOwnLogins is a version of Bun that sends each registry its own login. 1.4.0 sends none.
const bunWithOwnLogins = "1.5"

// tokenVariable returns the variable in which the user has given Bun a token, or "". That token is
// for every registry but those of the scopes.
func (b bun) tokenVariable() string {
	return b.firstSet("BUN_CONFIG_TOKEN", "NPM_CONFIG_TOKEN", "npm_config_token")
}

// loginEnv returns the variable that makes Bun send a registry its own token, if Bun needs one.
//
// Before version 1.4, Bun chooses the login of the general registry in its files, and keeps it when
// a flag or a variable names another registry. The error says that tesd cannot prevent that.
func (b bun) loginEnv(ctx context.Context, to index) ([]string, error) {
	version := b.version(ctx)
	if !semver.IsValid("v" + version) {
		version = "of an unknown version"
	}
	isOld := semver.Compare("v"+version, "v1.4") < 0 // an unknown one is below all others
	if !isOld || b.tokenVariable() != "" || to.address == "" || to.isAt(b.scopeRegistry()) {
		return nil, nil
	}
	// In those versions, each .npmrc beats each bunfig.toml, and npm's setting "userconfig" has no
	// effect.
	inNPMRC := func(dir, key string) string { return b.npmrcValue(filepath.Join(dir, ".npmrc"), key) }
	project, home := b.path(b.settingsDir()), filepath.Dir(b.userBunfig())
	inBunfig, _ := b.expand(b.bunfigRegistry("registry"))
	general := cmp.Or(inNPMRC(project, "registry"), inNPMRC(home, "registry"), inBunfig, b.publicRegistry(ctx))
	if to.isAt(general) || to.isAt(cmp.Or(inNPMRC(project, b.scopeKey()), inNPMRC(home, b.scopeKey()))) {
		return nil, nil
	}
	if token, _ := b.expand(b.npmrcLogin(to, "_authToken")); token != "" {
		return []string{"BUN_CONFIG_TOKEN=" + token}, nil
	}
	return nil, fmt.Errorf("with Bun %s, %s would go to %s with the login of another registry. "+
		"Put an _authToken for that address into ~/.npmrc, or use Bun %s or later", version, b.Name, to, bunWithOwnLogins)
}

func (b bun) secretVariable(ctx context.Context, to index) (string, error) {
	if own := b.tokenVariable(); own != "" && !to.isAt(b.scopeRegistry()) {
		return own, nil
	}
	return b.nodePackage.secretVariable(ctx, to)
}

func (b bun) guardLogin(ctx context.Context, to index) error {
	_, err := b.loginEnv(ctx, to)
	return err
}

// lacksLogin returns an error if the output of a dry run says that the scope has no login.
func (b bun) lacksLogin(output string) error {
	if !strings.Contains(output, "missing authentication") {
		return nil
	}
	return noCredentials("bun has no login for the registry of %s. Put that registry and its token into .npmrc or bunfig.toml", b.Name)
}

// login needs a token, because Bun cannot exchange an ID token.
func (b bun) login(ctx context.Context, to index) Login {
	l := b.npmrcJobLogin(ctx, to)
	l.TrustedOnGitHub, l.TrustedOnGitLab = false, false
	l.StagesWithNPM = true
	return l
}
