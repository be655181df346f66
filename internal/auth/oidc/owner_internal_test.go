package oidc

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/fsm"
)

const gitHubIssuer = "https://token.actions.githubusercontent.com"

// TestOwners checks that a trust for a public issuer must spell out a whole owner.
func TestOwners(t *testing.T) {
	for claim, want := range map[string]bool{
		"repository=harbor/ui": true, "repository=harbor/*": true, "repository_id=4711": true,
		"repository_owner=harbor": true, "repository_owner_id=42": true, "workflow_ref=harbor/ui/*": true,
		"project_path=harbor/*": true, "project_id=815": true, "namespace_path=harbor/*": true, "namespace_id=72": true,
		"sub=repo:harbor/ui:*": true, "sub=repo:harbor@42/*": true, "sub=project_path:harbor/*": true,
		"sub=repository_owner_id:42:*": true, "enterprise_id=2": true, "job_project_id=815": true,
		"sub=job_project_path:harbor/ui:*": true, "organization_slug=harbor": true, "sub=organization:harbor:*": true,

		"ref=refs/heads/main": false, "job_workflow_ref=harbor/ui/*": false, "actor=ada": false,
		"repository=*": false, "repository=harbor*": false, "repository=*/ui": false, "repository=harbo?/ui": false,
		"repository=/*": false, "repository_id=47*": false, "repository_owner=harbor*": false, "namespace_id=7?": false,
		"sub=*": false, "sub=repo:*": false, "sub=repo:*:ref:refs/heads/main": false, "sub=repo:harbor*/ui:*": false,
		"sub=*:harbor/ui:*": false, "sub=job_workflow_ref:harbor/ui/*": false,
		"enterprise_id=*": false, "job_project_path=harbor*": false, "build_branch=main": false,
	} {
		name, glob, _ := strings.Cut(claim, "=")
		claims := []fsm.Claim{{Name: "ref_protected", Glob: "true"}, {Name: name, Glob: glob}}
		for _, issuer := range []string{gitHubIssuer, "https://gitlab.com", "https://GitLab.com/", "https://agent.buildkite.com"} {
			if err := CheckOwner(&fsm.Trust{Issuer: issuer, Claims: claims}); (err == nil) != want {
				t.Errorf("%s for %s: got the error %v, want it accepted: %t", claim, issuer, err, want)
			}
		}
		if err := CheckOwner(&fsm.Trust{Issuer: "https://gitlab.example", Claims: claims}); err != nil {
			t.Errorf("%s for a private issuer: %v", claim, err)
		}
	}
}

// noNetwork fails every request.
type noNetwork struct{}

func (noNetwork) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("this test has no network")
}

// TestStoredTrustWithoutOwner checks that such a trust admits nobody, and that the job learns why.
func TestStoredTrustWithoutOwner(t *testing.T) {
	issuers := New(hclog.NewNullLogger(), time.Now)
	issuers.client = &http.Client{Transport: noNetwork{}}
	encode := func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) }
	token := encode(`{"alg":"RS256"}`) + "." + encode(`{"iss":"`+gitHubIssuer+`"}`) + "." + encode("signature")
	trust := &fsm.Trust{Issuer: gitHubIssuer, Audience: "tesd", Claims: []fsm.Claim{{Name: "ref", Glob: "*"}}}

	_, err := issuers.Identify(t.Context(), token, []*fsm.Grant{{Name: "old", Trust: trust}})

	if err == nil || !strings.Contains(err.Error(), "names no owner") {
		t.Errorf("got the error %v, want one about the owner", err)
	}
}
