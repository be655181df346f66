package publish

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// TestSummary checks the one-line summary of a release, which has the command and as many notes as fit into maxSummary bytes. Each
// note is cut to 100 characters of plain text.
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
		{name: "no notes", releases: releases{noted("a")}, want: ""},
		{name: "raised, without notes", releases: releases{noted("b")}, want: ""},
		{name: "one package", releases: releases{noted("a", "one", "two")}, want: ": one; two"},
		{
			name:     "the first notes come first",
			releases: releases{noted("a", "one", "two"), noted("b", "three")},
			want:     ": a: one; b: three; a: two",
		},
		{name: "shared note", releases: releases{noted("a", "one", "one"), noted("b", "one")}, want: ": a, b: one"},
		{name: "dependent", releases: releases{noted("a", "one"), dependent}, want: ": a: one; b: depends on a"},
		{name: "dependent whose range is already rewritten", releases: releases{updated("b")}, want: ": depends on core"},
		{name: "rewritten range beside a note", releases: releases{updated("b", "one")}, want: ": one"},
		{name: "range that is not the cause", releases: releases{updated("a")}, want: ""},
		{name: "only the first line", releases: releases{noted("a", "one\n\nMore text")}, want: ": one"},
		{name: "links and escapes", releases: releases{noted("a", `keep \<b\> ([#3](https://git.example/3))`)}, want: ": keep <b> (#3)"},
		{
			name:     "credentials",
			releases: releases{noted("a", "use https://bot:secret@git.example/x")},
			want:     ": use https://git.example/x",
		},
		{name: "characters that the cluster refuses", releases: releases{noted("a", "one\ttwo\xffthree")}, want: ": one two three"},
		{name: "long note", releases: releases{noted("a", strings.Repeat("é", 101))}, want: ": " + long("é")},
		{
			// The fifth long note would exceed the limit, but the short one after it still fits.
			name:     "as much as fits",
			releases: releases{noted("a", long("p"), long("q"), long("r"), long("s"), long("t"), "short")},
			want:     ": " + long("p") + "; " + long("q") + "; " + long("r") + "; " + long("s") + "; short",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			d.Plan = d.With(c.releases)
			expect(t, d.summary(), "tesd publish"+c.want)
		})
	}
}
