package config_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"go.yaml.in/yaml/v4"
)

var update = flag.Bool("update", false, "rewrite the reference in docs/reference/settings.md")

const (
	referencePage   = "../../../../../docs/reference/settings.md"
	referenceMarker = "<!-- The rest is generated: go test ./cmd/tesd/internal/release/config -update -->\n"
)

// TestReferenceIsCurrent checks that the generated part of the settings' reference matches the code.
func TestReferenceIsCurrent(t *testing.T) {
	page, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	introduction, _, ok := strings.Cut(string(page), referenceMarker)
	if !ok {
		t.Fatalf("the page lacks the line %s", referenceMarker)
	}
	want := introduction + referenceMarker + reference()
	if *update {
		if err := os.WriteFile(referencePage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(want, string(page)); diff != "" {
		t.Errorf("docs/reference/settings.md is outdated; run this test with -update (-want +got):\n%s", diff)
	}
}

// reference returns a table for each struct that [config.Config] contains.
func reference() string {
	type section struct {
		title string
		reflect.Type
	}
	var b strings.Builder
	sections, seen := []section{{"Top level", reflect.TypeFor[config.Config]()}}, make(map[reflect.Type]bool)
	for i := 0; i < len(sections); i++ {
		fmt.Fprintf(&b, "\n## %s\n\n| key | value | meaning |\n| --- | --- | --- |\n", sections[i].title)
		for _, f := range reflect.VisibleFields(sections[i].Type) {
			key := f.Tag.Get("key")
			if key == "" {
				continue
			}
			kind, inner := describe(f.Type, f.Tag)
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", key, kind, literal.ReplaceAllString(f.Tag.Get("doc"), "$1`$2`"))
			if inner.Kind() == reflect.Struct && !seen[inner] {
				seen[inner], sections = true, append(sections, section{"`" + key + "`", inner})
			}
		}
	}
	return b.String()
}

// literal matches the words of a description that are code.
var literal = regexp.MustCompile(`(^| )("[^"]*"|\{\w+\}(?:/[\w.]*\w)?|[*!])`)

// describe returns the values of a type in words, and the type of its innermost elements.
func describe(t reflect.Type, tag reflect.StructTag) (string, reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer:
		return describe(t.Elem(), tag)
	case reflect.Bool:
		return "boolean", t
	case reflect.Struct:
		return "keys", t
	case reflect.Slice, reflect.Map:
		element, inner := describe(t.Elem(), tag)
		if t.Kind() == reflect.Map {
			return "name: " + element, inner
		}
		return "[" + element + "]", inner
	}
	if choices := strings.Fields(tag.Get("enum")); len(choices) > 0 {
		return "`" + strings.Join(choices, "`, `") + "`", t
	}
	return "text", t
}

// TestSchemaAgreesWithTheReader checks that a JSON Schema validator and tesd accept the same files, including the
// examples in the manual.
func TestSchemaAgreesWithTheReader(t *testing.T) {
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("urn:tesd", asJSON(t, config.Schema())); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile("urn:tesd")
	if err != nil {
		t.Fatal(err)
	}
	isValid := map[string]bool{
		"{}":                              true,
		"tag: false\nchangelog: false":    true,
		"changelog: NEWS.md":              true,
		"changelog: {summary: false}":     true,
		"groups: [[a, '!b']]":             true,
		"prepare:\npackages:\n  a:\n":     true,
		"packages:\n  # a: {}\n":          true,
		"packages: {a: {copies: null}}":   true,
		"ranges:\nexclude:\ninfer:\n":     true,
		"forge-releases: draft":           true,
		"forge-releases: true":            true,
		"forge-releases: false":           true,
		"forge-releases: drafts":          false,
		"dependants: never":               false,
		"dependents: often":               false,
		"infer: 'no'":                     false,
		"groups: [a]":                     false,
		"prepare: ''":                     false,
		"commits: {types: {docs: tiny}}":  false,
		"packages: {a: {relase: false}}":  false,
		"packages: {a: {files: [x.yml]}}": false,
		"packages: {a: {baseline: {version: '1.0.0', commit: abcdef0}, copies: [{path: a, key: b, final-only: true}]}}": true,
	}
	page, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	for _, example := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1) {
		isValid[string(example[1])] = true
	}
	for text, valid := range isValid {
		var document any
		if err := yaml.Unmarshal([]byte(text), &document); err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(asJSON(t, document)); (err == nil) != valid {
			t.Errorf("%q: the schema gives %v", text, err)
		}
		if _, err := config.Parse(config.FileName, []byte(text)); (err == nil) != valid {
			t.Errorf("%q: the reader gives %v", text, err)
		}
	}
}

func asJSON(t *testing.T, v any) any {
	t.Helper()
	text, err := json.Marshal(v)
	if err == nil {
		v, err = jsonschema.UnmarshalJSON(bytes.NewReader(text))
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}
