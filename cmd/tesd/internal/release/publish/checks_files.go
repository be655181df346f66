package publish

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"golang.org/x/mod/zip"
)

// checkManifests returns an error if a new release would start while a manifest is invalid. Its
// member is left out, which can change any version, so even an empty plan proves nothing.
func (s *situation) checkManifests() error {
	errs := s.project.Workspace.Errors
	if s.state != history.StateNew || errs == nil {
		return nil
	}
	return &checkout.PlanError{Err: fmt.Errorf("%w\nAn invalid manifest can change what is released. Repair it, and commit the repair. "+
		"If it is a template or a fixture, add its path to exclude in %s.", errors.Join(errs...), config.FileName)}
}

// checkFiles returns an error if a new release depends on a file that cannot be parsed. Such a plan
// is a guess, so no command may show it, write it or carry it out.
func (p planner) checkFiles(made *plan.Plan) error {
	for _, r := range made.Releases {
		f := r.Base.Broken
		if f != nil && (!p.isSnapshot || f.Concerns(workspace.NPM)) {
			return brokenFileError(r.Base.Package, "Repair it, and commit the repair.")
		}
	}
	return nil
}

// checkFilesOfRerun returns an error if a rerun would upload a package that depends on a file that
// cannot be parsed. A rerun without such an upload goes on, because its versions are already fixed.
func (d *decision) checkFilesOfRerun(u uploader) error {
	if d.state != history.StateContinued {
		return nil
	}
	for _, r := range d.Releases {
		if r.Base.Broken != nil && d.stillUploads(u, r) {
			return brokenFileError(r.Base.Package, "Repair it in a new commit, and publish that one. "+
				"It releases what is missing with the next versions.")
		}
	}
	return nil
}

// stillUploads reports whether a rerun has an upload for r that [reservationTracker] will not skip.
func (d *decision) stillUploads(u uploader, r *plan.Release) bool {
	command := commandOf(u, r)
	if command == "" {
		return false
	}
	if digest := d.earlier.Digests[r.EntityID]; digest != "" {
		return digest != commandDigest(d.earlier.Reservation.TransactionID, command)
	}
	return !d.earlier.IsUploaded(r.Base.Package)
}

// checkFiles is like [decision.checkFilesOfRerun], for a late upload. Its release is finished, so
// the commit with the repair needs a reason for another one.
func (late *lateUpload) checkFiles() error {
	for _, missing := range late.missing {
		if p := late.plan.Bases.Package(missing.ID); p.Broken != nil {
			return brokenFileError(p, "Repair it in a new commit, and publish the next version from that one, "+
				"with an argument such as "+phrase.ShellQuote(p.ID+"=patch")+".")
		}
	}
	return nil
}

// brokenFileError does not mention the setting "exclude", which would hide the damage.
func brokenFileError(p *plan.Package, advice string) error {
	err := fmt.Errorf("%w\nThis file can decide whether and where %s is released. %s", p.Broken.Err, p, advice)
	return &checkout.PlanError{Err: err}
}

// checkChangelogOrder returns an error if a new release would add its section to the top of a
// changelog that starts with the oldest release.
func checkChangelogOrder(_ context.Context, _ *git.Repo, d *decision) error {
	var names []string
	for _, r := range d.Releases {
		settings := r.Base.Changelog
		if d.state != history.StateNew || settings.Path == "" || settings.MarkersOnly {
			continue
		}
		f := d.project.Workspace.Read(settings.Path)
		if f == nil || slices.Contains(names, settings.Path) {
			continue
		}
		log := changelog.ParseFile(settings.Path, f.Raw).For(settings.Label)
		if log.IsOldestFirst() && !log.Has(r.NewVersion) {
			names = append(names, settings.Path)
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("the oldest release comes first in %s, but tesd adds each new one at the top.\n"+
		"Put the newest release first, or set changelog to false in %s", phrase.List(names), config.FileName)
}

// checkModules returns an error if a new release of a Go module may count from the wrong tag, or
// if Go could not download it. Go makes an archive of the tagged files, and fails at a name that
// some system cannot store, such as "debian:12.json", or "README" beside "readme".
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
	var problems strings.Builder
	for _, r := range d.Releases {
		if !isModule(r) || r.Base.Private {
			continue
		}
		checked, _ := zip.CheckFiles(moduleFiles(d.project.Workspace.Root(), r.Base.Dir, tracked))
		for _, f := range checked.Invalid {
			fmt.Fprintf(&problems, "  %s: %s: %v\n", r, path.Join(r.Base.Dir, f.Path), f.Err)
		}
	}
	if problems.Len() == 0 {
		return nil
	}
	return fmt.Errorf("nobody could download these versions, because Go refuses some file names:\n%s"+
		"Rename the files in a new commit. If nobody gets a module with Go, set packages.ID.private to true in %s",
		&problems, config.FileName)
}

// moduleFiles returns those of the tracked files that are below the directory of a module.
func moduleFiles(root, dir string, tracked []string) (files []zip.File) {
	prefix := dir + "/"
	root = filepath.Join(root, dir)
	for _, name := range tracked {
		if rest, isInside := strings.CutPrefix(name, prefix); isInside || dir == "." {
			files = append(files, moduleFile{root, rest})
		}
	}
	return files
}

// A moduleFile implements [zip.File]. It always looks like an empty regular file, because a sparse
// checkout would have to fetch it to know more.
type moduleFile struct{ dir, name string }

func (f moduleFile) Path() string                 { return f.name }
func (f moduleFile) Lstat() (fs.FileInfo, error)  { return new(tar.Header).FileInfo(), nil }
func (f moduleFile) Open() (io.ReadCloser, error) { return os.Open(filepath.Join(f.dir, f.name)) }
