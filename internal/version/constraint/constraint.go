// Package constraint matches versions of any scheme against ranges in npm's syntax, extended by != and commas.
package constraint

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"deps.dev/util/semver"
	"github.com/tesd/tesd/fsm"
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

// SchemeFor guesses the scheme of a deleted entity from its highest version, for nodes that are too old to apply a constraint.
// PEP 440 can read the versions of every scheme but semver.
func SchemeFor(highest string) string {
	if fsm.IsStrict(highest) {
		return "semver"
	}
	return "pep440"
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

// otherTerms applies the same operators to a scheme that npm cannot read. Pre-releases match only if a term names one, or
// if loose is set.
func otherTerms(text string, scheme version.Scheme, loose bool) (terms []predicate, err error) {
	text = regexp.MustCompile(`(\S+)\s+-\s+`).ReplaceAllString(text, ">=$1 <=")
	if strings.HasPrefix(scheme.String(), "calver:") { // PEP 440 would read 2026-02 as a post-release of 2026
		text = regexp.MustCompile(`[-_]([\dxX*])`).ReplaceAllString(text, ".$1")
	}
	prereleases := loose
	for _, m := range regexp.MustCompile(`([<>=]=?|!=|\^|~)?\s*(\S+?)((?:\.[xX*])*)(?:\s+|$)`).FindAllStringSubmatch(text, -1) {
		operator, operand, wildcard := m[1], m[2], m[3] != ""
		if operator+operand == "*" {
			continue
		}
		bound, err := scheme.Parse(operand)
		if err != nil { // it may be a prefix, and PEP 440 reads any number of parts
			if bound, err = (version.PEP440{}).Parse(operand); err != nil {
				return nil, err
			}
		}
		parts := strings.Count(operand, ".") + 1
		isPrefix := wildcard || operator != "==" && strings.Trim(operand, "v0123456789.") == ""
		terms = append(terms, term(operator, bound, parts, isPrefix))
		prereleases = prereleases || bound.IsPrerelease()
	}
	return append(terms, func(v version.Version) bool { return prereleases || !v.IsPrerelease() }), nil
}

// term compares with a bound of so many parts. A prefix equals every version that starts with it, as 1.4 does in npm.
func term(operator string, bound version.Version, parts int, isPrefix bool) predicate {
	return func(v version.Version) bool {
		shares := func(parts int) bool {
			low, high := bound.Line(parts).Bounds()
			return low < v.Key() && v.Key() < high
		}
		order := v.Compare(bound)
		if isPrefix && shares(parts) && !v.IsPrerelease() {
			order = 0
		}
		switch operator {
		case "~":
			return order >= 0 && shares(min(2, parts))
		case "^":
			fixed := 1
			for fixed < parts && bound.Part(fixed-1) == 0 {
				fixed++
			}
			return order >= 0 && shares(fixed)
		case "!=":
			return order != 0
		}
		return strings.Contains(cmp.Or(operator, "="), []string{"<", "=", ">"}[order+1])
	}
}
