package changelog

import (
	"fmt"
	"strings"
	"testing"
)

// TestIndexedFindsTheSameSections checks that the index changes no result.
func TestIndexedFindsTheSameSections(t *testing.T) {
	log := Parse(DefaultName, "## 2.0.0rc1\n- a candidate\n## ui 1.5.0\n- [tabs]\n## 1.0.0\n- first\n## 1.0.0\n- again\n"+
		"## Rust 1.7.0\n- another product\n## 0.9.0\n- early\n\n[tabs]: https://example.com/tabs\n")
	for _, c := range []struct{ name, label, version, want string }{
		{name: "another spelling", version: "2.0.0-rc1", want: "- a candidate"},
		{name: "a label and a link", version: "1.5.0", want: "- [tabs]\n\n[tabs]: https://example.com/tabs"},
		{name: "a repeated heading", version: "1.0.0", want: "- first"},
		{name: "another product below a lower version", version: "1.7.0"},
		{name: "the section of another package", label: "ui", version: "1.0.0"},
		{name: "no section", version: "3.0.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			plain := log.For(c.label).Body(c.version).Markdown(nil)
			indexed := log.For(c.label).Indexed().Body(c.version).Markdown(nil)

			if plain != c.want || indexed != c.want {
				t.Errorf("got %q, and %q with the index, want %q", plain, indexed, c.want)
			}
		})
	}
}

// TestIndexedReadsOnlyOneSection checks that the oldest notes cost no more in a long changelog,
// although they need a link from its end, and the other sections to judge their empty heading.
func TestIndexedReadsOnlyOneSection(t *testing.T) {
	allocations := func(releases int) float64 {
		var sections, links strings.Builder
		for minor := releases; minor >= 0; minor-- {
			fmt.Fprintf(&sections, "## 1.%d.0\n\n### Platforms\n\n### Added\n\n- a feature [#%[1]d]\n\n", minor)
			fmt.Fprintf(&links, "[#%d]: https://example.com/%[1]d\n", minor)
		}
		log := Parse(DefaultName, sections.String()+links.String()).Indexed()
		return testing.AllocsPerRun(5, func() { log.Body("1.1.0").Markdown(nil) })
	}

	if short, long := allocations(10), allocations(500); long > 2*short {
		t.Errorf("the notes take %.0f allocations among 10 releases, and %.0f among 500", short, long)
	}
}
