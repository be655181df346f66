package httpapi_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/apicheck"
	"github.com/tesd/tesd/internal/test/testenv"
)

// openAPIDocument returns the document that checks all responses. The tests share it, so they must not change it.
// It differs from the served document only in that every schema forbids unknown fields.
func openAPIDocument(t testing.TB) *apicheck.Document {
	t.Helper()
	parsed, err := document()
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// plainOpenAPI returns the document that a server sends, as plain values.
func plainOpenAPI(t *testing.T) (plain map[string]any) {
	t.Helper()
	body := start(t).get("/openapi.json").body
	if err := json.Unmarshal([]byte(body), &plain); err != nil {
		t.Fatal(err)
	}
	return plain
}

// TestOpenAPIIsValid checks the document with a library for OpenAPI 3.1.
func TestOpenAPIIsValid(t *testing.T) {
	body := start(t).get("/openapi.json").body
	document, err := openapi3.NewLoader().LoadFromData([]byte(body))
	if err != nil {
		t.Fatal(err)
	}
	if err := document.Validate(t.Context()); err != nil {
		t.Error(err)
	}
	if !document.IsOpenAPI31OrLater() {
		t.Errorf("the document is of OpenAPI %s", document.OpenAPI)
	}
}

// TestOpenAPIServerKeepsPathPrefix checks that the document's server URL is relative, so that it works behind a proxy
// that adds a prefix.
func TestOpenAPIServerKeepsPathPrefix(t *testing.T) {
	document := openAPIDocument(t)
	for _, prefix := range []string{"/", "/tesd/"} {
		location := url.URL{Path: prefix + "openapi.json"}
		server, err := location.Parse(document.Servers[0].URL)
		if err != nil || server.Path != prefix {
			t.Errorf("the document at %s names the server %v, %v; want %s", location.Path, server, err, prefix)
		}
	}
}

// TestOpenAPIStyle checks that operations and parameters are described, that every operation has its own name
// and one tag, and that every component is used.
func TestOpenAPIStyle(t *testing.T) {
	document, plain := openAPIDocument(t), plainOpenAPI(t)
	names, tags := make(map[string]string), make(map[string]bool)
	for _, tag := range document.Tags {
		tags[tag.Name] = tag.Description != ""
	}
	for path, item := range document.Paths.Map() {
		for method, o := range item.Operations() {
			at := method + " " + path
			if other := names[o.OperationID]; o.OperationID == "" || other != "" {
				t.Errorf("%s: the operationId %q is that of %q", at, o.OperationID, other)
			}
			names[o.OperationID] = at
			if o.Description == "" {
				t.Errorf("%s is not described", at)
			}
			if o.Summary == "" || strings.HasSuffix(o.Summary, ".") || len(o.Tags) != 1 || !tags[o.Tags[0]] {
				t.Errorf("%s: summary %q, tags %q", at, o.Summary, o.Tags)
			}
			for _, p := range o.Parameters {
				if p.Value.Description == "" {
					t.Errorf("%s: parameter %s is not described", at, p.Value.Name)
				}
			}
		}
	}
	refs := make(map[string]bool)
	collectRefs(plain, refs)
	for section, components := range plain["components"].(map[string]any) {
		for name := range components.(map[string]any) {
			if section == "securitySchemes" { // which are used by name
				continue
			}
			ref := "#/components/" + section + "/" + name
			if general := name == "NotFound" || name == "MethodNotAllowed"; !refs[ref] && !general {
				t.Errorf("%s is used nowhere", ref)
			}
			delete(refs, ref)
		}
	}
	for ref := range refs {
		t.Errorf("%s does not exist", ref)
	}
}

// TestOpenAPIDescribesEveryField checks that each field has a meaning of its own. That of its type does not count.
func TestOpenAPIDescribesEveryField(t *testing.T) {
	plain := plainOpenAPI(t)
	for name, schema := range plain["components"].(map[string]any)["schemas"].(map[string]any) {
		fields, _ := schema.(map[string]any)["properties"].(map[string]any)
		for field, property := range fields {
			description, _ := property.(map[string]any)["description"].(string)
			if description == "" || strings.HasPrefix(description, " Default:") {
				t.Errorf("%s.%s is not described; give the field a doc tag", name, field)
			}
		}
	}
}

func collectRefs(v any, refs map[string]bool) {
	switch v := v.(type) {
	case map[string]any:
		if ref, ok := v["$ref"].(string); ok {
			refs[ref] = true
		}
		for _, inner := range v {
			collectRefs(inner, refs)
		}
	case []any:
		for _, inner := range v {
			collectRefs(inner, refs)
		}
	}
}

// TestOpenAPIAllowsNewFields checks that a client which validates responses accepts the fields of later releases, and that
// the types which only requests have still forbid unknown fields.
func TestOpenAPIAllowsNewFields(t *testing.T) {
	plain := plainOpenAPI(t)
	components := plain["components"].(map[string]any)
	schemas := components["schemas"].(map[string]any)
	inResponses := make(map[string]bool)
	collectRefs(components["responses"], inResponses)
	for found := 0; found < len(inResponses); {
		found = len(inResponses)
		for name, schema := range schemas {
			if inResponses["#/components/schemas/"+name] {
				collectRefs(schema, inResponses)
			}
		}
	}
	for name, schema := range schemas {
		fields := schema.(map[string]any)
		want := fields["type"] == "object" && !inResponses["#/components/schemas/"+name]
		if got := fields["additionalProperties"] == false; got != want {
			t.Errorf("%s forbids unknown fields: %v, want %v", name, got, want)
		}
	}
}

// TestOpenAPIKeepsEnums checks that error codes and release states stay enums in the document, because generators make
// constants from them.
func TestOpenAPIKeepsEnums(t *testing.T) {
	document := openAPIDocument(t)
	schemas := document.Components.Schemas
	for want, schema := range map[string]*openapi3.SchemaRef{
		"VERSION_CONFLICT": schemas["Code"],
		"released":         schemas["ReleaseInfo"].Value.Properties["state"],
	} {
		if !slices.Contains(schema.Value.Enum, any(want)) {
			t.Errorf("the enum %v lacks %s", schema.Value.Enum, want)
		}
	}
}

// TestOpenAPIHasEveryCode checks that some response has each code.
func TestOpenAPIHasEveryCode(t *testing.T) {
	document := openAPIDocument(t)
	told := make(map[string]bool)
	for _, response := range document.Components.Responses {
		for _, media := range response.Value.Content {
			for _, part := range media.Schema.Value.AllOf {
				if e := part.Value.Properties["error"]; e != nil && part.Ref == "" {
					for _, code := range e.Value.Properties["code"].Value.Enum {
						told[code.(string)] = true
					}
				}
			}
		}
	}
	for _, code := range document.Components.Schemas["Code"].Value.Enum {
		if !told[code.(string)] {
			t.Errorf("no answer has code %s", code)
		}
	}
}

// TestOpenAPIFinds checks that apicheck reports each way in which a response can differ from the OpenAPI document. The other
// tests rely on it to check their responses.
func TestOpenAPIFinds(t *testing.T) {
	h := start(t)
	document := openAPIDocument(t)
	const path = "/version/entities/global:main"
	good := h.get(path).body
	body := func(old, new string) func(*http.Response) {
		return func(r *http.Response) { r.Body = io.NopCloser(strings.NewReader(strings.Replace(good, old, new, 1))) }
	}
	for name, c := range map[string]struct {
		edit func(*http.Response)
		want string // "" if there is nothing to find
	}{
		"as it is":       {body("{", "{"), ""},
		"a new field":    {body(`"revision"`, `"new":1,"revision"`), `property "new" is unsupported`},
		"a lost field":   {body(`"displayInUi":true,`, ""), `property "displayInUi" is missing`},
		"another type":   {body(`"displayInUi":true`, `"displayInUi":1`), "/displayInUi"},
		"not JSON":       {body("{", "<"), "body"},
		"a new status":   {func(r *http.Response) { r.StatusCode = 418 }, "does not have this status"},
		"a lost header":  {func(r *http.Response) { r.Header.Del("Tes-Node") }, "header Tes-Node is missing"},
		"a new header":   {func(r *http.Response) { r.Header.Set("X-New", "1") }, "does not have header X-New"},
		"an ill header":  {func(r *http.Response) { r.Header.Set("ETag", "1") }, "header Etag"},
		"another medium": {func(r *http.Response) { r.Header.Set("Content-Type", "text/html") }, "text/html"},
	} {
		t.Run(name, func(t *testing.T) {
			var found []string
			web := &http.Client{Transport: &apicheck.Transport{
				Base: edited{h.http.Transport, c.edit}, Document: document,
				Report: func(err error) { found = append(found, fmt.Sprint(err)) },
			}}
			resp, err := web.Get(h.url + path)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if c.want == "" && len(found) > 0 || c.want != "" && !slices.ContainsFunc(found, func(s string) bool { return strings.Contains(s, c.want) }) {
				t.Errorf("found %q, want %q", found, c.want)
			}
		})
	}
}

// edited is a transport that changes the responses.
type edited struct {
	base http.RoundTripper
	edit func(*http.Response)
}

func (e edited) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := e.base.RoundTrip(req)
	if err == nil {
		e.edit(resp)
	}
	return resp, err
}

// TestClientKnowsEveryRoute checks that the Go client has a method for each operation on registries and the
// cluster.
func TestClientKnowsEveryRoute(t *testing.T) {
	document := openAPIDocument(t)
	// A method has the name of its operation, with these exceptions. "" means that the client needs none.
	known := map[string]string{
		"put": "Put", "delete": "Delete", "livez": "", "readyz": "Ready", "metrics": "", "openapi": "", "page": "", "pageFile": "", "events": "", "watchAtRoot": "", "watchOfRegistryAtRoot": "", "transfer": "TransferLeadership",
		"join": "JoinRun", "renew": "", "progress": "", // a client.Run sends the latter two
	}
	for _, item := range document.Paths.Map() {
		for _, o := range item.Operations() {
			name, noted := known[o.OperationID]
			if !noted {
				name = strings.ToUpper(o.OperationID[:1]) + o.OperationID[1:]
			}
			if name == "" || strings.HasSuffix(o.OperationID, "OfRegistry") {
				continue
			}
			if _, has := reflect.TypeFor[*client.Client]().MethodByName(name); !has {
				t.Errorf("operation %s has no method %s of the client", o.OperationID, name)
			}
		}
	}
}

// TestTypeScriptClient compiles testdata/client.ts against the types that openapi-typescript generates.
func TestTypeScriptClient(t *testing.T) {
	testenv.SkipUnlessLong(t) // it installs packages with npm
	program, err := os.ReadFile("testdata/client.ts")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"package.json": "{}", "client.ts": string(program), "openapi.json": start(t).get("/openapi.json").body} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range []string{
		"install --prefer-offline --no-audit --ignore-scripts openapi-typescript@7.13.0 typescript@5.9.3",
		"exec --no -- openapi-typescript openapi.json --output tesd.ts",
		"exec --no -- tsc --strict --noEmit --lib es2022 client.ts",
	} {
		cmd := exec.CommandContext(t.Context(), "npm", strings.Fields(args)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("npm %s: %v\n%s", args, err, out)
		}
	}
}

// TestOpenAPIHasEarlyRefusals sends each route a request that is refused before its handler runs. The harness checks that the
// document lists the code.
func TestOpenAPIHasEarlyRefusals(t *testing.T) {
	h := startEmpty(t, newFakeNode(keepAll))
	document := openAPIDocument(t)
	for pattern, item := range document.Paths.Map() {
		if strings.HasSuffix(pattern, "/version/") { // it exists only for WebSockets
			continue
		}
		path := strings.NewReplacer("{registry}", "not%20an%20id", "{", "", "}", "").Replace(pattern)
		for method, operation := range item.Operations() {
			if strings.Contains(pattern, "{registry}") {
				h.do(method, path, "").wantFailure(404, client.CodeRegistryNotFound)
			} else if !slices.Contains(verbs[""], operation.OperationID) {
				req, _ := http.NewRequest(method, h.url+path, nil)
				req.Host = "tesd.example"
				h.send(req, nil).wantFailure(403, client.CodeForbidden)
			}
		}
	}
}
