package plan

import (
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/internal/release/plan/intent"
)

// A Diff is the difference between two commits. From is empty if To has no parent.
type Diff struct{ From, To string }

// Diff returns the difference between a commit and its first parent.
func (c *Commit) Diff() Diff {
	if len(c.Parents) == 0 {
		return Diff{To: c.ID}
	}
	return Diff{c.Parents[0], c.ID}
}

// A FileChange is one file of a [Diff].
type FileChange struct {
	Path    string
	Status  byte   // one of the constants below, or another letter
	OldPath string // of a renamed file
}

// The states of a [FileChange], as git spells them.
const (
	Added    = 'A'
	Deleted  = 'D'
	Modified = 'M'
	Renamed  = 'R'
)

// OldFiles has the contents of files in earlier commits, by COMMIT:PATH. It lacks those that did not exist.
type OldFiles map[string][]byte

// A Layout says which packages a file counts for. A file belongs to the innermost package around it, unless the setting
// "paths" says otherwise.
type Layout struct {
	project *Project
	byDir   map[string][]*Package
	withOwn []*Package // the packages whose paths can include files outside their folder
	shared  []string   // the files with declarations that packages take over

	// These follow the packages back through the moves of their folders.
	manifests map[string]*Package
	former    map[string][]formerDir
}

// A formerDir says that a folder belonged to a package until a commit moved it.
type formerDir struct {
	pkg  *Package
	move *Commit
}

// NewLayout returns the layout of the checkout.
func NewLayout(pr *Project) *Layout {
	l := emptyLayout(pr)
	l.shared = pr.Workspace.SharedFiles()
	for _, dir := range pr.Workspace.SkippedDirs {
		l.byDir[dir] = []*Package{}
	}
	for _, p := range pr.Packages {
		for _, dir := range p.Dirs {
			l.byDir[dir] = append(l.byDir[dir], p)
		}
		l.manifests[p.Manifest] = p
		if len(pr.Config.Packages[p.ID].Paths) > 0 {
			l.withOwn = append(l.withOwn, p)
		}
	}
	return l
}

// importedLayout returns the layout of the repository that an import came from.
func importedLayout(pr *Project, imp *Import) *Layout {
	l, dirs := emptyLayout(pr), pr.cameWith(imp)
	for _, p := range pr.Packages {
		if dir, ok := dirs[p]; ok {
			l.byDir[dir], l.manifests[path.Join(dir, path.Base(p.Manifest))] = append(l.byDir[dir], p), p
		}
	}
	return l
}

func emptyLayout(pr *Project) *Layout {
	return &Layout{project: pr, byDir: map[string][]*Package{".": {}}, manifests: make(map[string]*Package), former: make(map[string][]formerDir)}
}

// Owners returns the packages for which a file of the checkout counts. The caller must not change the result.
func (l *Layout) Owners(name string) []*Package { return l.withPaths(name, l.innermost(name, nil)) }

// innermost returns the packages in the closest folder around a file. precedes reports whether the file was changed
// before a move; it is nil for the present.
func (l *Layout) innermost(name string, precedes func(move *Commit) bool) []*Package {
	for dir := name; ; dir = path.Dir(dir) {
		var owners []*Package
		for _, f := range l.former[dir] {
			if precedes != nil && precedes(f.move) {
				owners = append(owners, f.pkg)
			}
		}
		if owners != nil {
			return owners
		} else if owners = l.byDir[dir]; owners != nil {
			return owners
		}
	}
}

// withPaths applies the setting "paths" to the owners of a file.
func (l *Layout) withPaths(name string, owners []*Package) []*Package {
	if counts, decided := lastMatch(l.project.Config.Paths, name); decided && counts {
		owners = l.project.Packages
	} else if decided {
		owners = nil
	}
	for _, p := range l.withOwn {
		if counts, decided := lastMatch(l.project.Config.Packages[p.ID].Paths, name); decided {
			owners = slices.DeleteFunc(slices.Clone(owners), func(other *Package) bool { return other == p })
			if counts {
				owners = append(owners, p)
			}
		}
	}
	return owners
}

// lastMatch reports whether any pattern matches a file or a folder above it, and whether the last such pattern includes it.
func lastMatch(patterns []string, name string) (included, matched bool) {
	for _, pattern := range slices.Backward(patterns) {
		pattern, negated := strings.CutPrefix(pattern, "!")
		pattern = path.Clean(strings.TrimPrefix(pattern, "/"))
		if doublestar.MatchUnvalidated(pattern, name) || doublestar.MatchUnvalidated(pattern+"/**", name) {
			return !negated, true
		}
	}
	return false, false
}

// SharedVersions returns the names of the [OldFiles] that show which shared declarations the diffs change.
func (l *Layout) SharedVersions(files map[Diff][]FileChange) (names []string) {
	for d, list := range files {
		for _, f := range list {
			if l.changesShared(f) {
				names = append(names, d.From+":"+f.Path, d.To+":"+f.Path)
			}
		}
	}
	return names
}

func (l *Layout) changesShared(f FileChange) bool {
	return f.Status == Modified && slices.Contains(l.shared, f.Path)
}

// packages returns the packages that a diff changes, in the order of their ids.
func (l *Layout) packages(d Diff, files []FileChange, old OldFiles, precedes func(move *Commit) bool) (all []*Package) {
	for _, f := range files {
		owners := l.innermost(f.Path, precedes)
		if l.changesShared(f) {
			for _, p := range l.project.Workspace.Affected(f.Path, old[d.From+":"+f.Path], old[d.To+":"+f.Path]) {
				owners = append(slices.Clip(owners), l.project.byID[p.ID])
			}
		}
		all = append(all, l.withPaths(f.Path, owners)...)
		if f.OldPath != "" {
			all = append(all, l.withPaths(f.OldPath, l.innermost(f.OldPath, precedes))...)
		}
	}
	slices.SortFunc(all, func(a, b *Package) int { return a.index - b.index })
	return slices.Clone(slices.Compact(all))
}

// packagesOfEmpty returns the packages of a commit without files: those that its scopes name, or else whole, which stand
// for the repository.
func (l *Layout) packagesOfEmpty(c *intent.Commit, whole []*Package) (packages []*Package) {
	for _, change := range c.Changes {
		for name := range strings.SplitSeq(change.Scope, ",") {
			if p := l.project.byShortName(strings.TrimSpace(name)); p != nil && !slices.Contains(packages, p) {
				packages = append(packages, p)
			}
		}
	}
	switch {
	case packages != nil:
		return packages
	case whole != nil:
		return slices.Clone(whole)
	}
	return slices.Clone(l.byDir["."])
}

// followMoves notes the packages whose folder a commit moved, and reports whether there are any. It must see children
// before their parents.
func (l *Layout) followMoves(c *Commit, files []FileChange) bool {
	moved := make(map[string]*Package) // by the old path of the manifest
	for _, f := range files {
		p := l.manifests[f.Path]
		if p == nil || f.Status == Deleted {
			continue
		}
		if old := l.oldManifest(p, f, files); old != "" {
			l.former[path.Dir(old)], moved[old] = append(l.former[path.Dir(old)], formerDir{p, c}), p
			delete(l.manifests, f.Path)
		}
	}
	for name, p := range moved {
		l.manifests[name] = p
	}
	return len(moved) > 0
}

// oldManifest returns the path that a manifest had before a commit moved its folder, or "". A small manifest that changed
// too much to be a rename follows the other files of its folder.
func (l *Layout) oldManifest(p *Package, manifest FileChange, files []FileChange) string {
	dir, base := path.Split(manifest.Path)
	if manifest.Status == Modified && dir != "" {
		return ""
	}
	gone := make(map[string]bool)
	for _, f := range files {
		// A package that leaves the root leaves the manifest of a workspace behind. One that has no tags may be a new part.
		leftRoot := f.Path == base && len(l.byDir["."]) == 0 && p.Tags != nil
		gone[f.OldPath] = true
		if f.Status == Deleted || leftRoot {
			gone[f.Path] = true
		}
	}
	votes := make(map[string]int)
	for _, f := range files {
		rest, inside := strings.CutPrefix(f.Path, dir)
		if from, ok := strings.CutSuffix("./"+f.OldPath, "/"+rest); ok && inside && gone[path.Join(from, base)] {
			votes[path.Join(from, base)]++
		}
	}
	return mostVoted(votes, "")
}
