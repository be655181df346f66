package changelog

import "testing"

// TestRestoreComments checks that tesd's comments return to their sections after a formatter.
func TestRestoreComments(t *testing.T) {
	const (
		planned = "[//]: # \"version planned by tesd\"\n"
		html    = "<!-- version planned by tesd -->\n"
		notes   = "\n- New.\n\n## 1.0.0\n\n- Old.\n"
		written = "## 1.0.1\n\n" + planned + notes
	)
	for _, c := range []struct {
		name, written, formatted, want string
		lacksPlanned                   bool
	}{
		{
			name: "other quotes", written: written,
			formatted: "## 1.0.1\n\n[//]: # 'version planned by tesd'\n" + notes,
			want:      "## 1.0.1\n\n[//]: # 'version planned by tesd'\n" + notes,
		},
		{name: "removed", written: written, formatted: "## 1.0.1\n" + notes, want: "## 1.0.1\n\n" + html + notes},
		{name: "moved to the end", written: written, formatted: "## 1.0.1\n" + notes + "\n" + planned, want: "## 1.0.1\n\n" + html + notes},
		{
			name: "another heading", written: written,
			formatted: "[v1.0.1] - 2026-01-02\n---\n" + notes,
			want:      "[v1.0.1] - 2026-01-02\n---\n\n" + html + notes,
		},
		{
			name: "kept below another heading", written: written,
			formatted: "## Version 1.0.1\n\n" + planned + notes,
			want:      "## Version 1.0.1\n\n" + planned + notes,
		},
		{
			name:      "shared by two packages",
			written:   "## core 1.2.0\n\n- A\n\n## ui 1.2.0\n\n" + planned + "\n- B\n",
			formatted: "## **core** v1.2.0\n\n- A\n\n## **ui** v1.2.0\n\n- B\n",
			want:      "## **core** v1.2.0\n\n- A\n\n## **ui** v1.2.0\n\n" + html + "\n- B\n",
		},
		{name: "no section", written: written, formatted: "News\n", want: "News\n", lacksPlanned: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, lacksPlanned := Parse(DefaultName, c.formatted).RestoreComments(Parse(DefaultName, c.written), []string{"core", "ui"})
			if got != c.want || lacksPlanned != c.lacksPlanned {
				t.Errorf("got %q, %t; want %q, %t", got, lacksPlanned, c.want, c.lacksPlanned)
			}
		})
	}
}
