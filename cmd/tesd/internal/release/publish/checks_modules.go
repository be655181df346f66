package publish

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"io/fs"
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
	isModule := func(r *plan.Release) bool { return r.Base.TagPrefix != "" }
	if repo == nil || d.state != history.StateNew || !slices.ContainsFunc(d.Releases, isModule) {
		return nil
	}
	if d.project.ModulesErr != nil {
		return d.project.ModulesErr
	}
	tracked, err := repo.Tracked(ctx)
	if err != nil {
		return err
	}
	sizes, err := repo.Sizes(ctx)
	if err != nil {
		return err
	}
	var problems strings.Builder
	advice := "Rename or remove the files in a new commit. A go.mod of its own leaves a folder out of the module."
	for _, r := range d.Releases {
		if !isModule(r) || r.Base.Private {
			continue
		}
		checked, _ := zip.CheckFiles(moduleFiles(d.project.Workspace.Root(), r.Base.Dir, tracked, sizes))
		for _, f := range checked.Invalid {
			fmt.Fprintf(&problems, "  %s: %s: %v\n", r, path.Join(r.Base.Dir, f.Path), f.Err)
		}
		if checked.SizeError != nil {
			fmt.Fprintf(&problems, "  %s: %v\n", r, checked.SizeError)
		}
		fits, err := fitsIntoArchive(ctx, repo, r.Base.Dir, sizes)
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

// fitsIntoArchive reports whether Go accepts the archive that git makes of a module's whole folder,
// from which Go then takes the module. Only a large folder is measured.
func fitsIntoArchive(ctx context.Context, repo *git.Repo, dir string, sizes map[string]int64) (bool, error) {
	var names []string
	var total int64
	for name, size := range sizes {
		if dir == "." || strings.HasPrefix(name, dir+"/") {
			names = append(names, name)
			total += size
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
func moduleFiles(root, dir string, tracked []string, sizes map[string]int64) (files []zip.File) {
	prefix := dir + "/"
	if slices.Contains(tracked, "LICENSE") && !slices.Contains(tracked, path.Join(dir, "LICENSE")) {
		files = append(files, moduleFile{root, "LICENSE", sizes["LICENSE"]})
	}
	root = filepath.Join(root, dir)
	for _, name := range tracked {
		if rest, isInside := strings.CutPrefix(name, prefix); isInside || dir == "." {
			files = append(files, moduleFile{root, rest, sizes[name]})
		}
	}
	return files
}

// A moduleFile implements [zip.File]. It looks like a regular file of the size that git has stored,
// because Go gets only the pointer to a file of Git LFS.
type moduleFile struct {
	dir, name string
	size      int64
}

func (f moduleFile) Path() string                 { return f.name }
func (f moduleFile) Lstat() (fs.FileInfo, error)  { return (&tar.Header{Size: f.size}).FileInfo(), nil }
func (f moduleFile) Open() (io.ReadCloser, error) { return os.Open(filepath.Join(f.dir, f.name)) }
