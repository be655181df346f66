package upload

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
)

// What npm says in a dry run of an upload.
const (
	npmHasNoToken     = `requires you to be logged in`
	npmNotTrusted     = `Failed token exchange`
	npmNoReason       = `body message: Unknown error` // as after a network error
	npmAddsProvenance = `oidc Enabling provenance`
	npmExchangeLine   = `\nnpm verbose oidc .*`
)

// hasIDToken reports whether the job can use trusted publishing, with which the upload itself obtains a token.
func (p nodePackage) hasIDToken() bool {
	return p.getenv("ACTIONS_ID_TOKEN_REQUEST_URL") != "" || p.getenv("NPM_ID_TOKEN") != ""
}

// checkTrustedPublisher lets npm exchange the ID token of the job, as it does in a dry run of an upload. The dry run gets
// an empty package of the same name, so that it runs no hook. Only a clear refusal is an error.
//
// If another tool uploads, npm may be missing, too old, or set up differently. Then only the registry's own words count.
func (p nodePackage) checkTrustedPublisher(ctx context.Context, tool, settingsDir, registry string) error {
	dir, err := temporaryFolder(map[string]string{"package.json": fmt.Sprintf(`{"name": %q, "version": %q}`, p.Name, p.Version)})
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	args := slices.Concat([]string{"npm", "publish", dir, "--dry-run", "--force", "--loglevel=verbose"}, flag("registry", registry))
	if p.scope() != "" {
		args = append(args, flag(p.scope()+":registry", registry)...)
	}
	output, _ := p.query(ctx, command{dir: settingsDir, args: args, withStderr: true})
	says := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(output) }
	p.addsProvenance.Store(says(npmAddsProvenance))

	refused := says(npmNotTrusted) && !says(npmNoReason)
	if tool == "npm" {
		refused = says(npmNotTrusted) || says(npmHasNoToken)
	}
	if !refused {
		return ctx.Err()
	}
	return noCredentials("%s has no valid token for the registry of %s, and gets none by trusted publishing. Set a token, or add this job "+
		"to the trusted publishers of the package; npm supports them from version 11.5.1%s", tool, p.Name, regexp.MustCompile(npmExchangeLine).FindString(output))
}

// provenance reports whether npm signs the upload with provenance, and whether its trial has shown that it does so by itself.
func (p nodePackage) provenance() (isSigned, isAutomatic bool) {
	choice := p.Manifest.Str("publishConfig", "provenance")
	if choice == "false" {
		return false, false
	}
	settings := slices.Concat(p.environ, p.lines(p.settingsDir(), ".npmrc"))
	isInSettings := slices.ContainsFunc(settings, regexp.MustCompile(`(?i)^(npm_config_)?provenance *= *true`).MatchString)
	isAutomatic = p.addsProvenance.Load()
	return choice == "true" || isInSettings || isAutomatic, isAutomatic
}
