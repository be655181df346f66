package plan

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// A Layout says which packages a file counts for. A file belongs to the innermost package around it, unless the setting
// "paths" says otherwise.
type Layout struct {
	project  *Project
	byDir    map[string][]*Package // an empty list means that the folder belongs to no package
	hasPaths []*Package            // the packages that have their own setting "paths"
	shared   []string              // the files with declarations that packages take over, such as a catalog

	// [Layout.followMoves] changes these as it goes back in time.
	byManifest map[string]*Package
	former     map[string][]formerOwner // by folder
}

// A formerOwner is a package to which a folder belonged until a commit moved the package away.
type formerOwner struct {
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
		l.byManifest[p.Manifest] = p
		if len(pr.Config.Packages[p.ID].Paths) > 0 {
			l.hasPaths = append(l.hasPaths, p)
		}
	}
	for dir, names := range pr.DirsInGit {
		for _, name := range names {
			l.byDir[name] = l.byDir[dir]
		}
	}
	return l
}

// importedLayout returns the layout of the repository that an import came from. Its commits name the paths that files
// had there, such as index.js for what is now lib/ui/index.js.
func importedLayout(pr *Project, imp *Import) *Layout {
	l := emptyLayout(pr)
	for _, p := range pr.Packages {
		if dir, ok := pr.cameWith(imp)[p]; ok {
			l.byDir[dir] = append(l.byDir[dir], p)
			l.byManifest[path.Join(dir, path.Base(p.Manifest))] = p
		}
	}
	return l
}

// emptyLayout returns a layout without packages. The entry for the root ends each search of [Layout.innermost].
func emptyLayout(pr *Project) *Layout {
	return &Layout{
		project: pr, byDir: map[string][]*Package{".": {}},
		byManifest: make(map[string]*Package), former: make(map[string][]formerOwner),
	}
}

// Owners returns the packages for which a file of the checkout counts. The caller must not change the result.
func (l *Layout) Owners(name string) []*Package { return l.withPaths(name, l.innermost(name, nil)) }

// innermost returns the packages in the closest folder around a file. If a package has since moved out of a folder, an
// older change there still belongs to it. precedes reports whether the change came before a move; it is nil for today.
func (l *Layout) innermost(name string, precedes func(move *Commit) bool) []*Package {
	for dir := name; ; dir = path.Dir(dir) {
		var owners []*Package
		for _, former := range l.former[dir] {
			if precedes != nil && precedes(former.move) {
				owners = append(owners, former.pkg)
			}
		}
		if owners != nil {
			return owners
		}
		if owners, ok := l.byDir[dir]; ok {
			return owners
		}
	}
}

// withPaths applies the settings "paths" to the owners of a file. At the top level, a pattern makes a file count for
// all packages, or with "!" for none. The patterns of a package then decide for that package alone.
func (l *Layout) withPaths(name string, owners []*Package) []*Package {
	if name == ProposalFile {
		return nil
	}
	settings := l.project.Config
	if included, matched := lastMatch(settings.Paths, name); included {
		owners = l.project.Packages
	} else if matched {
		owners = nil
	}
	for _, p := range l.hasPaths {
		if included, matched := lastMatch(settings.Packages[p.ID].Paths, name); matched {
			owners = slices.DeleteFunc(slices.Clone(owners), func(other *Package) bool { return other == p })
			if included {
				owners = append(owners, p)
			}
		}
	}
	return owners
}

// lastMatch reports whether any pattern matches a file or a folder above it, and whether the last such pattern includes
// the file. As in .gitignore, later patterns win: ["docs", "!docs/internal"] includes only the rest of docs.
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

// OldSharedFiles returns the names of the [OldFiles] that show which shared declarations the diffs change. Those are
// the shared files before and after each diff that modifies them.
func (l *Layout) OldSharedFiles(files map[Diff][]FileChange) (names []string) {
	for d, list := range files {
		for _, f := range list {
			if l.changesShared(f) {
				names = append(names, d.From+":"+f.Path, d.To+":"+f.Path)
			}
		}
	}
	return names
}

// changesShared reports whether a change edits a file from which packages take declarations, such as a Cargo.toml with
// [workspace.dependencies].
func (l *Layout) changesShared(f FileChange) bool {
	return f.Status == Modified && slices.Contains(l.shared, f.Path)
}

// packages returns the packages that a diff changes, in the order of their ids. A changed entry of a shared file counts
// for the packages that use it. A renamed file also counts for its old owner. For precedes, see [Layout.innermost].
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

// packagesOfEmpty returns the packages of a commit without files, which its scopes name, as in "feat(ui,core): x".
// Without such a scope, the commit counts for the result of [Project.Whole], or else for the packages in the root.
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

// followMoves notes the old folder of each package whose folder a commit has renamed, and reports whether there are
// any. It must see children before their parents, so that it can follow a manifest back through several renames.
func (l *Layout) followMoves(c *Commit, files []FileChange) bool {
	moved := make(map[string]*Package) // by the old path of the manifest, which another package may have taken
	for _, f := range files {
		p := l.byManifest[f.Path]
		if p == nil || f.Status == Deleted {
			continue
		}
		if old := l.oldManifest(p, f, files); old != "" {
			l.former[path.Dir(old)] = append(l.former[path.Dir(old)], formerOwner{p, c})
			moved[old] = p
			delete(l.byManifest, f.Path)
		}
	}
	maps.Copy(l.byManifest, moved)
	return len(moved) > 0
}

// oldManifest returns the path that a manifest had before a commit with the given files moved its folder, or "". Git
// misses the rename of a small manifest that was also edited. So each renamed file votes: a rename of old/x.js to
// new/x.js is a vote for old/package.json, provided that this manifest is gone.
func (l *Layout) oldManifest(p *Package, manifest FileChange, files []FileChange) string {
	dir, base := path.Split(manifest.Path)
	if manifest.Status == Modified && dir != "" { // it was here before; only the root can have had another one
		return ""
	}
	// A package that leaves the root turns the manifest there into that of a workspace. A package without tags is more
	// likely a new part that was split off.
	mayHaveLeftRoot := len(l.byDir["."]) == 0 && p.Tags != nil
	gone := make(map[string]bool)
	for _, f := range files {
		gone[f.OldPath] = true
		if leftRoot := mayHaveLeftRoot && f.Path == base; leftRoot || f.Status == Deleted {
			gone[f.Path] = true
		}
	}
	votes := make(map[string]int)
	for _, f := range files {
		rest, isInFolder := strings.CutPrefix(f.Path, dir)
		oldDir, keptName := strings.CutSuffix("./"+f.OldPath, "/"+rest)
		if isInFolder && keptName && gone[path.Join(oldDir, base)] {
			votes[path.Join(oldDir, base)]++
		}
	}
	return mostVoted(votes)
}
