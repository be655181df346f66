package publish

import (
	"bytes"
	"context"
	"fmt"
	"go/build"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/internal/text/phrase"
	"golang.org/x/mod/zip"
)

// unimportable matches the path of a package that is not for other modules.
var unimportable = lazyregexp.New(`/(internal|testdata|[._][^/]*)(/|$)`)

// checkEmbeds returns an error if a new release of a Go library embeds a file that its users do not
// get. A build in the checkout cannot show that, because it also sees the files that git ignores.
// Programs pass, because they are often shipped as binaries.
func checkEmbeds(ctx context.Context, repo *git.Repo, d *decision) (err error) {
	modules := d.newModules()
	if repo == nil || modules == nil {
		return nil
	}
	tree := "HEAD"
	if d.awaitsPrepare() { // what it has written is not committed yet
		if tree, err = repo.PendingTree(ctx); err != nil {
			return err
		}
	}
	paths := modulePaths(modules)
	embedders, err := repo.FilesWith(ctx, tree, "//go:embed", paths)
	if err != nil || len(embedders) == 0 {
		return err
	}
	files, err := repo.ListFiles(ctx, tree, paths)
	if err != nil {
		return err
	}
	pointers, err := repo.FilesWith(ctx, tree, lfsPointer, paths)
	if err != nil {
		return err
	}
	submodules, err := repo.Submodules(ctx)
	if err != nil {
		return err
	}
	sources, err := repo.FilesAt(ctx, tree, func(name string) bool {
		isInRoot := slices.Contains(paths, path.Dir(name)) // such a file shows whether the module is a program
		return pointers[name] || path.Ext(name) == ".go" && (isInRoot || embedders[name])
	})
	if err != nil {
		return err
	}
	var problems []string
	for _, r := range modules {
		checked, _ := zip.CheckFiles(moduleFiles(repo.Root, r.Base.Dir, files))
		lost := lostFiles(repo.Root, r.Base.Dir, checked, files, submodules, sources)
		for _, problem := range missingEmbeds(r.Base.ModulePath(), r.Base.Dir, checked.Valid, lost, sources) {
			problems = append(problems, fmt.Sprintf("  %s: %s\n", r, problem))
		}
	}
	if problems == nil {
		return nil
	}
	return fmt.Errorf("the tags of these versions would lack what they embed:\n%s"+
		"Commit the files, or let prepare write them where git does not ignore them. "+
		"Go leaves out symbolic links, submodules, nested modules, the folders below one named vendor, and what Git LFS stores.\n"+
		"If nobody gets a module with Go, set packages.ID.private to true in %s", strings.Join(problems, ""), config.FileName)
}

// lfsPointer starts what git has in place of a file that Git LFS stores.
const lfsPointer = "version https://git-lfs."

// lostFiles returns what go:embed finds in the checkout of the module in dir, but its users do not
// get, by its path from dir. Links and nested modules are not embedded in the checkout either.
func lostFiles(root, dir string, checked zip.CheckedFiles, files map[string]git.File, submodules []string, contents map[string][]byte) (lost []string) {
	for _, name := range checked.Valid {
		if bytes.HasPrefix(contents[path.Join(dir, name)], []byte(lfsPointer)) {
			lost = append(lost, name)
		}
	}
	for _, f := range checked.Omitted {
		if !files[path.Join(dir, f.Path)].IsLink {
			lost = append(lost, f.Path)
		}
	}
	for _, name := range submodules {
		if rest, isInside := strings.CutPrefix(name, dir+"/"); isInside || dir == "." {
			lost = append(lost, rest)
		}
	}
	return slices.DeleteFunc(lost, func(name string) bool {
		for ; name != "."; name = path.Dir(name) {
			if _, err := os.Stat(filepath.Join(root, dir, name, "go.mod")); err == nil {
				return true
			}
		}
		return false
	})
}

// missingEmbeds describes the go:embed patterns that fail in a module, or reach one of the lost
// files. downloaded has the files that its users get. Both are paths from its folder, and sources
// has Go files by their full paths.
func missingEmbeds(modulePath, root string, downloaded, lost []string, sources map[string][]byte) (problems []string) {
	downloaded = slices.Sorted(slices.Values(downloaded))
	lost = slices.Sorted(slices.Values(lost))
	byDir := make(map[string][]fs.FileInfo)
	for _, name := range downloaded {
		if sources[path.Join(root, name)] != nil {
			info, _ := moduleFile{name: name}.Lstat()
			byDir[path.Dir(name)] = append(byDir[path.Dir(name)], info)
		}
	}
	isChecked := make(map[string]bool)
	for dir, files := range byDir {
		for _, p := range importForUsers(path.Join(root, dir), files, sources) {
			if p.IsCommand() && dir == "." {
				return nil
			}
			if p.IsCommand() || unimportable.MatchString(path.Join(modulePath, dir)) {
				continue
			}
			for pattern, at := range p.EmbedPatternPos {
				problem := fmt.Sprintf("%s:%d embeds %s", at[0].Filename, at[0].Line, pattern)
				if isChecked[problem] { // for another platform
					continue
				}
				isChecked[problem] = true
				isMissed := func(name string) bool { return !canEmbed(dir, pattern, []string{name}) }
				if reached := slices.DeleteFunc(mayMatch(dir, pattern, lost), isMissed); len(reached) > 0 {
					problems = append(problems, problem+", but users would not get "+phrase.List(reached))
				} else if !canEmbed(dir, pattern, mayMatch(dir, pattern, downloaded)) {
					problems = append(problems, problem)
				}
			}
		}
	}
	slices.Sort(problems)
	return problems
}

// importForUsers reads a package as Go does on each of the usual platforms, without build tags.
func importForUsers(dir string, files []fs.FileInfo, sources map[string][]byte) (packages []*build.Package) {
	c := build.Context{
		Compiler: "gc", CgoEnabled: true, ReleaseTags: build.Default.ReleaseTags, JoinPath: path.Join,
		IsDir:    func(string) bool { return true },
		ReadDir:  func(string) ([]fs.FileInfo, error) { return files, nil },
		OpenFile: func(name string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(sources[name])), nil },
	}
	for _, c.GOOS = range []string{"linux", "darwin", "windows"} {
		for _, c.GOARCH = range []string{"amd64", "arm64"} {
			p, _ := c.ImportDir(dir, 0) // an error is about the code, and leaves the patterns intact
			packages = append(packages, p)
		}
	}
	return packages
}

// mayMatch returns those of some sorted files that start as a pattern of the package in dir does,
// up to its first wildcard. A library can have thousands of patterns and of files.
func mayMatch(dir, pattern string, sorted []string) (files []string) {
	start := strings.TrimPrefix(pattern, "all:")
	if i := strings.IndexAny(start, `*?[\`); i >= 0 {
		start = start[:i]
	}
	start = strings.TrimPrefix(dir+"/", "./") + start
	for i, _ := slices.BinarySearch(sorted, start); i < len(sorted) && strings.HasPrefix(sorted[i], start); i++ {
		files = append(files, sorted[i])
	}
	return files
}

// canEmbed reports whether a pattern has a match among some files below its package in dir, and
// whether each folder that it matches has a file to embed. Without "all:", a folder's hidden files
// do not count.
func canEmbed(dir, pattern string, files []string) bool {
	glob, takesHidden := strings.CutPrefix(pattern, "all:")
	hasFile := make(map[string]bool) // by match
	for _, name := range files {
		name = strings.TrimPrefix(name, dir+"/")
		for isHidden := false; name != "."; name = path.Dir(name) {
			if isMatch, _ := path.Match(glob, name); isMatch {
				hasFile[name] = hasFile[name] || takesHidden || !isHidden
			}
			isHidden = isHidden || strings.ContainsAny(path.Base(name)[:1], "._")
		}
	}
	return len(hasFile) > 0 && !slices.Contains(slices.Collect(maps.Values(hasFile)), false)
}
