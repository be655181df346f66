// Package ranges evaluates and moves the version ranges of package manifests.
package ranges

import (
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

// IsAbove reports whether each alternative of a range has a lower bound above v, as "^2 || ^3" has
// for 1.5.0. Every bound is above an empty v.
func (s Syntax) IsAbove(text, v string) bool {
	startsAbove := func(c comparator) bool {
		_, wildcards := precision(c.version)
		bound := s.Parse(strings.TrimSuffix(c.version, wildcards))
		return !c.isUpperBound() && c.op != "!=" && bound.Compare(s.Parse(v)) > 0
	}
	for alternative := range strings.SplitSeq(strings.ReplaceAll(text, "||", "|"), "|") {
		all, _ := comparators(alternative)
		if !slices.ContainsFunc(all, startsAbove) {
			return false
		}
	}
	return true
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
