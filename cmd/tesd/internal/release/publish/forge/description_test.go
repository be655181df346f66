package forge_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestRequestsMatchGitHubsDescription validates all requests against the file generated/api.github.com.json of the npm
// package @octokit/openapi. Fields and parameters that the description lacks are errors too.
func TestRequestsMatchGitHubsDescription(t *testing.T) {
	testenv.SkipUnlessWide(t)
	name := os.Getenv("TESD_TEST_GITHUB_OPENAPI")
	if name == "" {
		testenv.Missing(t, "GitHub's OpenAPI description in TESD_TEST_GITHUB_OPENAPI")
	}
	description, err := openapi3.NewLoader().LoadFromFile(name)
	must(t, err)
	routes := http.NewServeMux()
	for _, path := range []string{"", "/releases", "/releases/{release_id}", "/releases/tags/{tag}", "/pulls", "/pulls/{pull_number}"} {
		item := description.Paths.Value("/repos/{owner}/{repo}" + path)
		for method, operation := range item.Operations() {
			routes.HandleFunc(method+" /api/v3/repos/{owner}/{repo}"+path, func(_ http.ResponseWriter, r *http.Request) { validate(t, operation, r) })
		}
	}
	routes.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s %s is not described", r.Method, r.URL) })
	s := forgetest.GitHub(t)
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		routes.ServeHTTP(w, r)
		return false
	})
	checkReleasesAndPullRequests(t, forge.GitHub, s)
}

func validate(t *testing.T, operation *openapi3.Operation, r *http.Request) {
	for name := range r.URL.Query() {
		if p := operation.Parameters.GetByInAndName("query", name); p == nil {
			t.Errorf("%s has no parameter %s", operation.OperationID, name)
		} else if err := openapi3filter.ValidateParameter(t.Context(), &openapi3filter.RequestValidationInput{Request: r}, p); err != nil {
			t.Errorf("%s: %v", operation.OperationID, err)
		}
	}
	if operation.RequestBody == nil {
		return
	}
	text, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(text))
	var body map[string]any
	json.Unmarshal(text, &body)
	schema := *operation.RequestBody.Value.Content.Get(r.Header.Get("Content-Type")).Schema.Value
	schema.AdditionalProperties = openapi3.AdditionalProperties{Has: new(false)}
	if err := schema.VisitJSON(body); err != nil {
		message, _, _ := strings.Cut(err.Error(), "\n")
		t.Errorf("%s: %s", operation.OperationID, message)
	}
}
