package httpapi_test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/google/go-cmp/cmp"
)

const routesIntroduction = `# Routes

<!-- Generated from the OpenAPI document: go test ./httpapi -run Reference -update -->

This page lists every route, parameter, field and error code, as ` + "`GET /openapi.json`" + ` does. [HTTP API](../registry/api.md) explains how they
work together. A question mark follows what is optional. Each route lists the errors that depend on the state of the cluster.

`

// sharedParameterUses is the number of routes from which a parameter is described once, instead of in each route.
const sharedParameterUses = 8

// longMeaning is the length in bytes above which a meaning is printed once. Other rows that have it link to the first.
const longMeaning = 100

// TestRouteReference checks that docs/reference/routes.md matches the OpenAPI document.
func TestRouteReference(t *testing.T) {
	const page = "../docs/reference/routes.md"
	document := openAPIDocument(t)
	want := routeReference(document.T)
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("docs/reference/routes.md is outdated; run this test with -update (-want +got):\n%s", diff)
	}
}

// routeReference returns the document as Markdown.
func routeReference(document *openapi3.T) string {
	routes := listRoutes(document)
	shared := sharedParameters(routes)
	var b strings.Builder
	b.WriteString(routesIntroduction + document.Info.Description + "\n\n| route | purpose |\n| --- | --- |\n")
	for _, r := range routes {
		fmt.Fprintf(&b, "| [`%s`](#%s) | %s |\n", r.name, anchor(r.name), r.Summary)
	}
	b.WriteString("\n## Shared parameters\n" + table("parameter", shared) + "\n## Operations\n")
	for _, r := range routes {
		b.WriteString(r.section(shared))
	}
	b.WriteString("\n## Types\n")
	for _, name := range slices.Sorted(maps.Keys(document.Components.Schemas)) {
		b.WriteString(typeSection(name, document.Components.Schemas[name].Value))
	}
	return linkRepeatedMeanings(b.String())
}

// anchor returns the fragment that links to a heading.
func anchor(heading string) string {
	return strings.NewReplacer(" ", "-", "/", "", "{", "", "}", "", ".", "").Replace(strings.ToLower(heading))
}

// linkRepeatedMeanings replaces each long meaning that an earlier row of the page has with a link to that row's section.
func linkRepeatedMeanings(page string) string {
	var b strings.Builder
	var heading string
	links := make(map[string]string) // by meaning
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "#") {
			heading = strings.Trim(line, "# \n")
		}
		if cells := strings.Split(strings.Trim(line, "| \n"), " | "); len(cells) == 3 && len(cells[2]) > longMeaning {
			name, meaning := strings.Replace(cells[0], "?", "", 1), cells[2]
			if link, repeated := links[meaning]; repeated {
				line = strings.Replace(line, meaning, link, 1)
			} else {
				links[meaning] = fmt.Sprintf("See %s in [%s](#%s).", name, heading, anchor(heading))
			}
		}
		b.WriteString(line)
	}
	return b.String()
}

// documentedRoute is an operation with its method and path.
type documentedRoute struct {
	name string
	*openapi3.Operation
}

// listRoutes returns the routes sorted by path, without their copies for named registries.
func listRoutes(document *openapi3.T) (routes []documentedRoute) {
	for _, pattern := range slices.Sorted(maps.Keys(document.Paths.Map())) {
		if strings.HasPrefix(pattern, "/registries/{registry}/") {
			continue
		}
		operations := document.Paths.Value(pattern).Operations()
		for _, method := range slices.Sorted(maps.Keys(operations)) {
			routes = append(routes, documentedRoute{method + " " + pattern, operations[method]})
		}
	}
	return routes
}

// sharedParameters returns the table rows of the parameters that many routes have.
func sharedParameters(routes []documentedRoute) (rows []string) {
	uses := make(map[string]int)
	for _, r := range routes {
		for _, p := range r.Parameters {
			row := parameterRow(p.Value)
			if uses[row]++; uses[row] == sharedParameterUses {
				rows = append(rows, row)
			}
		}
	}
	return rows
}

func (r documentedRoute) section(shared []string) string {
	var own, sharedNames []string
	for _, p := range r.Parameters {
		if row := parameterRow(p.Value); slices.Contains(shared, row) {
			sharedNames = append(sharedNames, p.Value.Name)
		} else {
			own = append(own, row)
		}
	}
	text := fmt.Sprintf("\n### %s\n\n%s. %s\n%s\n", r.name, r.Summary, r.Description, table("parameter", own))
	if r.RequestBody != nil {
		text += "- Request: " + typeName(r.RequestBody.Value.Content.Get("application/json").Schema) + "\n"
	}
	if success := r.Responses.Status(http.StatusOK); success != nil && success.Value.Content["application/json"] != nil {
		text += "- Response: " + typeName(success.Value.Content["application/json"].Schema) + "\n"
	}
	text += "- [Shared parameters](#shared-parameters): " + codeList(sharedNames) + "\n"
	if codes := r.stateErrors(); len(codes) > 0 {
		text += "- [Errors](#code): " + codeList(codes) + "\n"
	}
	return text
}

// stateErrors returns the codes of the route's errors that depend on the state of the cluster.
func (r documentedRoute) stateErrors() (codes []any) {
	for _, status := range []int{http.StatusNotFound, http.StatusConflict, http.StatusGone, http.StatusPreconditionFailed, http.StatusUnprocessableEntity} {
		if response := r.Responses.Status(status); response != nil {
			narrowed := response.Value.Content["application/json"].Schema.Value.AllOf[1].Value
			codes = append(codes, narrowed.Properties["error"].Value.Properties["code"].Value.Enum...)
		}
	}
	return codes
}

func typeSection(name string, schema *openapi3.Schema) string {
	text := "\n### " + name + "\n"
	switch {
	case schema.Description != "":
		return text + "\n" + schema.Description + "\n"
	case len(schema.Enum) > 0:
		return text + "\n" + codeList(schema.Enum) + "\n"
	}
	var rows []string
	for _, field := range slices.Sorted(maps.Keys(schema.Properties)) {
		property := schema.Properties[field]
		rows = append(rows, tableRow(field, slices.Contains(schema.Required, field), typeName(property), property.Value.Description))
	}
	return text + table("field", rows)
}

// typeName describes the values of a schema, with a link if it is a named type.
func typeName(schema *openapi3.SchemaRef) string {
	switch value := schema.Value; {
	case schema.Ref != "":
		name := path.Base(schema.Ref)
		return fmt.Sprintf("[%s](#%s)", name, strings.ToLower(name))
	case value.Items != nil:
		return "list of " + typeName(value.Items)
	case len(value.Enum) > 0:
		return codeList(value.Enum)
	case value.Type == nil:
		return "string"
	default:
		return strings.Join(value.Type.Slice(), " or ")
	}
}

func parameterRow(p *openapi3.Parameter) string {
	return tableRow(p.Name, p.Required, p.In+": "+typeName(p.Schema), p.Description)
}

func tableRow(name string, required bool, value, meaning string) string {
	if !required {
		name += "?"
	}
	return fmt.Sprintf("| `%s` | %s | %s |\n", name, value, meaning)
}

func table(subject string, rows []string) string {
	if len(rows) == 0 {
		return ""
	}
	return "\n| " + subject + " | value | meaning |\n| --- | --- | --- |\n" + strings.Join(rows, "")
}

// codeList formats values as code, and leaves out null and the empty string.
func codeList[T any](values []T) string {
	var quoted []string
	for _, v := range values {
		if any(v) != nil && any(v) != "" {
			quoted = append(quoted, fmt.Sprintf("`%v`", v))
		}
	}
	return strings.Join(quoted, ", ")
}
