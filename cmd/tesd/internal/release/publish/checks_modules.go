package publish

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"golang.org/x/mod/zip"
)

// checkModules returns an error if a new release of a Go module may count from the wrong tag, or
// if Go could not download it. Go makes an archive of the tagged files, and fails at a name that
// some system cannot store, such as "debian:12.json", or "README" beside "readme". It also limits
// their sizes.
func checkModules(ctx context.Context, repo *git.Repo, d *decision) error {
	if repo == nil || d.state != history.StateNew || !slices.ContainsFunc(d.Releases, isModule) {
		return nil
	}
	modules := d.newModules()
	if d.project.ModulesErr != nil || modules == nil {
		return d.project.ModulesErr
	}
	files, err := repo.ListFiles(ctx, "HEAD", modulePaths(modules))
	if err != nil {
		return err
	}
	var problems strings.Builder
	advice := "Rename or remove the files in a new commit. A go.mod of its own leaves a folder out of the module."
	for _, r := range modules {
		checked, _ := zip.CheckFiles(moduleFiles(repo.Root, r.Base.Dir, files))
		for _, f := range checked.Invalid {
			fmt.Fprintf(&problems, "  %s: %s: %v\n", r, path.Join(r.Base.Dir, f.Path), f.Err)
		}
		if checked.SizeError != nil {
			fmt.Fprintf(&problems, "  %s: %v\n", r, checked.SizeError)
		}
		fits, err := fitsIntoArchive(ctx, repo, r.Base.Dir, files)
		if err != nil {
			return err
		}
		if !fits {
			fmt.Fprintf(&problems, "  %s: its folder takes more than 500 MiB even when it is compressed, and nested modules count too\n", r)
			advice = "Move large files out of the module's folder in a new commit."
		}
	}
	if problems.Len() == 0 {
		return nil
	}
	return fmt.Errorf("nobody could download these versions, because Go refuses their files:\n%s%s\n"+
		"If nobody gets a module with Go, set packages.ID.private to true in %s",
		&problems, advice, config.FileName)
}

func isModule(r *plan.Release) bool { return r.Base.TagPrefix != "" }

// newModules returns the public Go modules of a new release. A rerun must be able to finish.
func (d *decision) newModules() (modules []*plan.Release) {
	for _, r := range d.Releases {
		if d.state == history.StateNew && isModule(r) && !r.Base.Private {
			modules = append(modules, r)
		}
	}
	return modules
}

// modulePaths returns the paths below which Go finds the files of some modules.
func modulePaths(modules []*plan.Release) []string {
	return append(mapSlice(modules, func(r *plan.Release) string { return r.Base.Dir }), "LICENSE")
}

// fitsIntoArchive reports whether Go accepts the archive that git makes of a module's whole folder,
// from which Go then takes the module. Only a large folder is measured.
func fitsIntoArchive(ctx context.Context, repo *git.Repo, dir string, files map[string]git.File) (bool, error) {
	var names []string
	var total int64
	for name, f := range files {
		if dir == "." || strings.HasPrefix(name, dir+"/") {
			names = append(names, name)
			total += f.Size
		}
	}
	if total <= zip.MaxZipFile {
		return true, nil
	}
	slices.Sort(names)
	compressed, err := repo.CompressedSize(ctx, names)
	return compressed <= zip.MaxZipFile, err
}

// moduleFiles returns those of the tracked files that are below the directory of a module. Go
// adds the LICENSE of the repository to a module that has none.
func moduleFiles(root, dir string, tracked map[string]git.File) (files []zip.File) {
	_, hasOwnLicense := tracked[path.Join(dir, "LICENSE")]
	if license, ok := tracked["LICENSE"]; ok && !hasOwnLicense {
		files = append(files, moduleFile{license, root, "LICENSE"})
	}
	for _, name := range slices.Sorted(maps.Keys(tracked)) {
		if rest, isInside := strings.CutPrefix(name, dir+"/"); isInside || dir == "." {
			files = append(files, moduleFile{tracked[name], filepath.Join(root, dir), rest})
		}
	}
	return files
}

// A moduleFile implements [zip.File]. It has the size that git has stored, because Go gets only the
// pointer to a file of Git LFS.
type moduleFile struct {
	git.File
	dir, name string
}

func (f moduleFile) Lstat() (fs.FileInfo, error) {
	header := tar.Header{Name: f.name, Size: f.Size}
	if f.IsLink {
		header.Typeflag = tar.TypeSymlink
	}
	return header.FileInfo(), nil
}

func (f moduleFile) Path() string                 { return f.name }
func (f moduleFile) Open() (io.ReadCloser, error) { return os.Open(filepath.Join(f.dir, f.name)) }
