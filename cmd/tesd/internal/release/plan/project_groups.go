package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/internal/extglob"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A Group is a set of packages that count from the highest version among them. Most packages are alone in their group.
type Group struct {
	Members []*Package
	Linked  bool // only the members that have a reason move
}

// SoleGroup returns the members of the one group to which all the packages belong, or nil if there is no such group.
// The members of a linked group move separately, so each of them counts as a group of its own.
func SoleGroup(packages []*Package) []*Package {
	if len(packages) == 0 {
		return nil
	}
	g := packages[0].VersionGroup
	if slices.ContainsFunc(packages[1:], func(p *Package) bool { return p.VersionGroup != g || g.Linked }) {
		return nil
	}
	if g.Linked {
		return packages
	}
	return g.Members
}

// Partition returns each set of two or more packages that have the same non-empty key.
func Partition(packages []*Package, key func(*Package) string) (sets [][]*Package) {
	index := make(map[string]int)
	for _, p := range packages {
		k := key(p)
		if i, ok := index[k]; ok {
			sets[i] = append(sets[i], p)
		} else if k != "" {
			index[k] = len(sets)
			sets = append(sets, []*Package{p})
		}
	}
	return slices.DeleteFunc(sets, func(set []*Package) bool { return len(set) < 2 })
}

// assignGroups gives each package its group. Fixed sets that overlap are joined, since each forces one version on its
// members. A linked group lets its members differ, so it must not overlap with any other.
func (pr *Project) assignGroups() error {
	sets, err := pr.fixedSets()
	if err != nil {
		return err
	}
	for _, members := range pr.joinOverlapping(sets) {
		g := &Group{Members: members}
		for _, p := range members {
			p.VersionGroup = g
		}
	}
	if pr.Changesets != nil {
		for _, patterns := range pr.Changesets.Linked {
			g := &Group{Members: pr.selected(patterns), Linked: true}
			for _, p := range g.Members {
				if p.VersionGroup != nil {
					return fmt.Errorf("%s: %s is linked, but already belongs to another group", pr.Changesets.ConfigPath(), p)
				}
				p.VersionGroup = g
			}
		}
	}
	for _, p := range pr.Packages {
		if p.VersionGroup == nil {
			p.VersionGroup = &Group{Members: []*Package{p}}
		}
	}
	return nil
}

// fixedSets returns the packages that share a version according to their manifests, tesd.yaml or the settings of
// Changesets. The groups of the registry count too, because the cluster enforces them. The sets can overlap.
func (pr *Project) fixedSets() ([][]*Package, error) {
	sets := slices.Concat(
		Partition(pr.Packages, func(p *Package) string { return pr.Entities[p.ID].Group }),
		Partition(pr.Packages, func(p *Package) string { return p.Group }))
	for i, patterns := range pr.Config.Groups {
		for j, pattern := range patterns {
			mustMatch := !strings.HasPrefix(pattern, "!") && !strings.Contains(pattern, "*")
			if mustMatch && pr.byID[pattern] == nil && pr.selected([]string{pattern}) == nil {
				return nil, fmt.Errorf("%s: the group names an unknown package, %q%s", pr.Config.Position("groups", i, j), pattern, pr.suggestPackage(pattern))
			}
		}
		sets = append(sets, pr.selected(patterns))
	}
	if pr.Changesets != nil {
		for _, patterns := range pr.Changesets.Fixed {
			sets = append(sets, pr.selected(patterns))
		}
	}
	return sets, nil
}

// suggestPackage returns a suggestion to append to the message about an unknown package.
func (pr *Project) suggestPackage(name string) string {
	var ids []string
	for _, p := range pr.Packages {
		ids = append(ids, p.ID)
	}
	if suggestion := phrase.DidYouMean(name, ids); suggestion != "" {
		return suggestion
	}
	return "; the checkout has " + phrase.List(ids)
}

// joinOverlapping turns the sets [a, b] and [b, c] into [a, b, c]. It drops the sets with a single package.
func (pr *Project) joinOverlapping(sets [][]*Package) [][]*Package {
	parent := make(map[*Package]*Package) // a union-find forest
	root := func(p *Package) *Package {
		for parent[p] != nil {
			p = parent[p]
		}
		return p
	}
	for _, set := range sets {
		for _, p := range set {
			if a, b := root(set[0]), root(p); a != b {
				parent[b] = a
			}
		}
	}
	return Partition(pr.Packages, func(p *Package) string { return root(p).ID })
}

// selected returns the packages whose ids match patterns such as ["@harbor/*", "!@harbor/docs"].
func (pr *Project) selected(patterns []string) (packages []*Package) {
	for _, p := range pr.Packages {
		if extglob.Selects(patterns, p.ID) {
			packages = append(packages, p)
		}
	}
	return packages
}
