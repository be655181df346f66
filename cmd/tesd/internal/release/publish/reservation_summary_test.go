package publish

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

func TestSummary(t *testing.T) {
	// The manifest of b is raised, and that of a is not.
	s := scenario{args: "a=patch b=patch", files: map[string]string{"b/package.json": `{"name": "b", "version": "1.0.1"}`}}
	d := s.open(t).decide(t)
	d.arguments.Command = plan.BareCommand
	noted := func(id string, notes ...string) *plan.Release {
		return &plan.Release{EntityID: id, Notes: notes, Base: d.Bases.Of(d.project.Package(id))}
	}
	updated := func(id string, notes ...string) *plan.Release {
		r := noted(id, notes...)
		r.Updated = []string{"core"}
		return r
	}
	dependent := noted("b")
	dependent.Cause = "a"
	dependent.Why = "depends on a"
	long := func(letter string) string { return strings.Repeat(letter, 100) }

	type releases = []*plan.Release
	for _, c := range []struct {
		name string
		releases
		want string // after the command line
	}{
		{"no notes", releases{noted("a")}, ""},
		{"raised, without notes", releases{noted("b")}, ""},
		{"one package", releases{noted("a", "one", "two")}, ": one; two"},
		{"the first notes come first", releases{noted("a", "one", "two"), noted("b", "three")}, ": a: one; b: three; a: two"},
		{"shared note", releases{noted("a", "one", "one"), noted("b", "one")}, ": a, b: one"},
		{"dependent", releases{noted("a", "one"), dependent}, ": a: one; b: depends on a"},
		{"dependent whose range is already rewritten", releases{updated("b")}, ": depends on core"},
		{"rewritten range beside a note", releases{updated("b", "one")}, ": one"},
		{"range that is not the cause", releases{updated("a")}, ""},
		{"only the first line", releases{noted("a", "one\n\nMore text")}, ": one"},
		{"links and escapes", releases{noted("a", `keep \<b\> ([#3](https://git.example/3))`)}, ": keep <b> (#3)"},
		{"credentials", releases{noted("a", "use https://bot:secret@git.example/x")}, ": use https://git.example/x"},
		{"characters that the cluster refuses", releases{noted("a", "one\ttwo\xffthree")}, ": one two three"},
		{"long note", releases{noted("a", strings.Repeat("é", 101))}, ": " + long("é")},
		{
			"as much as fits", releases{noted("a", long("p"), long("q"), long("r"), long("s"), long("t"), "short")},
			": " + long("p") + "; " + long("q") + "; " + long("r") + "; " + long("s") + "; short",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			d.Plan = d.With(c.releases)
			expect(t, d.summary(), "tesd publish"+c.want)
		})
	}
}
