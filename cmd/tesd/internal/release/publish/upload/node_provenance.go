package upload

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/tesd/tesd/internal/text/phrase"
)

// nodeCannotSign is what the package managers and the public index say if they refuse provenance.
const nodeCannotSign = `(?i)provenance generation (not supported|is only supported|in Git\w+ \w+ requires)|` +
	`(can't|cannot) generate provenance|when publishing with provenance`

const (
	withoutProvenance = "To upload without provenance, set npm_config_provenance=false in each job that runs tesd."
	provenanceAdvice  = `Release from a job of GitHub Actions with "id-token: write", or from one of GitLab CI with SIGSTORE_ID_TOKEN. ` +
		withoutProvenance
)

// CheckProvenance returns an error if an upload asks for provenance, which this job cannot sign, or
// which the public index would not accept from it. The error matches [ErrCredentials].
func (b *Batch) CheckProvenance(ctx context.Context) error {
	canSign, untrusted := b.checkout.signingJob()
	if !canSign && b.Phase == Proposed { // the job that releases may get an ID token
		return nil
	}
	var unsigned []*artifact
	for _, a := range b.artifacts() {
		m, isNode := a.manager.(nodeManager)
		isDoomed := !canSign || untrusted != "" && a.destination.public
		if isNode && isDoomed && !a.pkg.SkipsUpload && m.node().hasProvenance(ctx, a.destination) {
			unsigned = append(unsigned, a)
		}
	}
	switch names := phrase.AllOf(namesOf(unsigned)); {
	case unsigned == nil:
		return nil
	case canSign:
		return noCredentials("the uploads of %s would have provenance, which the public index does not accept from %s.\n%s", names, untrusted, withoutProvenance)
	default:
		return noCredentials("the settings of %s ask for provenance, which cannot be signed here.\n%s", names, provenanceAdvice)
	}
}

// signingJob reports whether this job can sign provenance. If the job shows that the public index
// would reject the result, untrusted says what it is, such as "a self-hosted runner".
func (c *Checkout) signingJob() (canSign bool, untrusted string) {
	var runner, visibility string
	switch {
	case c.getenv("GITHUB_ACTIONS") != "" && c.getenv("ACTIONS_ID_TOKEN_REQUEST_URL") != "":
		runner = c.getenv("RUNNER_ENVIRONMENT")
		visibility = readSettings(c.getenv("GITHUB_EVENT_PATH"), "event.json").Str("repository", "visibility")
	case c.getenv("GITLAB_CI") != "" && c.getenv("SIGSTORE_ID_TOKEN") != "":
		runner = runnerInToken(c.getenv("SIGSTORE_ID_TOKEN"))
		visibility = c.getenv("CI_PROJECT_VISIBILITY")
	default:
		return false, ""
	}
	switch {
	case runner == "self-hosted":
		return true, "a self-hosted runner"
	case visibility == "private", visibility == "internal":
		return true, "a repository that is " + visibility
	}
	return true, ""
}

// runnerInToken returns the claim runner_environment of an ID token, or "".
func runnerInToken(token string) string {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, _ := base64.RawURLEncoding.DecodeString(encoded) // signing reports an invalid token
	var claims struct {
		Runner string `json:"runner_environment"`
	}
	json.Unmarshal(payload, &claims)
	return claims.Runner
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

// requestsProvenance reports whether the package manager is really asked to sign the upload.
func (p nodePackage) requestsProvenance(ctx context.Context) bool {
	return !p.declinesProvenance() && p.client.wantsProvenance(ctx)
}

// hasProvenance reports whether the upload to an index is signed with provenance.
func (p nodePackage) hasProvenance(ctx context.Context, to index) bool {
	isAdded := to.addsProvenance && p.Manifest.Str("publishConfig", "provenance") == ""
	return isAdded && !p.declinesProvenance() || p.requestsProvenance(ctx)
}
