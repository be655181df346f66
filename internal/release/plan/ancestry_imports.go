package plan

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/workspace"
)

// An Import is a merge of unrelated history, as "git subtree add" makes it.
type Import struct {
	Merge   string
	Own     string // the parent that belongs to this repository
	Foreign string // the parent that comes from the other one

	// The caller fills in the remaining fields.

	// Manifests has the manifests in which Foreign differs from Own, by path. Those that Foreign lacks are nil.
	Manifests map[string][]byte
	Placed    map[string]string // for each file of Foreign that the merge added, its old path by its new one
}

// FindImports returns the merges of unrelated history, which the caller must complete.
func (h *Ancestry) FindImports() (imports []*Import) {
	if len(h.Commits) == 0 {
		return nil
	}
	root := h.Commits[0]
	for h.parent(root) != nil {
		root = h.parent(root)
	}
	if !slices.ContainsFunc(h.Commits, func(c *Commit) bool { return len(c.Parents) == 0 && c != root }) {
		return nil
	}
	contains := h.descent([]*Commit{root})
	isOwn := func(id string) bool { return contains(h.byID[id], root) }
	for _, c := range h.Commits {
		if !isOwn(c.ID) {
			continue
		}
		for _, id := range c.Parents {
			if !isOwn(id) {
				imports = append(imports, &Import{Merge: c.ID, Own: c.Parents[slices.IndexFunc(c.Parents, isOwn)], Foreign: id})
				h.Get(id).imported = imports[len(imports)-1]
			}
		}
	}
	for _, c := range h.Commits {
		if c.imported == nil {
			continue
		}
		for _, id := range c.Parents {
			if parent := h.byID[id]; parent.imported == nil {
				parent.imported = c.imported
			}
		}
	}
	return imports
}

// oldDirs returns the packages that came with an import, and the folder that each of them had in the other repository.
func (imp *Import) oldDirs(packages []*Package) map[*Package]string {
	dirs, target := make(map[*Package]string), imp.target()
	byName := make(map[string]string)
	for _, name := range slices.Sorted(maps.Keys(imp.Manifests)) {
		key := path.Base(name) + " " + workspace.DeclaredName(name, imp.Manifests[name])
		if _, taken := byName[key]; !taken {
			byName[key] = path.Dir(name)
		}
	}
	for _, p := range packages {
		_, differs := imp.Manifests[p.Manifest]
		rest, inTarget := strings.CutPrefix(p.Dir+"/", strings.TrimPrefix(target+"/", "./"))
		if old, ok := imp.Placed[p.Manifest]; ok {
			dirs[p] = path.Dir(old)
		} else if dir, ok := byName[path.Base(p.Manifest)+" "+p.Name]; ok {
			dirs[p] = dir
		} else if inTarget && !differs {
			dirs[p] = path.Clean(rest)
		}
	}
	return dirs
}

// target returns the folder into which the merge put most files.
func (imp *Import) target() string {
	votes := make(map[string]int)
	for name, old := range imp.Placed {
		if dir, ok := strings.CutSuffix("./"+name, "/"+old); ok {
			votes[path.Clean(dir)]++
		}
	}
	return mostVoted(votes, ".")
}

// mostVoted returns the key with the highest count, or fallback if there is none.
func mostVoted(votes map[string]int, fallback string) string {
	if len(votes) == 0 {
		return fallback
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(votes)), func(a, b string) int { return votes[a] - votes[b] })
}

// cameWith returns the folders that packages had before an import, and remembers them.
func (pr *Project) cameWith(imp *Import) map[*Package]string {
	if pr.imported[imp] == nil {
		pr.imported[imp] = imp.oldDirs(pr.Packages)
	}
	return pr.imported[imp]
}

// isUnrelated reports whether a commit belongs to unrelated history that a package did not come with.
func (pr *Project) isUnrelated(commit string, p *Package) bool {
	c := pr.Ancestry.Get(commit)
	return c != nil && c.imported != nil && pr.cameWith(c.imported)[p] == ""
}
