package details

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A reader reads the notes and the requirements of released versions from the repository.
type reader struct {
	*checkout.Checkout
	writers map[checkout.Section]int              // how many packages write to each section of a changelog
	planned map[checkout.Section][]changelog.Note // the notes that the plan has for those packages
	logs    map[page]changelog.Log                // the changelogs of the work tree that have been read

	commit   string            // whose manifests were read last
	folder   *os.Root          // has copies of those manifests, which [workspace.LoadDir] needs on disk
	parsed   *manifest.Dir     // the same folder, with the copies that it has parsed
	copies   map[string]string // their blob ids, by path
	declared map[workspace.Name][]workspace.Requirement
}

// A page is one file of a changelog, as the packages with a label see it.
type page struct{ path, label string }

// newReader returns a reader that keeps its copies in an empty folder.
func newReader(c *checkout.Checkout, pr *plan.Project, versions []Version, folder *os.Root) (*reader, error) {
	parsed, err := manifest.Open(folder.Name())
	r := &reader{
		Checkout: c, folder: folder, parsed: parsed, logs: make(map[page]changelog.Log),
		writers: make(map[checkout.Section]int), planned: make(map[checkout.Section][]changelog.Note),
	}
	for _, p := range pr.Packages {
		r.writers[checkout.SectionOf(p)]++
	}
	for _, v := range versions {
		section := checkout.SectionOf(v.Package)
		r.planned[section] = append(r.planned[section], v.Notes...)
	}
	return r, err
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
	key := page{changelog.Page(v.Package.Changelog.Path, v.Version), v.Package.Changelog.Label}
	if _, ok := r.logs[key]; !ok {
		log, err := r.ReadChangelog(v.Package, v.Version)
		if err != nil {
			return "", err
		}
		r.logs[key] = log.Indexed()
	}
	body, section := r.logs[key].Body(v.Version), checkout.SectionOf(v.Package)
	if isShared := r.writers[section] > 1; isShared && len(v.Notes) > 0 {
		return body.Only(v.Notes, r.planned[section]).Markdown(v.Notes), nil
	}
	return v.ReleaseNotes(body), nil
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
	}
	for _, name := range names {
		list = append(list, r.declared[name]...)
	}
	return list, nil
}

// readManifests returns the requirements in the manifests of a commit.
func (r *reader) readManifests(ctx context.Context, commit string) (map[workspace.Name][]workspace.Requirement, error) {
	if err := r.updateCopies(ctx, commit); err != nil {
		return nil, err
	}
	w, err := workspace.LoadDir(r.parsed, workspace.Options{Exclude: r.Config.Workspace().Exclude})
	if err != nil {
		return nil, err
	}
	return w.Requirements(), nil
}

// updateCopies leaves exactly the manifests of a commit in the folder. It touches only the files
// that differ, because two releases share most of their manifests.
func (r *reader) updateCopies(ctx context.Context, commit string) error {
	ids, err := r.Repo.FileIDsAfter(ctx, git.Diff{From: r.commit, To: commit}, r.copies, workspace.DeclaresRequirements)
	if err != nil {
		return err
	}
	r.parsed.Forget(func(name string) bool { return ids[name] != r.copies[name] })
	for name := range r.copies {
		if ids[name] != "" {
			continue
		}
		if err := r.folder.RemoveAll(name); err != nil {
			return err
		}
		for dir := path.Dir(name); dir != "." && r.folder.Remove(dir) == nil; { // while it is empty
			dir = path.Dir(dir)
		}
	}
	changed := maps.Clone(ids)
	maps.DeleteFunc(changed, func(name, id string) bool { return r.copies[name] == id })
	r.commit = commit
	r.copies = ids
	blobs, err := r.Repo.Blobs(ctx, slices.Collect(maps.Values(changed)))
	for name, id := range changed {
		err = cmp.Or(err, r.folder.MkdirAll(path.Dir(name), 0o700), r.folder.WriteFile(name, blobs[id], 0o600))
	}
	return err
}
