// Package constraint matches versions of any scheme against ranges in npm's syntax, extended by != and commas.
package constraint

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/semver"
	"github.com/tesd/tesd/internal/version"
)

type predicate func(version.Version) bool

// Parse returns a function that reports whether a version of the named scheme satisfies the constraint.
func Parse(text, schemeName string) (func(string) bool, error) { return parse(text, schemeName, false) }

// ParseLoose is like [Parse], but its function also accepts a pre-release that some reading of the constraint includes. One reading
// goes only by the order of versions, so that <1.3.0 includes 1.3.0-rc.1. Another takes the suffix for a variant of the final version,
// so that =15.5.1 includes 15.5.1-debian-12.
func ParseLoose(text, schemeName string) (func(string) bool, error) {
	return parse(text, schemeName, true)
}

func parse(text, schemeName string, loose bool) (func(string) bool, error) {
	scheme, err := version.ParseScheme(schemeName)
	if err != nil {
		return nil, err
	}
	var alternatives [][]predicate
	for text := range strings.SplitSeq(strings.ReplaceAll(text, ",", " "), "||") {
		var terms []predicate
		if strings.TrimSpace(text) == "" { // npm accepts any version, but this is more likely an unset variable
			err = errors.New("an alternative is empty")
		} else if scheme.String() == "semver" {
			terms, err = npmTerms(text, loose)
		} else {
			terms, err = otherTerms(text, scheme, loose)
		}
		if err != nil {
			return nil, err
		}
		alternatives = append(alternatives, terms)
	}
	matches := func(v version.Version) bool {
		fails := func(term predicate) bool { return !term(v) }
		return slices.ContainsFunc(alternatives, func(terms []predicate) bool { return !slices.ContainsFunc(terms, fails) })
	}
	return func(text string) bool {
		v := version.Adopt(scheme, text)
		return matches(v) || loose && matches(v.Final())
	}, nil
}

func npmTerms(text string, loose bool) (terms []predicate, err error) {
	add := func(text string, want bool) {
		c, invalid := semver.NPM.ParseConstraint(text)
		err = cmp.Or(err, invalid)
		terms = append(terms, func(v version.Version) bool {
			if !loose || !want {
				return c.Match(v.String()) == want
			}
			parsed, err := semver.NPM.Parse(v.String())
			return err != nil || c.MatchVersionPrerelease(parsed)
		})
	}
	not := regexp.MustCompile(`!=\s*(\S*)`)
	add(not.ReplaceAllString(text, ""), true)
	for _, found := range not.FindAllStringSubmatch(text, -1) {
		add(cmp.Or(found[1], "?"), false)
	}
	return terms, err
}

// otherTerms applies the same operators to a scheme that npm cannot read. Pre-releases match only
// if a term names one, if they lead to a bound that ends in -0, or if loose is set.
func otherTerms(text string, scheme version.Scheme, loose bool) (predicates []predicate, _ error) {
	terms, err := parseTerms(text, scheme)
	if err != nil {
		return nil, err
	}
	prereleases := loose
	for _, t := range terms {
		predicates = append(predicates, t.matches)
		prereleases = prereleases || t.bound.IsPrerelease()
	}
	isEligible := func(v version.Version) bool {
		leadsToBound := func(t term) bool { return t.hasPrereleases && v.Final().Compare(t.bound) == 0 }
		return prereleases || !v.IsPrerelease() || slices.ContainsFunc(terms, leadsToBound)
	}
	return append(predicates, isEligible), nil
}

// A term compares versions with a bound.
type term struct {
	operator string
	bound    version.Version
	parts    int  // how many numbers of the bound were written
	isPrefix bool // the bound equals every version that starts with it, as 1.4 does in npm

	// hasPrereleases means that the bound equals its own pre-releases too; see [cutDashZero].
	hasPrereleases bool
}

// parseTerms returns the terms of one alternative. With an error, it still returns those that it can read.
func parseTerms(text string, scheme version.Scheme) (terms []term, invalid error) {
	text = regexp.MustCompile(`(\S+)\s+-\s+`).ReplaceAllString(text, ">=$1 <=")
	if strings.HasPrefix(scheme.String(), "calver:") { // PEP 440 would read 2026-02 as a post-release of 2026
		text = regexp.MustCompile(`[-_]([\dxX*])`).ReplaceAllString(text, ".$1")
	}
	for _, m := range regexp.MustCompile(`([<>=]=?|!=|\^|~)?\s*(\S+?)((?:\.[xX*])*)(?:\s+|$)`).FindAllStringSubmatch(text, -1) {
		operator, operand, wildcard := m[1], m[2], m[3] != ""
		if operator+operand == "*" {
			continue
		}
		hasPrereleases := false
		if (operator == ">=" || operator == "<") && !wildcard {
			operand, hasPrereleases = cutDashZero(operand, scheme)
		}
		bound, err := scheme.Parse(operand)
		if err != nil { // it may be a prefix, and PEP 440 reads any number of parts
			if bound, err = (version.PEP440{}).Parse(operand); err != nil {
				invalid = cmp.Or(invalid, err)
				continue
			}
		}
		parts := strings.Count(operand, ".") + 1
		isPrefix := wildcard || operator != "==" && strings.Trim(operand, "v0123456789.") == ""
		terms = append(terms, term{operator, bound, parts, isPrefix, hasPrereleases})
	}
	return terms, invalid
}

// cutDashZero removes the -0 from a bound such as 1.5.0-0, which is npm's way to write the lowest
// pre-release of 1.5.0. PEP 440 would read it as 1.5.0.post0. SemVer needs no such help, and in a
// calendar version, -0 can be the last number.
func cutDashZero(operand string, scheme version.Scheme) (final string, found bool) {
	switch scheme.(type) {
	case version.PEP440, version.Numeric, version.Counter:
		final, found = strings.CutSuffix(operand, "-0")
		if found && strings.Trim(final, "v0123456789.!") == "" {
			return final, true
		}
	}
	return operand, false
}

// line returns the versions that share the fixed numbers of the bound: 1.x for ^1.4, and 1.4.x for both ~1.4.2 and 1.4.
func (t term) line() version.Line {
	fixed := t.parts
	switch t.operator {
	case "~":
		fixed = min(2, t.parts)
	case "^":
		fixed = 1
		for fixed < t.parts && t.bound.Part(fixed-1) == 0 {
			fixed++
		}
	}
	return t.bound.Line(fixed)
}

func (t term) matches(v version.Version) bool {
	isIn := func(line version.Line) bool {
		low, high := line.Bounds()
		return low < v.Key() && v.Key() < high
	}
	if t.hasPrereleases {
		v = v.Final()
	}
	order := v.Compare(t.bound)
	if t.isPrefix && isIn(t.bound.Line(t.parts)) && !v.IsPrerelease() {
		order = 0
	}
	switch t.operator {
	case "~", "^":
		return order >= 0 && isIn(t.line())
	case "!=":
		return order != 0
	}
	return strings.Contains(cmp.Or(t.operator, "="), []string{"<", "=", ">"}[order+1])
}
