package manifest_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// TestQuoteIfNeeded checks that a version is quoted if the file's format would otherwise read it as another value, as
// YAML reads 6.10 as 6.1.
func TestQuoteIfNeeded(t *testing.T) {
	for _, c := range []struct{ path, text, version, want string }{ // the version replaces the text between « and »
		{path: "a.yaml", text: "v: «6.8»", version: "6.9", want: "v: 6.9"},
		{path: "a.yaml", text: "v: «6.9» # app", version: "6.10", want: `v: "6.10" # app`},
		{path: "a.yaml", text: "v: «6.9»", version: "7.0", want: `v: "7.0"`},
		{path: "a.yaml", text: "v: «6.9»", version: "6.10.0", want: "v: 6.10.0"},
		{path: "a.yaml", text: "v: «99»", version: "100", want: "v: 100"},
		{path: "a.yaml", text: "v: «1»", version: "0701", want: `v: "0701"`},
		{path: "a.yaml", text: "v: «1»", version: "2026_10", want: `v: "2026_10"`},
		{path: "a.yaml", text: "v: «1»", version: "2026-10-01", want: `v: "2026-10-01"`},
		{path: "a.yaml", text: "v: «1»", version: "20261001.1", want: `v: "20261001.1"`},
		{path: "a.yaml", text: "v: 6.«9»", version: "10", want: `v: "6.10"`},
		{path: "a.yaml", text: "v: «@VERSION@»", version: "6.10", want: `v: "6.10"`},
		{path: "a.yaml", text: "v: &v «6.9»\nw: *v", version: "6.10", want: "v: &v \"6.10\"\nw: *v"},
		{path: "a.yaml", text: "é: 1\n---\nv: [6.8, «6.9»]", version: "6.10", want: "é: 1\n---\nv: [6.8, \"6.10\"]"},
		{path: "a.yaml", text: "v: '«6.9»'", version: "6.10", want: "v: '6.10'"},
		{path: "a.yaml", text: "v: !!str «6.9»", version: "6.10", want: "v: !!str 6.10"},
		{path: "a.yaml", text: "v: v«6.9»", version: "6.10", want: "v: v6.10"},
		{path: "a.yaml", text: "v: app:«6.9»", version: "6.10", want: "v: app:6.10"},
		{path: "a.yaml", text: "v: «6.9»-alpine", version: "6.10", want: "v: 6.10-alpine"},
		{path: "a.yaml", text: "# v: «6.9»", version: "6.10", want: "# v: 6.10"},
		{path: "a.yaml", text: "text: |\n  v: «6.9»", version: "6.10", want: "text: |\n  v: 6.10"},
		{path: "a.yaml", text: "{{- if .on }}\nv: «6.9»\n{{- end }}", version: "6.10", want: "{{- if .on }}\nv: \"6.10\"\n{{- end }}"},
		{path: "a.yml.j2", text: "- v: «6.9»", version: "6.10", want: `- v: "6.10"`},
		{path: "CITATION.cff", text: "version: «6.9»", version: "6.10", want: `version: "6.10"`},
		{path: "a.json", text: `{"v":«41»}`, version: "42", want: `{"v":42}`},
		{path: "a.json", text: `{"v":«6.9»}`, version: "6.10", want: `{"v":"6.10"}`},
		{path: "a.json", text: `{"v":«6.9»}`, version: "6.9.1", want: `{"v":"6.9.1"}`},
		{path: "a.json", text: `{"v":"is «6.9» now"}`, version: "6.10", want: `{"v":"is 6.10 now"}`},
		{path: "a.json", text: `{"v":[«1, 2, 3»]}`, version: "1, 3, 0", want: `{"v":[1, 3, 0]}`},
		{path: "a.json", text: `{"v":«1»}`, version: "20261001.1", want: `{"v":20261001.1}`},
		{path: "a.yml.j2", text: "- «6.9»", version: "6.10", want: `- "6.10"`},
		{path: "a.toml", text: "v = «6.9»", version: "6.10", want: `v = "6.10"`},
		{path: "a.properties", text: "v: «6.9»", version: "6.10", want: "v: 6.10"},
	} {
		before, rest, _ := strings.Cut(c.text, "«")
		old, after, _ := strings.Cut(rest, "»")
		f, err := manifest.Decode(c.path, []byte(before+old+after))
		if err != nil {
			t.Fatal(err)
		}
		r := manifest.Replacement{Span: f.Span(len(before), len(before+old)), New: c.version}
		edited, err := f.Apply([]manifest.Replacement{r.QuoteIfNeeded()})
		if err != nil {
			t.Fatal(err)
		}
		if edited.Text != c.want {
			t.Errorf("writing %s into %q in %s: got %q, want %q", c.version, c.text, c.path, edited.Text, c.want)
		}
	}
}
