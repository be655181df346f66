package stamp

import (
	"regexp"
	"testing"
)

// TestVariant checks that the first group is found among parentheses that mean something else.
// It also guards the speed: \S stays as it is only if the pattern is not printed from its parsed form.
func TestVariant(t *testing.T) {
	for _, c := range []struct{ name, pattern, want string }{
		{name: "one group", pattern: `tag: (\S+)`, want: `tag: (?:"(\S+)")`},
		{name: "two groups", pattern: `(\S+) (x)`, want: `(?:"(\S+)") (x)`},
		{name: "nested groups", pattern: `(\d(\.\d)(?:a)(?i)b)c`, want: `(?:"(\d(\.\d)(?:a)(?i)b)")c`},
		{name: "a name", pattern: `(?P<v>\S+)`, want: `(?:"(?P<v>\S+)")`},
		{name: "a name in the short form", pattern: `(?<v>\S+)`, want: `(?:"(?<v>\S+)")`},
		{name: "flags and a group that captures nothing", pattern: `(?m)(?:a|(b)?)`, want: `(?m)(?:a|(?:"(b)")?)`},
		{name: "escapes", pattern: `f\(\\(\)+)`, want: `f\(\\(?:"(\)+)")`},
		{name: "quoted text", pattern: `\Q(\\E(a)\Q)`, want: `\Q(\\E(?:"(a)")\Q)`},
		{name: "classes", pattern: `[](][[:alpha:](]([^])\])]+)`, want: `[](][[:alpha:](](?:"([^])\])]+)")`},
		{name: "no group", pattern: `(?:a)`, want: `(?:a)`},
		{name: "an invalid pattern", pattern: `(a))`, want: `(a))`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := variant(c.pattern, inQuotes); got != c.want {
				t.Errorf("the variant of %s is %s, want %s", c.pattern, got, c.want)
			}
		})
	}
}

// TestAnyValueIgnoresFlags checks that any value means the shortest one within a line, whatever the
// flags of the pattern are.
func TestAnyValueIgnoresFlags(t *testing.T) {
	re := regexp.MustCompile(variant(`(?sU)=(\d+);`, anyValue))

	if got := re.FindString("=a\nb; =c;d;"); got != "=c;" {
		t.Errorf("%s finds %q, want =c;", re, got)
	}
}
