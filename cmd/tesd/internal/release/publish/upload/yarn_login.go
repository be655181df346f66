package upload

import (
	"cmp"
	"context"
	"path"
	"strings"
)

// secretVariable returns the variable in the token of the scope, of the registry, or else in
// Yarn's general token. Yarn shows which of them has a login, but only the file shows a variable.
// The general token serves any host even if it is spelled out, so its setting counts as a variable.
func (y yarn) secretVariable(ctx context.Context, to index) (string, error) {
	file := y.settings(y.Root, ".yarnrc.yml")
	if scope, _ := y.scopeSettings(ctx); scope != nil && scope.yarnLogin != (yarnLogin{}) { // [yarn.index] has reported an error
		return y.firstSet(variableIn(file.Str("npmScopes", strings.TrimPrefix(y.scope(), "@"), "npmAuthToken"))), nil
	}
	var registries map[string]yarnLogin
	if err := y.setting(ctx, "npmRegistries", &registries); err != nil {
		return "", err
	}
	for key := range registries {
		if to.isAt(key) || to.isAt(parseAddress(to.address).Scheme+":"+key) { // the key can be //HOST
			entry := cmp.Or(file.Get("npmRegistries", key), file.Get("npmRegistries", key+"/"))
			return y.firstSet(variableIn(entry.Str("npmAuthToken"))), nil
		}
	}
	if name := y.firstSet("YARN_NPM_AUTH_TOKEN", variableIn(file.Str("npmAuthToken")), "YARN_NPM_AUTH_IDENT"); name != "" {
		return name, nil
	}
	for _, name := range []string{"npmAuthToken", "npmAuthIdent"} {
		var stars string
		if y.setting(ctx, name, &stars) == nil && stars != "" {
			return name, nil
		}
	}
	return "", nil
}

// A yarnLogin shows whether an entry of npmScopes or npmRegistries has a login. Yarn prints stars
// for it.
type yarnLogin struct {
	Token string `json:"npmAuthToken"`
	Ident string `json:"npmAuthIdent"`
}

// login leaves out Yarn's own address of the public registry, because that registry expects npm's
// address as the audience of an ID token.
func (y yarn) login(ctx context.Context, to index) Login {
	l := Login{TokenVariable: "YARN_NPM_AUTH_TOKEN", TrustedOnGitHub: true, TrustedOnGitLab: true}
	if !strings.Contains(to.address, ".yarnpkg.") {
		l.Registry = y.committedAddress(ctx, to)
	}
	for _, dir := range []string{y.Root, y.Dir} {
		if y.settings(dir, ".yarnrc.yml").Get("npmRegistries") != nil {
			l.Advice = append(l.Advice, "If npmRegistries in "+path.Join(dir, ".yarnrc.yml")+" has an entry for your registry, "+
				"Yarn ignores the job's token, so give that entry this line:\n"+`npmAuthToken: "${YARN_NPM_AUTH_TOKEN:-}"`)
		}
	}
	return l
}

// guardLogin returns nil, because the steps see a token for all hosts in [yarn.secretVariable].
func (yarn) guardLogin(context.Context, index) error { return nil }
