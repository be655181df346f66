package upload

import (
	"cmp"
	"context"

	"github.com/tesd/tesd/internal/text/phrase"
)

// nodeCannotSign is what npm and Yarn say if they are asked for provenance where they cannot sign.
const nodeCannotSign = `(?i)provenance generation (not supported|is only supported|in Git\w+ \w+ requires)`

const provenanceAdvice = `Release from a job of GitHub Actions with "id-token: write", or from one of GitLab CI with SIGSTORE_ID_TOKEN. ` +
	"To upload without provenance, run the command with npm_config_provenance=false in the environment."

// CheckProvenance returns an error if an upload asks for provenance, which this job cannot sign.
// The error matches [ErrCredentials].
func (b *Batch) CheckProvenance(ctx context.Context) error {
	c := b.checkout
	onGitHub := c.getenv("GITHUB_ACTIONS") != "" && c.getenv("ACTIONS_ID_TOKEN_REQUEST_URL") != ""
	onGitLab := c.getenv("GITLAB_CI") != "" && c.getenv("SIGSTORE_ID_TOKEN") != ""
	if onGitHub || onGitLab || c.declinesProvenance() {
		return nil
	}
	var unsigned []*artifact
	for _, a := range b.artifacts() {
		if m, isNode := a.manager.(nodeManager); isNode && !a.pkg.SkipsUpload && m.wantsProvenance(ctx) {
			unsigned = append(unsigned, a)
		}
	}
	if unsigned == nil {
		return nil
	}
	return noCredentials("the settings of %s ask for provenance, which cannot be signed here.\n%s", phrase.AllOf(namesOf(unsigned)), provenanceAdvice)
}

// asksForProvenance reports whether the manifest asks for provenance, or else the settings.
func (p nodePackage) asksForProvenance(inSettings func() bool) bool {
	if choice := p.Manifest.Str("publishConfig", "provenance"); choice != "" {
		return choice == "true"
	}
	return inSettings()
}

// declinesProvenance reports whether the environment turns provenance off. Unlike npm, tesd lets
// that outrank the manifest, which nobody can change once a release has begun.
func (c *Checkout) declinesProvenance() bool {
	return cmp.Or(c.getenv("npm_config_provenance"), c.getenv("NPM_CONFIG_PROVENANCE")) == "false"
}

// hasProvenance reports whether the upload to an index is signed with provenance.
func (p nodePackage) hasProvenance(ctx context.Context, to index) bool {
	isAdded := to.addsProvenance && p.Manifest.Str("publishConfig", "provenance") == ""
	return !p.declinesProvenance() && (isAdded || p.client.wantsProvenance(ctx))
}
