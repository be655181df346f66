package plan

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// An Import is the merge of another repository into this one, as "git subtree add" makes it. The commits and tags of
// that repository count only for the packages that came with it.
type Import struct {
	Merge   string
	Own     string // the parent that belongs to this repository
	Foreign string // the parent that comes from the other one

	// The caller fills in the remaining fields.

	// Manifests has the manifests in which Foreign differs from Own, by path. Those that Foreign lacks are nil.
	Manifests map[string][]byte
	Placed    map[string]string // for each file of Foreign that the merge added, its old path by its new one
}

// FindImports returns the imports, which the caller must complete, and notes the import of each foreign commit. A
// commit is foreign unless it contains this repository's root, to which the first parents of HEAD lead.
func (a *Ancestry) FindImports() (imports []*Import) {
	if len(a.Commits) == 0 {
		return nil
	}
	root := a.Commits[0]
	for a.firstParent(root) != nil {
		root = a.firstParent(root)
	}
	isOtherRoot := func(c *Commit) bool { return len(c.Parents) == 0 && c != root }
	if !slices.ContainsFunc(a.Commits, isOtherRoot) {
		return nil
	}
	contains := a.containment([]*Commit{root})
	isOwn := func(id string) bool { return contains(a.byID[id], root) }
	for _, c := range a.Commits {
		for _, id := range c.Parents {
			if isOwn(c.ID) && !isOwn(id) {
				imp := &Import{Merge: c.ID, Own: c.Parents[slices.IndexFunc(c.Parents, isOwn)], Foreign: id}
				imports = append(imports, imp)
				a.byID[id].imported = imp
			}
		}
	}
	for _, c := range a.Commits { // the ancestors of a foreign commit came with the same import
		for _, id := range c.Parents {
			parent := a.byID[id]
			parent.imported = cmp.Or(parent.imported, c.imported)
		}
	}
	return imports
}

// oldDirs returns the packages that came with an import, and the folder that each of them had in the other repository.
// For example, after "git subtree add --prefix lib/ui", the package in lib/ui had the folder ".".
func (imp *Import) oldDirs(packages []*Package) map[*Package]string {
	byName := make(map[string]string) // the foreign folders, by keys such as "package.json ui"
	for _, manifest := range slices.Sorted(maps.Keys(imp.Manifests)) {
		key := path.Base(manifest) + " " + workspace.DeclaredName(manifest, imp.Manifests[manifest])
		byName[key] = cmp.Or(byName[key], path.Dir(manifest))
	}
	dirs := make(map[*Package]string)
	prefix := strings.TrimPrefix(imp.destination()+"/", "./")
	for _, p := range packages {
		rest, isInside := strings.CutPrefix(p.Dir+"/", prefix)
		_, differs := imp.Manifests[p.Manifest] // then the repositories have different packages at that path
		if old, ok := imp.Placed[p.Manifest]; ok {
			dirs[p] = path.Dir(old)
		} else if dir, ok := byName[path.Base(p.Manifest)+" "+p.Name]; ok { // the manifest was edited or moved
			dirs[p] = dir
		} else if isInside && !differs {
			dirs[p] = path.Clean(rest)
		}
	}
	return dirs
}

// destination returns the folder into which the merge put the other repository, such as lib/ui if index.js became
// lib/ui/index.js. The majority of the files decides, because some may have been moved elsewhere.
func (imp *Import) destination() string {
	votes := make(map[string]int)
	for name, old := range imp.Placed {
		if dir, ok := strings.CutSuffix("./"+name, "/"+old); ok {
			votes[path.Clean(dir)]++
		}
	}
	return cmp.Or(mostVoted(votes), ".")
}

// mostVoted returns the key with the highest count, or "" if there is none. The lowest key wins a tie.
func mostVoted(votes map[string]int) (winner string) {
	for _, key := range slices.Sorted(maps.Keys(votes)) {
		if votes[key] > votes[winner] {
			winner = key
		}
	}
	return winner
}

// cameWith returns [Import.oldDirs] for the packages of the project. It keeps the result, because each tag asks for it.
func (pr *Project) cameWith(imp *Import) map[*Package]string {
	if pr.imported[imp] == nil {
		pr.imported[imp] = imp.oldDirs(pr.Packages)
	}
	return pr.imported[imp]
}

// isUnrelated reports whether a commit was imported from a repository that a package did not come from. The tag v7.0.0
// of an imported library, for example, is no release of the packages that were already here.
func (pr *Project) isUnrelated(commit string, p *Package) bool {
	c := pr.Ancestry.Get(commit)
	return c != nil && c.imported != nil && pr.cameWith(c.imported)[p] == ""
}
