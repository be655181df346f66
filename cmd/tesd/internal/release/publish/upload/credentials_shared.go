package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/text/phrase"
)

// errTokenUnknown means that a question about the logins has failed.
var errTokenUnknown = errors.New("cannot tell which token Yarn would send")

// sharedTokens returns an error that names each variable whose token the uploads would send to
// several hosts. Each of those hosts could then publish to the others.
func sharedTokens(ctx context.Context, artifacts []*artifact) error {
	if len(hostsOf(artifacts)) < 2 {
		return nil
	}
	readers := make(map[string][]*artifact)
	for _, a := range artifacts {
		if y, isYarn := a.manager.(yarn); isYarn {
			if _, err := y.registryLogins(ctx); err != nil {
				return fmt.Errorf("%w with %s: %w", errTokenUnknown, a.Name, err)
			}
		}
		if name := a.secretVariable(ctx, a.destination); name != "" {
			readers[name] = append(readers[name], a)
		}
	}
	var refusals []error
	for _, name := range slices.Sorted(maps.Keys(readers)) {
		if hosts := hostsOf(readers[name]); len(hosts) > 1 {
			refusals = append(refusals, fmt.Errorf("the uploads of %s would send the token in %s to both %s.\nGive each host a login of its own %s, in place of %[2]s",
				phrase.AllOf(namesOf(readers[name])), name, phrase.AllOf(hosts), loginPlace(readers[name][0].tool())))
		}
	}
	return errors.Join(refusals...)
}

// CheckTokensOfAll is like the check of [Batch.Locate] for shared tokens, but also counts the
// packages that are not due. The job would give them its token with their next release.
func (b *Batch) CheckTokensOfAll(ctx context.Context) error {
	all := b.artifacts()
	var exposed []string // the ecosystems with a token that serves any host
	for _, a := range all {
		if a.secretVariable(ctx, a.destination) != "" {
			exposed = append(exposed, a.Ecosystem)
		}
	}
	for _, other := range b.checkout.Artifacts {
		if a := withName(b.others, other); a != nil && slices.Contains(exposed, a.Ecosystem) {
			if b.locate(ctx, a); a.refusal == nil { // otherwise its own release is refused
				all = append(all, a)
			}
		}
	}
	if err := sharedTokens(ctx, all); err != nil {
		return fmt.Errorf("%w.\nIf each host has a job of its own, name that job's packages in the arguments", err)
	}
	return nil
}

func hostsOf(artifacts []*artifact) (hosts []string) {
	for _, a := range artifacts {
		hosts = append(hosts, cmp.Or(a.destination.host(), a.destination.String()))
	}
	return distinct(hosts)
}

func namesOf(artifacts []*artifact) (names []string) {
	for _, a := range artifacts {
		names = append(names, a.Name)
	}
	return names
}

// loginPlace says where a package manager keeps a login that is only for one host.
func loginPlace(tool string) string {
	switch tool {
	case "uv":
		return `with "uv auth login ADDRESS" or in ~/.netrc`
	case "yarn":
		return "under npmRegistries in .yarnrc.yml"
	case "cargo", "poetry":
		return "under a name of its own"
	}
	return `in .npmrc, or for one run with "env npm_config_//HOST/PATH/:_authToken=TOKEN"`
}

// firstSet returns the first of some variables that has a value, or "".
func (c *Checkout) firstSet(names ...string) string {
	for _, name := range names {
		if name != "" && c.getenv(name) != "" {
			return name
		}
	}
	return ""
}

// variableIn returns NAME for a setting that has ${NAME}, and otherwise "".
func variableIn(setting string) string {
	if match := regexp.MustCompile(`\$\{(\w+)`).FindStringSubmatch(setting); match != nil {
		return match[1]
	}
	return ""
}

func (c cargo) secretVariable(context.Context, index) string { return c.firstSet(c.tokenVariable()) }

func (u uv) secretVariable(context.Context, index) string {
	return u.firstSet(u.tokenVariable(), "UV_PUBLISH_PASSWORD")
}

func (p poetry) secretVariable(_ context.Context, to index) string {
	name := cmp.Or(to.name, poetryDefaultRepository)
	return p.firstSet(poetryTokenVariable(name), "POETRY_HTTP_BASIC_"+inVariable(name)+"_PASSWORD")
}

func (p nodePackage) secretVariable(_ context.Context, to index) string {
	return p.firstSet(variableIn(cmp.Or(p.npmrcLogin(to, "_authToken"), p.npmrcLogin(to, "_auth"), p.npmrcLogin(to, "_password"))))
}

func (b bun) secretVariable(ctx context.Context, to index) string {
	if own := b.tokenVariable(); own != "" && !to.isAt(b.scopeRegistry()) {
		return own
	}
	return b.nodePackage.secretVariable(ctx, to)
}

// secretVariable returns the variable in the token of the scope, of the registry, or else in
// Yarn's general token. Yarn shows which of them has a login, but only the file shows a variable.
// The general token serves any host even if it is spelled out, so its setting counts as a variable.
func (y yarn) secretVariable(ctx context.Context, to index) string {
	file := y.settings(y.Root, ".yarnrc.yml")
	if scope, _ := y.scopeSettings(ctx); scope != nil && scope.yarnLogin != (yarnLogin{}) {
		return y.firstSet(variableIn(file.Str("npmScopes", strings.TrimPrefix(y.scope(), "@"), "npmAuthToken")))
	}
	registries, _ := y.registryLogins(ctx) // [sharedTokens] has reported an error, and [yarn.index] that of the scopes
	for key := range registries {
		if to.isAt(key) || to.isAt(parseAddress(to.address).Scheme+":"+key) { // the key can be //HOST
			entry := cmp.Or(file.Get("npmRegistries", key), file.Get("npmRegistries", key+"/"))
			return y.firstSet(variableIn(entry.Str("npmAuthToken")))
		}
	}
	if name := y.firstSet("YARN_NPM_AUTH_TOKEN", variableIn(file.Str("npmAuthToken")), "YARN_NPM_AUTH_IDENT"); name != "" {
		return name
	}
	for _, name := range []string{"npmAuthToken", "npmAuthIdent"} {
		var stars string
		if y.setting(ctx, name, &stars) == nil && stars != "" {
			return name
		}
	}
	return ""
}

func (y yarn) registryLogins(ctx context.Context) (logins map[string]yarnLogin, err error) {
	err = y.setting(ctx, "npmRegistries", &logins)
	return logins, err
}
