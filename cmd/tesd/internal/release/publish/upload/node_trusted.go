package upload

import (
	"context"
	"fmt"
	"os"
	"regexp"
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

// checkLoginOrTrust returns an error if npm or pnpm has neither a valid token nor the trust of the registry. Both prefer
// trusted publishing to a token, so its trial, which runs in trialDir, also matters with a token: it can turn provenance on.
func (p nodePackage) checkLoginOrTrust(ctx context.Context, whoami command, trialDir string, to *index) error {
	if regexp.MustCompile(urlWithUser).MatchString(to.address) {
		return nil // a command line would show the password to every user of the machine
	}
	whoami.args = append(whoami.args, flag("registry", to.address)...)
	loggedOut := p.checkLogin(ctx, whoami)
	if !p.hasIDToken() {
		return loggedOut
	}
	untrusted := p.checkTrustedPublisher(ctx, whoami.args[0], trialDir, to)
	if loggedOut == nil {
		return nil
	}
	p.reliesOnTrust.Store(true)
	return untrusted
}

// checkTrustedPublisher lets npm exchange the ID token of the job, as it does in a dry run of an upload. The dry run gets
// an empty package of the same name, so that it runs no hook. Only a clear refusal is an error.
//
// If another tool uploads, npm may be missing, too old, or set up differently. Then only the registry's own words count.
func (p nodePackage) checkTrustedPublisher(ctx context.Context, tool, settingsDir string, to *index) error {
	dir, err := temporaryFolder(map[string]string{"package.json": fmt.Sprintf(`{"name": %q, "version": %q}`, p.Name, p.Version)})
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	args := append([]string{"npm", "publish", dir, "--dry-run", "--force", "--loglevel=verbose"}, p.registryFlags(*to)...)
	output, _ := p.query(ctx, command{dir: settingsDir, args: args, withStderr: true})
	says := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(output) }
	to.addsProvenance = says(npmAddsProvenance)

	refused := says(npmNotTrusted) && !says(npmNoReason)
	if tool == "npm" {
		refused = says(npmNotTrusted) || says(npmHasNoToken)
	}
	if !refused {
		return ctx.Err()
	}
	return noCredentials("%s has no valid token for the registry of %s, and gets none by trusted publishing. Set a token, or add this job "+
		"to the trusted publishers of the package; npm supports them from version 11.5.1%s", tool, p.Name, p.printable(regexp.MustCompile(npmExchangeLine).FindString(output)))
}
