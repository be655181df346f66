package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/internal/extglob"
	"github.com/tesd/tesd/internal/text/phrase"
)

// This file reports the settings that are valid, but have no effect in this checkout.

// checkPatterns reports the patterns in tesd.yaml that match nothing.
func (pr *Project) checkPatterns() {
	c := pr.Config
	for i, pattern := range c.Exclude {
		if !pr.Workspace.IsIdleExclusion(pattern) {
			continue
		}
		advice := "; correct or remove it"
		if p := pr.byName(pattern); p != nil {
			advice = "; to leave out the package with that name, exclude " + p.Dir + ", or set packages." + p.ID + ".release to false"
		}
		pr.Warnings.add("%s: %q under exclude matches no folder or file%s", c.Position("exclude", i), pattern, advice)
	}
	for i, patterns := range c.Groups {
		for j, pattern := range patterns {
			pr.checkPackagePattern(c.Position("groups", i, j), "groups", pattern)
		}
	}
	for i, pattern := range c.Branches {
		isRegexp := strings.HasPrefix(pattern, "/") || strings.HasPrefix(pattern, "^")
		if isRegexp || strings.HasPrefix(pattern, "refs/heads/") || strings.Contains(pattern, "+(") || strings.Contains(pattern, "@(") {
			pr.Warnings.add(`%s: %q under branches matches no branch; write a name, or a pattern such as "*.x" or "release/**"`, c.Position("branches", i), pattern)
		}
	}
}

// checkChangesetNames reports the names in the settings of Changesets that match no package, and the folders with
// changesets that tesd does not read.
func (pr *Project) checkChangesetNames() {
	s := pr.Changesets
	for _, list := range []struct {
		key      string
		patterns []string
	}{{"ignore", s.Ignore}, {"fixed", slices.Concat(s.Fixed...)}, {"linked", slices.Concat(s.Linked...)}} {
		for _, pattern := range list.patterns {
			pr.checkPackagePattern(s.ConfigPath(), list.key, pattern)
		}
	}
	if others := pr.ChangesetFolder.Others; others != nil {
		pr.Warnings.add("a checkout has one folder of changesets, which is %s. Move those in %s there", s.Dir, phrase.List(others))
	}
}

// checkPackagePattern reports a name or a pattern that matches no manifest of the checkout. A leading ! does not matter.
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
	if !slices.ContainsFunc(known, func(name string) bool { return name == positive || extglob.Selects([]string{positive}, name) }) {
		pr.Warnings.add("%s: %q under %s matches no package%s", position, pattern, key, cmp.Or(phrase.DidYouMean(positive, known), "; correct or remove it"))
	}
}
