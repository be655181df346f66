package upload

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strings"
)

// nodeCannotSign is what the package managers and the public index say if they refuse provenance.
const nodeCannotSign = `(?i)provenance generation (not supported|is only supported|in Git\w+ \w+ requires)|` +
	`(can't|cannot) generate provenance|when publishing with provenance`

const (
	withoutProvenance = "To upload without provenance, set npm_config_provenance=false in each job that runs tesd."
	provenanceAdvice  = `Release from a job of GitHub Actions with "id-token: write", or from one of GitLab CI with SIGSTORE_ID_TOKEN. ` +
		withoutProvenance
)

func (p nodePackage) cannotSign(ctx context.Context, to index, isProposal bool) (problem signingProblem) {
	canSign, untrusted := p.signingJob()
	switch {
	case !canSign && isProposal: // the job that releases may get an ID token
		return problem
	case !canSign:
		problem = signingProblem{"the settings", "ask for provenance, which cannot be signed here.\n" + provenanceAdvice}
	case untrusted != "" && to.public:
		problem = signingProblem{"the uploads", "would have provenance, which the public index does not accept from " + untrusted + ".\n" + withoutProvenance}
	case to.leadsToPublic() && p.namesOtherRepository():
		problem = signingProblem{"the manifests", "name another repository than " + p.jobRepository() +
			", so the public index would not accept their provenance.\n" +
			`Set the field "repository" to the address of this one, in the same case. ` + withoutProvenance}
	default:
		return problem
	}
	if !p.hasProvenance(ctx, to) {
		return signingProblem{}
	}
	return problem
}

// jobRepository returns the path of the repository whose job this is, such as acme/ui, or "".
func (c *Checkout) jobRepository() string {
	return cmp.Or(c.getenv("GITHUB_REPOSITORY"), c.getenv("CI_PROJECT_PATH"))
}

// namesOtherRepository reports whether the field "repository" is not that of the job. It can look
// like github:acme/ui, git@HOST:acme/ui.git or https://HOST/acme/ui/tree/main/p/ui.
func (p nodePackage) namesOtherRepository() bool {
	address := cmp.Or(p.Manifest.Str("repository", "url"), p.Manifest.Str("repository"))
	own := p.jobRepository()
	return address != "" && own != "" && !matches(`(^|[:/])`+regexp.QuoteMeta(own)+`(\.git)?($|[/#])`, address)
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
