package glob_test

import (
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/tesd/tesd/internal/text/glob"
	"pgregory.net/rapid"
)

// TestMatch checks that * matches any text, even with slashes and colons, that ? matches one character, and that
// brackets are literal.
func TestMatch(t *testing.T) {
	for _, c := range []struct {
		pattern, s string
		want       bool
	}{
		{"", "", true}, {"", "a", false}, {"*", "", true}, {"*", "a/b:c", true},
		{"component:*", "component:a/b", true}, {"component:*", "global:component:a", false},
		{"*:main", "global:main", true}, {"*:main", "global:main2", false},
		{"a?c", "abc", true}, {"a?c", "ac", false}, {"**a**", "bab", true}, {"a*a", "a", false},
		{"[a]", "a", false}, {"[a]", "[a]", true}, {"a*b*c", "a1b2b3c", true},
	} {
		if got := glob.Match(c.pattern, c.s); got != c.want {
			t.Errorf("%q matches %q: %v", c.pattern, c.s, got)
		}
	}
}

// TestMatchIsThatOfExpressions checks that a random pattern matches the same texts as the regular expression with .* for * and a
// dot for ?.
func TestMatchIsThatOfExpressions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pattern := rapid.StringMatching(`[ab/*?]{0,8}`).Draw(t, "pattern")
		s := rapid.StringMatching(`[ab/]{0,10}`).Draw(t, "s")
		expr := strings.NewReplacer(`\*`, `.*`, `\?`, `.`).Replace(regexp.QuoteMeta(pattern))
		if got, want := glob.Match(pattern, s), regexp.MustCompile(`^`+expr+`$`).MatchString(s); got != want {
			t.Fatalf("%q matches %q: %v, want %v", pattern, s, got, want)
		}
	})
}

// FuzzMatch compares a pattern with the regular expression that means the same. Ids are ASCII.
func FuzzMatch(f *testing.F) {
	f.Add("api:*/?x*", "api:a/b/cx")
	f.Add("**a*a", "a*a")
	f.Add("[a].", "a.")
	f.Fuzz(func(t *testing.T, pattern, s string) {
		isASCII := !strings.ContainsFunc(pattern+" "+s, func(r rune) bool { return r > unicode.MaxASCII })
		expression := strings.NewReplacer(`\*`, ".*", `\?`, ".", `\\`, `\\`).Replace(regexp.QuoteMeta(pattern))
		want, err := regexp.MatchString(`(?s)^`+expression+`$`, s)
		if isASCII && err == nil && glob.Match(pattern, s) != want {
			t.Errorf("Match(%q, %q) is not %t", pattern, s, want)
		}
	})
}
