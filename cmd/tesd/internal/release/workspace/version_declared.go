package workspace

import (
	"cmp"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/version"
)

// A manifest can have a text that its package's scheme does not allow, and that still says where
// the package stands. This file reads those texts.

var developmentSuffix = lazyregexp.New(`(?i)[-.+]?(dev|development|snapshot|git)[.\d]*$|-pre$`)

// CutDevelopment returns a version without the suffix that marks the time between releases, and
// reports whether it had one. Both 1.3.0.dev0 and 1.3.0-SNAPSHOT give 1.3.0.
func CutDevelopment(text string) (before string, found bool) {
	hasLetter := strings.ContainsFunc(text, func(r rune) bool { return r > '9' })
	if !hasLetter { // the usual case needs no regular expression
		return text, false
	}
	before = developmentSuffix.ReplaceAllString(text, "")
	return before, before != text
}

// ParseDeclared parses the version in a manifest. Besides the versions of the scheme, it accepts:
//
//	0.0.0, 0.0.0-unused   a placeholder, which gives the scheme's initial version
//	25.1.dev0             a development version, which sorts just below 25.1
//
// Such a development version cannot be incremented.
func ParseDeclared(scheme version.Scheme, text string) (version.Version, error) {
	v, err := scheme.Parse(text)
	if err == nil {
		return v, nil
	}
	finalText, isDevelopment := CutDevelopment(text)
	if finalText == "0.0.0" || strings.HasPrefix(text, "0.0.0-") {
		return scheme.Parse(version.Initial(scheme))
	}
	if final, finalErr := scheme.Parse(finalText); isDevelopment && finalErr == nil && !final.IsPrerelease() {
		return final.Development(text), nil
	}
	return v, err
}

// pythonPrerelease matches the end of a pre-release that [python.spell] has rewritten. Its groups are
// the label and the number.
var pythonPrerelease = lazyregexp.New(`\.?(a|b|rc|dev)(\d+)$`)

// unspellPython undoes [python.spell] for SemVer, so that 1.5.0b0 becomes 1.5.0-beta.0. Any other
// text stays.
func unspellPython(scheme version.Scheme, text string) string {
	if scheme != (version.SemVer{}) || strings.Contains(text, "-") {
		return text
	}
	groups := pythonPrerelease.FindStringSubmatch(text)
	if groups == nil {
		return text
	}
	label := cmp.Or(map[string]string{"a": "alpha", "b": "beta"}[groups[1]], groups[1])
	original := strings.TrimSuffix(text, groups[0]) + "-" + label + "." + groups[2]
	if _, err := scheme.Parse(original); err != nil {
		return text
	}
	return original
}

// ParseDeclared is like the function [ParseDeclared], but also accepts the spelling that the
// package's manifest gets from a release.
func (p *Package) ParseDeclared(scheme version.Scheme, text string) (version.Version, error) {
	if p.Ecosystem == Python {
		text = unspellPython(scheme, text)
	}
	return ParseDeclared(scheme, text)
}

// Declares reports whether the package's manifest has a version. A Python manifest with 1.5.0b0
// has both 1.5.0-b.0 and 1.5.0-beta.0.
func (p *Package) Declares(v version.Version) bool {
	if p.Ecosystem == Python && p.members[0].sameVersion(p.Version, v.String()) {
		return true
	}
	return version.Adopt(p.scheme(), p.Version).Compare(v) == 0
}
