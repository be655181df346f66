package extglob

import (
	"slices"
	"strings"
	"testing"
)

// TestSelects checks which names a list of extended glob patterns selects. A leading ! removes names, and a malformed
// pattern matches nothing.
func TestSelects(t *testing.T) {
	names := []string{"a", "ab", "abab", "@h/ui", "@h/core", "@x/ui"}
	for patterns, want := range map[string]string{
		"a":           "a",
		"*":           "a ab abab",
		"** !@h/* !a": "ab abab @x/ui",
		"!a":          "",
		"!(@h/*)":     "a ab abab @x/ui",
		"!(a|abab)":   "ab",
		"@h/!(ui)":    "@h/core",
		"@{h,x}/u?":   "@h/ui @x/ui",
		"**/ui":       "@h/ui @x/ui",
		"@[a-h]/**":   "@h/ui @h/core",
		"+(ab)":       "ab abab",
		"a?(b)":       "a ab",
		"a( a[ a{":    "",
	} {
		got := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !Selects(strings.Fields(patterns), name) })
		if strings.Join(got, " ") != want {
			t.Errorf("%s selects %v, want %s", patterns, got, want)
		}
	}
	if match(strings.Repeat("*a", 30)+"b", strings.Repeat("a", 80)) { // plain backtracking would never end
		t.Error("a pattern that ends in b matches a name that does not")
	}
}
