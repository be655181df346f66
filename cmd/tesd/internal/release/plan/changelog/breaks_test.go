package changelog

import (
	"strings"
	"testing"
)

// TestUnreleasedBreak checks which notes under "Unreleased" announce a breaking change.
func TestUnreleasedBreak(t *testing.T) {
	for notes, want := range map[string]bool{
		"### Breaking changes\n\n- open() is gone":             true,
		"### Breaking changes\n\n- None of the options remain": true,
		"### Breaking changes\n\n- No more callbacks":          true,
		"**Breaking changes:**\n\n- open() is gone":            true,
		"### Changed\n\n- **Breaking:** it is gone":            true,
		"**Breaking:** it is gone":                             true,
		"1. **Breaking:** it is gone":                          true,
		"- Parser\n  - Files\n      - **Breaking:** gone":      true,
		"- **BREAKING**: it is gone":                           true,
		"- **BACKWARDS INCOMPATIBLE:** it is gone":             true,
		"* Breaking change: it is gone":                        true,
		"- Breaking change - it is gone":                       true,
		"- **Breaking (ui):** it is gone":                      true,
		"- [**breaking**] it is gone":                          true,
		"- **ui:** **Breaking:** it is gone":                   true,
		"- ui: **breaking:** it is gone":                       true,
		"- ui: BREAKING: it is gone":                           true,
		"- It is gone (breaking)":                              true,
		"- Breaking changes:\n  - open() is gone":              true,
		"- **Breaking:** `None` is no longer a default":        true,

		"### Breaking changes\n\n_None._":                             false,
		"### Breaking changes\n\nNone so far.":                        false,
		"### Breaking changes\n\nNo breaking changes in this release": false,
		"### Breaking changes\n\n-\n\n### Fixed\n\n- A":               false,
		"**Breaking changes**\n\n**Fixed**\n\n- A":                    false,
		"**Breaking changes**\n\n- None":                              false,
		"- **Breaking:** none":                                        false,
		"- **Breaking:**\n- A leak is fixed":                          false,
		"- Breaking changes:\n  - None":                               false,
		"- Breaking changes:\n  - None\n  \n- A leak is fixed":        false,
		"- Breaking up long lines is faster":                          false,
		"- Fix line breaking: no more gaps":                           false,
		"- Add an option (non-breaking)":                              false,
		"- NON-BREAKING: add an option":                               false,
		"- Explain the [breaking changes](v2.md) of 2.0":              false,
		"Entries with **Breaking** need your attention.":              false,
		"<!--\n- **Breaking:** an example\n-->":                       false,
	} {
		markdown := "## Unreleased\n\n" + notes + "\n\n## 1.0.0\n\n- **Breaking:** an old one\n"
		rst := strings.NewReplacer("### Breaking changes", "Breaking changes\n~~~~~~~~~~~~~~~~", "### Changed", "Changed\n~~~~~~~",
			"### Fixed", "Fixed\n~~~~~", "## Unreleased", "Unreleased\n----------", "## 1.0.0", "1.0.0\n-----").Replace(markdown)
		for name, text := range map[string]string{"lf.md": markdown, "crlf.md": strings.ReplaceAll(markdown, "\n", "\r\n"), "lf.rst": rst} {
			if got := ParseFile(name, []byte(text)).UnreleasedBreak(); (got != "") != want {
				t.Errorf("%q in %s: got %q; want an announcement: %t", notes, name, got, want)
			}
		}
	}
}
