package manifest

import "testing"

// TestSpelling checks that a file's name takes the case that it has in its folder, if it exists there.
func TestSpelling(t *testing.T) {
	names := []string{"Changelog.md", "NEWS", "README.md", "news"}
	for base, want := range map[string]string{
		"CHANGELOG.md": "Changelog.md",
		"README.md":    "README.md",
		"news":         "news", // a file system that has both does not ignore case
		"NEWS":         "NEWS",
		"created":      "created",
	} {
		if got := spelling(names, base); got != want {
			t.Errorf("spelling(%q) = %q, want %q", base, got, want)
		}
	}
}
