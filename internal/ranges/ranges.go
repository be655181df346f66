// Package ranges evaluates and moves the version ranges of package manifests.
package ranges

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"deps.dev/util/semver"
	"github.com/tesd/tesd/internal/version"
)

// A Syntax is a language of version ranges.
type Syntax int

// The syntaxes of the ecosystems.
const (
	NPM Syntax = iota
	Cargo
	Python // PEP 440, with the operators of Poetry
	Go     // one version: a module gets no newer one than it requires
)

// Of returns the syntax of an ecosystem: npm, cargo, python or go.
func Of(ecosystem string) (s Syntax, known bool) {
	i := slices.Index([]string{NPM: "npm", Cargo: "cargo", Python: "python", Go: "go"}, ecosystem)
	return Syntax(i), i >= 0
}

// Valid reports whether text is a range, rather than a URL, a path or a tag.
func (s Syntax) Valid(text string) bool {
	if s == NPM || s == Cargo {
		return s.constraint(text) != nil
	}
	return !strings.ContainsAny(text, ":/")
}

// Accepts reports whether a range accepts a version. An invalid range accepts none, and an empty one all.
func (s Syntax) Accepts(text, v string) bool {
	switch {
	case text == "":
		return true
	case s == Go:
		return text == "v"+v
	case s == Python:
		return pythonAccepts(text, v)
	}
	c := s.constraint(text)
	return c != nil && c.Match(v)
}

// constraint parses a range of npm or Cargo, and returns nil if it is invalid.
func (s Syntax) constraint(text string) *semver.Constraint {
	system := semver.Cargo
	if s == NPM {
		system = semver.NPM
		alternatives := strings.Split(text, "||")
		for i, a := range alternatives {
			if low, high, ok := strings.Cut(a, " - "); ok { // the library rejects "1.2.3 - 1.x"
				alternatives[i] = ">=" + low + " <=" + high
			}
		}
		text = strings.Join(alternatives, "||")
	}
	c, err := system.ParseConstraint(text)
	if err != nil {
		return nil
	}
	return c
}

// Parse returns a version of the ecosystem, or the zero Version if the text is invalid.
func (s Syntax) Parse(text string) (v version.Version) {
	if s == Python {
		v, _ = version.PEP440{}.Parse(text)
	} else {
		v, _ = version.SemVer{}.Parse(text)
	}
	return v
}

// A comparator is a part of a range, such as ">= 1.2". The concatenated fields of all comparators are the range.
type comparator struct {
	before, op, gap, version string
}

func (c comparator) String() string { return c.before + c.op + c.gap + c.version }

// comparators splits a range without alternatives. In "1 - 2" the hyphen is the operator of 2.
func comparators(text string) (all []comparator, rest string) {
	take := func(chars string) (taken string) {
		n := len(text) - len(strings.TrimLeft(text, chars))
		taken, text = text[:n], text[n:]
		return taken
	}
	for strings.Trim(text, " \t,") != "" {
		c := comparator{before: take(" \t,"), op: take("<>=!~^-"), gap: take(" \tv")}
		n := strings.IndexAny(text+" ", " \t,<>")
		c.version, text = text[:n], text[n:]
		all = append(all, c)
	}
	return all, text
}

// precision returns how many numbers a version in a range starts with, and the wildcards that follow them.
func precision(v string) (n int, wildcards string) {
	rest := strings.TrimLeft(v, "0123456789.!")
	numbers := strings.TrimSuffix(v[:len(v)-len(rest)], ".")
	if rest != "" && strings.Trim(rest, ".xX*") == "" {
		wildcards = v[len(numbers):]
	}
	if numbers == "" {
		return 0, wildcards
	}
	return 1 + strings.Count(numbers, "."), wildcards
}

// numbers formats the first n numbers of v. If next is not negative, it increments that one and zeroes the rest.
func numbers(v version.Version, n, next int) string {
	parts := make([]string, n)
	for i := range parts {
		part := v.Part(i)
		if i == next {
			part++
		} else if i > next && next >= 0 {
			part = 0
		}
		parts[i] = strconv.FormatUint(part, 10)
	}
	epoch := v.String()[:strings.IndexByte(v.String(), '!')+1]
	return epoch + strings.Join(parts, ".")
}

// Move returns a range of the same shape and width that starts at v instead of old, and whether it accepts v. A list
// of alternatives gets one more.
func (s Syntax) Move(text, old, v string) (string, bool) {
	switch {
	case s == Go:
		return "v" + v, true
	case s.Parse(v).IsZero():
		return text, false
	}
	alternatives := strings.Split(text, "||")
	i := slices.IndexFunc(alternatives, func(a string) bool { return s.Accepts(a, old) })
	if i < 0 {
		i = len(alternatives) - 1
	}
	moved := s.moveComparators(alternatives[i], v)
	switch {
	case len(alternatives) == 1 || s.NamesPrereleaseOf(alternatives[i], v):
		alternatives[i] = moved
		text = strings.Join(alternatives, "||")
	case strings.Contains(text, " ||"):
		text += " || " + strings.TrimSpace(moved)
	default:
		text += "||" + strings.TrimSpace(moved)
	}
	return text, s.Accepts(text, v)
}

func (s Syntax) moveComparators(text, v string) string {
	all, rest := comparators(text)
	var moved string
	for _, c := range all {
		switch {
		case c.op == "!=":
		case c.op == "<" || c.op == "<=" || c.op == "-":
			c.version = s.upperBound(c, s.Parse(v).Final())
		case len(all) == 2 && all[1].op == "-":
			c.version = v
		default:
			c = s.lowerBound(c, v)
		}
		moved += c.String()
	}
	if len(all) == 1 && !s.Accepts(moved, v) { // an upper bound alone admits no pre-release
		if s != NPM {
			v += ","
		}
		moved = ">=" + v + " " + moved
	}
	return moved + rest
}

// upperBound returns the next bound of the same kind that admits v: <2 becomes <3, and <0.3 becomes <0.4.
func (s Syntax) upperBound(c comparator, v version.Version) string {
	if s.Accepts(strings.Replace(c.op, "-", "<=", 1)+c.version, v.String()) {
		return c.version
	}
	n, wildcards := precision(c.version)
	bound := s.Parse(strings.TrimSuffix(c.version, wildcards))
	if c.op != "<" || bound.IsZero() {
		if short := numbers(v, n, -1) + wildcards; s.Accepts("<="+short, v.String()) {
			return short
		}
		return v.String()
	}
	next := n - 1
	for next > 0 && bound.Part(next) == 0 {
		next--
	}
	if next == 1 && bound.Part(0) == 0 && v.Part(0) > 0 { // from 1.0 on, only a major version is incompatible
		next = 0
	}
	return numbers(v, n, next) + suffix(c.version)
}

// suffix returns what follows the numbers of a version.
func suffix(v string) string {
	n := len(v) - len(strings.TrimLeft(v, "0123456789.!"))
	return v[len(strings.TrimSuffix(v[:n], ".")):]
}

// lowerBound moves a comparator to v. It keeps the precision where it can, because that often determines the width.
func (s Syntax) lowerBound(c comparator, v string) comparator {
	if c.op == ">" {
		c.op = ">="
	}
	v, _, _ = strings.Cut(v, "+")
	n, wildcards := precision(c.version)
	short := numbers(s.Parse(v), n, -1)
	if n < 3 || wildcards != "" || c.op == "~=" {
		candidates := []string{short + wildcards}
		if s == Python {
			candidates = append(candidates, short+suffix(v))
		}
		for _, c.version = range candidates {
			if s.Accepts(c.op+c.version, v) {
				return c
			}
		}
	}
	// The full version would narrow a partial one, so the operator takes over the width.
	partial := c.op == "=" || c.op == "~" || c.op == "" && (s == NPM || wildcards != "")
	if partial && n < 3 && s != Python {
		c.op = []string{">=", "^", "~"}[n]
	}
	c.version = v
	return c
}

// NamesPrereleaseOf reports whether a range starts at a pre-release of the same final version as v.
func (s Syntax) NamesPrereleaseOf(text, v string) bool {
	all, _ := comparators(strings.ReplaceAll(text, "|", " "))
	return slices.ContainsFunc(all, func(c comparator) bool {
		bound := s.Parse(c.version)
		return bound.IsPrerelease() && !strings.ContainsAny(c.op, "<!") && bound.Final().Compare(s.Parse(v).Final()) == 0
	})
}

// pythonAccepts evaluates a PEP 440 or Poetry range for a local package. Unlike on an index, its pre-releases count.
func pythonAccepts(text, candidate string) bool {
	return slices.ContainsFunc(strings.Split(text, "|"), func(alternative string) bool {
		all, _ := comparators(alternative)
		return len(all) > 0 && !slices.ContainsFunc(all, func(c comparator) bool { return !c.acceptsPython(candidate) })
	})
}

func (c comparator) acceptsPython(candidate string) bool {
	if c.version == "*" || c.op == "===" {
		return c.version == "*" || c.version == candidate
	}
	if !strings.Contains(c.version, "+") {
		candidate, _, _ = strings.Cut(candidate, "+")
	}
	n, wildcards := precision(c.version)
	v, bound := Python.Parse(candidate), Python.Parse(strings.TrimSuffix(c.version, wildcards))
	if v.IsZero() || bound.IsZero() {
		return false
	}
	order := v.Compare(bound)
	samePrefix := func(n int) bool { return numbers(v, n, -1) == numbers(bound, n, -1) }
	equal := order == 0 || wildcards != "" && samePrefix(n)
	switch cmp.Or(c.op, "=") {
	case "=", "==":
		return equal
	case "!=":
		return !equal
	case ">=":
		return order >= 0
	case "<=":
		return order <= 0
	case "<": // excludes the pre-releases of the bound
		return order < 0 && (bound.IsPrerelease() || v.Final().Compare(bound) != 0)
	case ">": // excludes the post-releases of the bound
		base, _, _ := strings.Cut(candidate, ".post")
		return order > 0 && Python.Parse(base).Compare(bound) != 0
	case "~=":
		return order >= 0 && n > 1 && samePrefix(n-1)
	case "~":
		return order >= 0 && samePrefix(min(n, 2))
	case "^":
		fixed := 1
		for fixed < n && bound.Part(fixed-1) == 0 {
			fixed++
		}
		return order >= 0 && samePrefix(fixed)
	}
	return false
}
