package release

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/config"
	"github.com/tesd/tesd/cmd/tesd/internal/extglob"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// A group is a set of packages that count from the highest version among them. Most packages are alone in theirs.
type group struct {
	members []*pkg
	linked  bool // only the members that have a reason move
}

// soleGroup returns the packages that always move with the first of packages, if that includes all the others.
func soleGroup(packages []*pkg) []*pkg {
	switch {
	case len(packages) == 0, slices.ContainsFunc(packages[1:], func(p *pkg) bool { return p.group != packages[0].group || p.group.linked }):
		return nil
	case packages[0].group.linked:
		return packages
	}
	return packages[0].group.members
}

// FixedGroups returns the ids of the packages that share a version according to their manifests, tesd.yaml or the
// settings of Changesets. Groups that overlap are merged.
func FixedGroups(dir string, cfg *config.Config, w *workspace.Workspace) ([][]string, error) {
	folder, err := findChangesets(dir, w.Packages)
	if err != nil {
		return nil, err
	}
	return fixedGroups(cfg, folder, w, nil)
}

// fixedGroups is [FixedGroups] with additional sets of ids.
func fixedGroups(cfg *config.Config, folder *changesetFolder, w *workspace.Workspace, sets [][]string) ([][]string, error) {
	sets = append(sets, partition(w.Packages, func(p *workspace.Package) string { return p.Group })...)
	for _, group := range cfg.Groups {
		var patterns []string
		for _, pattern := range group {
			if !strings.HasPrefix(pattern.Text, "!") && !strings.Contains(pattern.Text, "*") && selected(w, pattern.Text) == nil {
				return nil, fmt.Errorf("%s:%d: the group names an unknown package, %q", config.FileName, pattern.Line, pattern.Text)
			}
			patterns = append(patterns, pattern.Text)
		}
		sets = append(sets, selected(w, patterns...))
	}
	if folder != nil {
		for _, patterns := range folder.Fixed {
			sets = append(sets, selected(w, patterns...))
		}
	}
	parent := make(map[string]string) // a union-find forest
	find := func(id string) string {
		for parent[id] != "" {
			id = parent[id]
		}
		return id
	}
	for _, set := range sets {
		for _, id := range set {
			if a, b := find(set[0]), find(id); a != b {
				parent[b] = a
			}
		}
	}
	return partition(w.Packages, func(p *workspace.Package) string { return find(p.ID) }), nil
}

// partition returns the ids of each two or more packages that have the same non-empty key.
func partition(packages []*workspace.Package, key func(*workspace.Package) string) (sets [][]string) {
	index := make(map[string]int)
	for _, p := range packages {
		k := key(p)
		if i, ok := index[k]; ok {
			sets[i] = append(sets[i], p.ID)
		} else if k != "" {
			index[k], sets = len(sets), append(sets, []string{p.ID})
		}
	}
	return slices.DeleteFunc(sets, func(set []string) bool { return len(set) < 2 })
}

func selected(w *workspace.Workspace, patterns ...string) (ids []string) {
	for _, p := range w.Packages {
		if extglob.Selects(patterns, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// assignGroups gives each package its group. The groups of the registry count too, because the cluster enforces them.
func (c *checkout) assignGroups() error {
	sets, err := fixedGroups(c.config, c.changesets, c.workspace, partition(c.workspace.Packages, func(p *workspace.Package) string {
		if e := c.byID[p.ID].entity; e != nil && e.Group != nil {
			return *e.Group
		}
		return ""
	}))
	if err != nil {
		return err
	}
	fixed := len(sets)
	if c.changesets != nil {
		for _, patterns := range c.changesets.Linked {
			sets = append(sets, selected(c.workspace, patterns...))
		}
	}
	for i, set := range sets {
		g := &group{linked: i >= fixed}
		for _, id := range set {
			p := c.byID[id]
			if p.group != nil {
				return fmt.Errorf("%s/config.json: %s is linked, but already belongs to another group", c.changesets.dir, p)
			}
			p.group, g.members = g, append(g.members, p)
		}
	}
	for _, p := range c.packages {
		if p.group == nil {
			p.group = &group{members: []*pkg{p}}
		}
	}
	return nil
}
