package plan

import (
	"maps"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// TestParseProposal checks that a proposal reads the same however an editor or a formatter has
// saved it, and that a damaged one is an error.
func TestParseProposal(t *testing.T) {
	want := Proposal{"ui": {To: "1.0.1"}}
	for _, c := range []struct {
		name, text string
		isDamaged  bool
	}{
		{name: "one line", text: `{"ui":{"to":"1.0.1"}}`},
		{name: "byte order mark and CRLF", text: "\ufeff{\r\n\t\"ui\": { \"to\": \"1.0.1\" }\r\n}\r\n"},
		{name: "unknown field", text: `{"ui": {"to": "1.0.1", "by": "ada"}}`},
		{name: "conflict", text: "{\n<<<<<<< HEAD\n}", isDamaged: true},
		{name: "empty", text: "", isDamaged: true},
		{name: "no entry", text: `{"ui": "1.0.1"}`, isDamaged: true},
		{name: "no version", text: `{"ui": {"too": "1.0.1"}}`, isDamaged: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := ParseProposal([]byte(c.text))
			if (err != nil) != c.isDamaged || err == nil && !maps.Equal(got, want) {
				t.Errorf("got %v and the error %v; want %v, or an error: %t", got, err, want, c.isDamaged)
			}
		})
	}
}

// TestIsNamed checks that the merge knows of an argument only for the version that it has chosen.
func TestIsNamed(t *testing.T) {
	for _, c := range []struct {
		name        string
		hasArgument bool
		entry       Proposed
		want        bool
	}{
		{name: "argument of this run", hasArgument: true, want: true},
		{name: "argument of the proposal", entry: Proposed{To: "1.1.0", Named: true}, want: true},
		{name: "chosen by tesd", entry: Proposed{To: "1.1.0", Scope: "minor"}},
		{name: "changed by a reviewer", entry: Proposed{To: "1.1.0-rc.0", Named: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			pkg := &Package{Package: &workspace.Package{ID: "ui"}, Versioning: version.SemVer{}}
			pkg.VersionGroup = &Group{Members: []*Package{pkg}}
			request := Request{OpenProposal: Proposal{"ui": c.entry}}
			if c.hasArgument {
				request.intents = map[*Package][]intent.Intent{pkg: {{Level: intent.Minor}}}
			}
			p := &Plan{Bases: &Bases{Request: request}}

			got := p.isNamed(&Base{Package: pkg, Declared: pkg.Parse("1.1.0"), raised: true})

			if got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}
