package intent

import "testing"

// TestFormatChangeset checks that a changeset is read back as it was written, whatever its text.
func TestFormatChangeset(t *testing.T) {
	for name, c := range map[string]struct{ pkg, summary string }{
		"scoped name":         {pkg: "@acme/ui", summary: "Add a theme."},
		"name like null":      {pkg: "null", summary: `Say "hello": it's #1`},
		"name like a number":  {pkg: "1.0", summary: "- a list\n- of two"},
		"Go module":           {pkg: "example.com/a/v2", summary: "Größe 日本語 🎉"},
		"fence first":         {pkg: "ui", summary: "---\nmore\n---"},
		"second front matter": {pkg: "ui", summary: "---\n\"ui\": major\n---\n\nText"},
		"entry":               {pkg: "ui", summary: "ui: major"},
	} {
		t.Run(name, func(t *testing.T) {
			text := FormatChangeset([]ChangesetLine{{Package: c.pkg, Level: Minor}}, c.summary)

			s := ParseChangeset("a.md", []byte(text))

			if s.Errors != nil || len(s.Lines) != 1 || s.Lines[0].Package != c.pkg || s.Lines[0].Level != Minor || s.Summary != c.summary {
				t.Errorf("the file\n%s\nis read as %v with the summary %q and the errors %v", text, s.Lines, s.Summary, s.Errors)
			}
			if s.Strays != nil {
				t.Errorf("the summary of the file\n%s\nis taken for the misplaced entries %v", text, s.Strays)
			}
		})
	}
}

// TestFormatEmptyChangeset checks that the comment alone is valid front matter.
func TestFormatEmptyChangeset(t *testing.T) {
	for _, summary := range []string{"", "ui: major"} {
		s := ParseChangeset("a.md", []byte(FormatChangeset(nil, summary)))
		if s.Errors != nil || s.Lines != nil || s.Summary != summary {
			t.Errorf("the summary %q is read as %q with the lines %v and the errors %v", summary, s.Summary, s.Lines, s.Errors)
		}
	}
}
