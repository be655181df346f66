package manifest_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

func TestQuoteIfNeeded(t *testing.T) {
	for _, c := range []struct{ path, text, version, want string }{ // the version replaces the text between « and »
		{"a.yaml", "v: «6.8»", "6.9", "v: 6.9"},
		{"a.yaml", "v: «6.9» # app", "6.10", `v: "6.10" # app`},
		{"a.yaml", "v: «6.9»", "7.0", `v: "7.0"`},
		{"a.yaml", "v: «6.9»", "6.10.0", "v: 6.10.0"},
		{"a.yaml", "v: «99»", "100", "v: 100"},
		{"a.yaml", "v: «1»", "0701", `v: "0701"`},
		{"a.yaml", "v: «1»", "2026_10", `v: "2026_10"`},
		{"a.yaml", "v: «1»", "2026-10-01", `v: "2026-10-01"`},
		{"a.yaml", "v: «1»", "20261001.1", `v: "20261001.1"`},
		{"a.yaml", "v: 6.«9»", "10", `v: "6.10"`},
		{"a.yaml", "v: «@VERSION@»", "6.10", `v: "6.10"`},
		{"a.yaml", "v: &v «6.9»\nw: *v", "6.10", "v: &v \"6.10\"\nw: *v"},
		{"a.yaml", "é: 1\n---\nv: [6.8, «6.9»]", "6.10", "é: 1\n---\nv: [6.8, \"6.10\"]"},
		{"a.yaml", "v: '«6.9»'", "6.10", "v: '6.10'"},
		{"a.yaml", "v: !!str «6.9»", "6.10", "v: !!str 6.10"},
		{"a.yaml", "v: v«6.9»", "6.10", "v: v6.10"},
		{"a.yaml", "v: app:«6.9»", "6.10", "v: app:6.10"},
		{"a.yaml", "v: «6.9»-alpine", "6.10", "v: 6.10-alpine"},
		{"a.yaml", "# v: «6.9»", "6.10", "# v: 6.10"},
		{"a.yaml", "text: |\n  v: «6.9»", "6.10", "text: |\n  v: 6.10"},
		{"a.yaml", "{{- if .on }}\nv: «6.9»\n{{- end }}", "6.10", "{{- if .on }}\nv: \"6.10\"\n{{- end }}"},
		{"a.yml.j2", "- v: «6.9»", "6.10", `- v: "6.10"`},
		{"CITATION.cff", "version: «6.9»", "6.10", `version: "6.10"`},
		{"a.json", `{"v":«41»}`, "42", `{"v":42}`},
		{"a.json", `{"v":«6.9»}`, "6.10", `{"v":"6.10"}`},
		{"a.json", `{"v":«6.9»}`, "6.9.1", `{"v":"6.9.1"}`},
		{"a.json", `{"v":"is «6.9» now"}`, "6.10", `{"v":"is 6.10 now"}`},
		{"a.json", `{"v":[«1, 2, 3»]}`, "1, 3, 0", `{"v":[1, 3, 0]}`},
		{"a.json", `{"v":«1»}`, "20261001.1", `{"v":20261001.1}`},
		{"a.yml.j2", "- «6.9»", "6.10", `- "6.10"`},
		{"a.toml", "v = «6.9»", "6.10", `v = "6.10"`},
		{"a.properties", "v: «6.9»", "6.10", "v: 6.10"},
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
