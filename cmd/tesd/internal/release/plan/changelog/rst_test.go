package changelog

import (
	"strings"
	"testing"
)

// TestNotesInRST checks how a note is written in reStructuredText, and that its release notes render as the original does.
func TestNotesInRST(t *testing.T) {
	for _, c := range []struct{ name, markdown, rst string }{
		{name: "link", markdown: "**io:** close ([#7](https://git.example/7))", rst: "**io:** close (`#7 <https://git.example/7>`__)"},
		{name: "code in a word", markdown: "close all `File`s", rst: "close all ``File``\\ s"},
		{name: "stray marks", markdown: "pass **kwargs, |x| and from_ to std::", rst: `pass \*\*kwargs, \|x| and from\_ to std:\:`},
		{name: "list", markdown: "a\n\n* b\n  c\n* d", rst: "a\n\n* b\n  c\n* d"},
		{name: "list below a line", markdown: "a\n\nb:\n- `c`\n- d", rst: "a\n\nb:\n\n- ``c``\n- d"},
		{name: "steps", markdown: "a\n\n1. b\n   c\n2. d", rst: "a\n\n1. b\n   c\n2. d"},
		{name: "fence", markdown: "a\n\n```\nif b:\n\n    ``c``\n```\n\nd", rst: "a\n\n::\n\n    if b:\n\n        ``c``\n\nd"},
		{name: "indented code", markdown: "a\n\n    f(*b)", rst: "a\n\n::\n\n    f(*b)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			notes := []Note{{Heading: HeadingFixes, Text: c.markdown}}
			log := Parse("NEWS.rst", Parse("NEWS.rst", "").With(Entry{Version: "1.0.0", Notes: notes}))

			if got := log.Notes("1.0.0")[0].Text; got != c.rst {
				t.Errorf("the changelog has %q, want %q", got, c.rst)
			}
			if got, want := render(t, log.Body("1.0.0").Markdown(notes)), render(t, Markdown(notes)); got != want {
				t.Errorf("the notes render as\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// TestHandwrittenRST checks that what Markdown would misread is converted, and that other markup stays.
func TestHandwrittenRST(t *testing.T) {
	for rst, want := range map[string]string{
		"Upgrade\n~~~~~~~\n\nUse Vec<T>.":   "### Upgrade\n\nUse Vec\\<T>.",
		"Run::\n\n  kelp <file>\n\nDone.":   "Run:\n\n```\nkelp <file>\n```\n\nDone.",
		".. code-block:: python\n\n   f()":  "```python\nf()\n```",
		"=== ===\na   b\n=== ===":           "```\n=== ===\na   b\n=== ===\n```",
		".. warning::\n\n   See :func:`f`.": ".. warning::\n\n   See :func:`f`.",
	} {
		if got := Parse("NEWS.rst", "1.0.0\n-----\n\n"+rst+"\n").Body("1.0.0").Markdown(nil); got != want {
			t.Errorf("%q: got %q, want %q", rst, got, want)
		}
	}
}

// TestUnreleasedLinkKeepsItsUnderline checks that the line under a title grows with the tag in its link.
func TestUnreleasedLinkKeepsItsUnderline(t *testing.T) {
	title := func(tag string) string {
		text := "`Unreleased <https://git.example/compare/" + tag + "...HEAD>`_"
		return text + "\n" + strings.Repeat("-", len(text)) + "\n\n"
	}
	got := Parse("NEWS.rst", title("v1.9.0")+"1.9.0\n-----\n").With(Entry{Version: "1.10.0", Tag: "v1.10.0"})
	if want := title("v1.10.0") + "1.10.0\n------\n\n1.9.0\n-----\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
