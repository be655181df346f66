package changelog

import "testing"

// TestOutline checks that notes are nested below a list item for their version, and that their headings become items
// too. Code stays as it is.
func TestOutline(t *testing.T) {
	for notes, want := range map[string]string{
		"- a\n- b": "- 1.0\n  - a\n  - b\n",
		"### Features\n\n- a\n\n### Fixes\r\n\r\n- b\r\n": "- 1.0\n  - Features\n    - a\n  - Fixes\n    - b\n",
		"Intro\n\nUpgrade\n---\nText":                     "- 1.0\n\n  Intro\n\n  - Upgrade\n\n    Text\n",
		"```\n# comment\n```":                             "- 1.0\n\n  ```\n  # comment\n  ```\n",
		"### Client\n#### New\n- a\n### Server\n- b":      "- 1.0\n  - Client\n    - New\n      - a\n  - Server\n    - b\n",
	} {
		if got := Outline("1.0", notes); got != want {
			t.Errorf("Outline of %q = %q, want %q", notes, got, want)
		}
	}
}
