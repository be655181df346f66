package changelog

import "testing"

// TestUnreleasedBreak checks which notes under "Unreleased" announce a breaking change.
func TestUnreleasedBreak(t *testing.T) {
	for notes, want := range map[string]bool{
		"### Breaking changes\n\n- open() is gone":      true,
		"### Changed\n\n- **Breaking:** it is gone":     true,
		"- **BREAKING**: it is gone\r":                  true,
		"* Breaking change: it is gone":                 true,
		"- [**breaking**] it is gone":                   true,
		"- **ui:** **Breaking:** it is gone":            true,
		"- It is gone (breaking)":                       true,
		"- Breaking changes:\n  - open() is gone":       true,
		"### Breaking changes\n\n_None._":               false,
		"### Breaking changes\n\n-\n\n### Fixed\n\n- A": false,
		"- **Breaking:** none":                          false,
		"- **Breaking:**\n- A leak is fixed":            false,
		"- Breaking changes:\n  - None":                 false,
		"- Breaking up long lines is faster":            false,
		"- Fix line breaking: no more gaps":             false,
		"- Add an option (non-breaking)":                false,
		"<!--\n- **Breaking:** an example\n-->":         false,
	} {
		log := ParseFile("CHANGELOG.md", []byte("## Unreleased\n\n"+notes+"\n\n## 1.0.0\n\n- **Breaking:** an old one\n"))
		if got := log.UnreleasedBreak(); (got != "") != want {
			t.Errorf("%q: got %q; want an announcement: %t", notes, got, want)
		}
	}
}
