package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/internal/extglob"
	"github.com/tesd/tesd/internal/text/phrase"
)

// This file reports the settings that are valid, but have no effect in this checkout.

// checkPatterns warns of the patterns in tesd.yaml that match nothing, because they are probably mistakes. For example,
// "exclude" takes folders and not the names of packages, and "branches" takes globs and not regular expressions.
func (pr *Project) checkPatterns() {
	c := pr.Config
	for i, pattern := range c.Exclude {
		if !pr.Workspace.IsIdleExclusion(pattern) {
			continue
		}
		advice := "correct or remove it"
		if p := pr.byName(pattern); p != nil {
			advice = "to leave out the package with that name, exclude " + p.Dir +
				", or set packages." + p.ID + ".release to false"
		}
		pr.Warnings.add("%s: %q under exclude matches no folder or file; %s", c.Position("exclude", i), pattern, advice)
	}
	for i, patterns := range c.Groups {
		for j, pattern := range patterns {
			pr.checkPackagePattern(c.Position("groups", i, j), "groups", pattern)
		}
	}
	for i, pattern := range c.Branches {
		isRegexp := strings.HasPrefix(pattern, "/") || strings.HasPrefix(pattern, "^")
		isExtglob := strings.Contains(pattern, "+(") || strings.Contains(pattern, "@(")
		if isRegexp || isExtglob || strings.HasPrefix(pattern, "refs/heads/") {
			pr.Warnings.add("%s: %q under branches matches no branch; "+
				`write a name, or a pattern such as "*.x" or "release/**"`, c.Position("branches", i), pattern)
		}
	}
}

// checkChangesetNames reports the names in the settings of Changesets that match no package, and the folders with
// changesets that tesd does not read.
func (pr *Project) checkChangesetNames() {
	s := pr.Changesets
	check := func(key string, patterns []string) {
		for _, pattern := range patterns {
			pr.checkPackagePattern(s.ConfigPath(), key, pattern)
		}
	}
	check("ignore", s.Ignore)
	check("fixed", slices.Concat(s.Fixed...))
	check("linked", slices.Concat(s.Linked...))
	if others := pr.ChangesetFolder.Others; others != nil {
		pr.Warnings.add("a checkout has one folder of changesets, which is %s. Move those in %s there",
			s.Dir, phrase.List(others))
	}
}

// checkPackagePattern warns of a name or a pattern that matches no manifest of the checkout, which is probably a typo.
// "!ui" is checked as "ui", whereas "!(ui)" is a pattern of its own.
func (pr *Project) checkPackagePattern(position, key, pattern string) {
	positive := pattern
	if !strings.HasPrefix(pattern, "!(") {
		positive = strings.TrimPrefix(pattern, "!")
	}
	if pr.byID[positive] != nil {
		return
	}
	known := pr.Workspace.MemberNames()
	for _, p := range pr.Packages {
		known = append(known, p.ID)
	}
	matches := func(name string) bool { return name == positive || extglob.Selects([]string{positive}, name) }
	if !slices.ContainsFunc(known, matches) {
		advice := cmp.Or(phrase.DidYouMean(positive, known), "; correct or remove it")
		pr.Warnings.add("%s: %q under %s matches no package%s", position, pattern, key, advice)
	}
}
