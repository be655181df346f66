package details

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A reader reads the notes and the requirements of released versions from the repository.
type reader struct {
	*checkout.Checkout
	writers map[checkout.Section]int              // how many packages write to each section of a changelog
	planned map[checkout.Section][]changelog.Note // the notes that the plan has for those packages

	commit   string // whose manifests were read last
	declared map[workspace.Name][]workspace.Requirement
}

func newReader(c *checkout.Checkout, pr *plan.Project, versions []Version) *reader {
	r := &reader{Checkout: c, writers: make(map[checkout.Section]int), planned: make(map[checkout.Section][]changelog.Note)}
	for _, p := range pr.Packages {
		r.writers[checkout.SectionOf(p)]++
	}
	for _, v := range versions {
		section := checkout.SectionOf(v.Package)
		r.planned[section] = append(r.planned[section], v.Notes...)
	}
	return r
}

// notes returns the notes of each version, in Markdown. Those that neither the plan nor the work tree has come from the
// changelog of the tagged commit, which may be on another branch, or else from the message of the tag.
func (r *reader) notes(ctx context.Context, versions []Version) ([]string, error) {
	notes := make([]string, len(versions))
	var lacking []checkout.TaggedVersion
	for i, v := range versions {
		found, err := r.currentNotes(v)
		if err != nil {
			return nil, err
		}
		notes[i] = found
		if changelog.IsBlank(found) {
			lacking = append(lacking, v.TaggedVersion)
		}
	}
	logs, err := r.ReadTaggedChangelogs(ctx, lacking)
	if err != nil {
		return nil, err
	}
	bodies, err := r.ReadTagBodies(ctx, lacking)
	for i, v := range versions {
		if notes[i] == "" {
			notes[i] = v.SectionIn(logs).Markdown(nil)
		}
		if changelog.IsBlank(notes[i]) {
			notes[i] = cmp.Or(bodies[v.Tag], notes[i])
		}
	}
	return notes, err
}

// currentNotes returns the notes of a version from the changelog in the work tree, which people may have edited, or
// else from the plan. If the changelog mixes the notes of several packages, the plan says which are those of this one.
func (r *reader) currentNotes(v Version) (string, error) {
	body, err := r.ReadSection(v.Package, v.Version)
	section := checkout.SectionOf(v.Package)
	if isShared := r.writers[section] > 1; isShared && len(v.Notes) > 0 {
		return body.Only(v.Notes, r.planned[section]).Markdown(v.Notes), err
	}
	return v.ReleaseNotes(body), err
}

// requirements returns what the manifests of the tagged commit require; the work tree may have changed since.
func (r *reader) requirements(ctx context.Context, v Version) (list []workspace.Requirement, err error) {
	names := v.Package.Names()
	if v.skipRequirements || len(names) == 0 {
		return nil, nil
	}
	if r.commit != v.Commit {
		if r.declared, err = r.readManifests(ctx, v.Commit); err != nil {
			return nil, fmt.Errorf("reading the manifests of commit %.7s: %w", v.Commit, err)
		}
		r.commit = v.Commit
	}
	for _, name := range names {
		list = append(list, r.declared[name]...)
	}
	return list, nil
}

// readManifests returns the requirements in the manifests of a commit. [workspace.Load] needs copies of them on disk.
func (r *reader) readManifests(ctx context.Context, commit string) (map[workspace.Name][]workspace.Requirement, error) {
	files, err := r.Repo.FilesAt(ctx, commit, workspace.DeclaresRequirements)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "tesd-manifests-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	root, err := os.OpenRoot(dir) // a path in a commit can contain ".."
	if err != nil {
		return nil, err
	}
	defer root.Close()
	for name, content := range files {
		if err := root.MkdirAll(path.Dir(name), 0o700); err != nil {
			return nil, err
		}
		if err := root.WriteFile(name, content, 0o600); err != nil {
			return nil, err
		}
	}
	w, err := workspace.Load(dir, workspace.Options{Exclude: r.Config.Workspace().Exclude})
	if err != nil {
		return nil, err
	}
	return w.Requirements(), nil
}
