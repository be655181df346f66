package checkout

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/textfile"
)

// A Section is a changelog as one package sees it. The members of a group can share one.
type Section struct{ path, label string }

// SectionOf returns the section to which a package writes.
func SectionOf(p *plan.Package) Section { return Section{p.Changelog.Path, p.Changelog.Label} }

// ReadChangelog reads the changelog that would have a version of a package. It is empty if there is none.
func (c *Checkout) ReadChangelog(p *plan.Package, version string) (changelog.Log, error) {
	if p.Changelog.Path == "" {
		return changelog.Log{}, nil
	}
	name := changelog.Page(p.Changelog.Path, version)
	text, err := c.readFile(name)
	return changelog.ParseFile(name, text).For(p.Changelog.Label), err
}

// ReadSection reads the section of a version from the changelog of a package.
func (c *Checkout) ReadSection(p *plan.Package, version string) (changelog.Body, error) {
	log, err := c.ReadChangelog(p, version)
	return log.Body(version), err
}

// WarnOfMissingSections names the changelogs that lack a version of a plan which is released without a new commit.
func (c *Checkout) WarnOfMissingSections(p *plan.Plan) {
	for _, r := range p.Releases {
		log, err := c.ReadChangelog(r.Base.Package, r.NewVersion)
		if err == nil && log.String() != "" && !r.Base.Changelog.MarkersOnly && !log.Has(r.NewVersion) {
			c.Warnf(`%s has no section for %s, and gets none because the version is already in the files. `+
				`Add the section by hand, or run "tesd plan --write" before you publish a version that you have raised`,
				changelog.Page(r.Base.Changelog.Path, r.NewVersion), r.NewVersion)
		}
	}
}

// readNotes returns the notes that the changelog of a package lists under some versions.
func (c *Checkout) readNotes(p *plan.Package, versions ...string) (notes []changelog.Note, err error) {
	logs := make(map[string]changelog.Log)
	for _, v := range versions {
		name := changelog.Page(p.Changelog.Path, v)
		if _, ok := logs[name]; !ok {
			if logs[name], err = c.ReadChangelog(p, v); err != nil {
				return nil, err
			}
		}
		notes = append(notes, logs[name].Notes(v)...)
	}
	return notes, nil
}

// withChangelogs returns the edits, followed by those that add the entries to the changelogs.
func (p editor) withChangelogs(ctx context.Context, files []workspace.FileEdit, entries map[*plan.Package][]changelog.Entry) ([]workspace.FileEdit, error) {
	d := &drafts{checkout: p.checkout, workspace: p.project.Workspace, files: files, index: make(map[string]int)}
	for i, f := range files {
		d.index[f.Path] = i
	}
	var withNotes []*plan.Base // under "Unreleased"
	for pkg := range entries {
		name := pkg.Changelog.Path
		if name != "" && len(changelog.Parse(name, d.Read(name)).Unreleased()) > 0 {
			withNotes = append(withNotes, p.Bases.Of(pkg))
		}
	}
	stale, err := p.checkout.readStaleNotes(ctx, withNotes)
	if err != nil {
		return nil, err
	}
	// The first entry of a shared section decides its heading and link, so private packages come last.
	for _, private := range []bool{false, true} {
		for _, pkg := range p.project.Packages {
			if pkg.Private != private {
				continue
			}
			for _, e := range entries[pkg] {
				e.Stale = stale[pkg]
				d.add(pkg.Changelog.Path, pkg.Changelog.Label, e)
				e.Notes = slices.DeleteFunc(slices.Clone(e.Notes), changelog.Note.IsAboutOthers)
				d.add(pkg.Changelog.Summary, "", e)
			}
		}
	}
	if !p.onlyCheck {
		p.checkout.Warn(d.warnings)
	}
	added := slices.DeleteFunc(d.files[len(files):], func(e workspace.FileEdit) bool { return bytes.Equal(e.Old, e.New) })
	slices.SortFunc(added, func(a, b workspace.FileEdit) int { return strings.Compare(a.Path, b.Path) })
	return d.files[:len(files)+len(added)], d.err
}

// takesAnyEntry reports whether adding entries to the changelogs of a package cannot fail: each is a file in UTF-8, or
// is missing from a folder that exists.
func (p editor) takesAnyEntry(pkg *plan.Package, entries []changelog.Entry) bool {
	c := p.checkout
	for _, e := range entries {
		for _, pattern := range []string{pkg.Changelog.Path, pkg.Changelog.Summary} {
			if pattern == "" {
				continue
			}
			name := changelog.Page(pattern, e.Version)
			text, err := c.peekFile(p.project.Workspace, name)
			if err != nil || !utf8.Valid(text) || text == nil && c.checkFolderOf(name) != nil {
				return false
			}
		}
	}
	return true
}

// peekFile is like [Checkout.readFile], but may return the file as the workspace has first read it. A plan checks every
// changelog, and opening each of them again would take a third of its time.
func (c *Checkout) peekFile(w *workspace.Workspace, name string) ([]byte, error) {
	info, err := os.Lstat(filepath.Join(c.Root, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil || !info.Mode().IsRegular() { // the workspace follows links that readFile refuses
		return c.readFile(name)
	}
	if f := w.Read(name); f != nil {
		return f.Raw, nil
	}
	return c.readFile(name)
}

func (c *Checkout) checkFolderOf(changelog string) error {
	if _, err := os.Stat(filepath.Join(c.Root, path.Dir(changelog))); err != nil {
		return fmt.Errorf("cannot create the changelog %s: %w", changelog, err)
	}
	return nil
}

// drafts implements [changelog.Drafts] for the files of a checkout.
type drafts struct {
	checkout  *Checkout
	workspace *workspace.Workspace
	files     []workspace.FileEdit
	index     map[string]int // by path
	warnings  []string
	err       error // the first error in reading or writing a file
}

func (d *drafts) open(name string) *workspace.FileEdit {
	name = d.workspace.Spelling(name)
	if _, ok := d.index[name]; !ok {
		old, err := d.checkout.readFile(name)
		d.index[name], d.err = len(d.files), cmp.Or(d.err, err)
		d.files = append(d.files, workspace.FileEdit{Path: name, Old: old, New: old})
	}
	return &d.files[d.index[name]]
}

func (d *drafts) Names() []string { return d.workspace.Documents }

func (d *drafts) Read(name string) string {
	text, _, _ := textfile.Decode(d.open(name).New) // open has checked it
	return string(text)
}

// Write keeps the encoding and the line endings of the file.
func (d *drafts) Write(name, text string) {
	file := d.open(name)
	before, format, _ := textfile.Decode(file.New)
	if warning, err := textfile.CheckEdit(before, []byte(text)); err != nil {
		d.err = cmp.Or(d.err, fmt.Errorf("%s %w", name, err))
	} else if warning != "" {
		d.warnings = append(d.warnings, name+" "+warning)
	}
	file.New = format.Encode([]byte(text))
}

func (d *drafts) Rename(from, to string) {
	content := d.open(from).New
	d.open(from).New = nil
	d.open(to).New = content
}

// add adds an entry to the changelog whose path is pattern, which may contain {version}, or is ""
// for none. label is the package's name if that precedes the versions in this changelog. A missing
// file is created, but a missing folder is an error.
func (d *drafts) add(pattern, label string, e changelog.Entry) {
	if pattern == "" {
		return
	}
	name := changelog.Page(pattern, e.Version)
	if d.Read(name) == "" {
		d.err = cmp.Or(d.err, d.checkout.checkFolderOf(name))
	}
	if lostDate := changelog.Add(d, pattern, label, e); lostDate {
		d.warnings = append(d.warnings, fmt.Sprintf(`%s: the heading of %s has no date, because no earlier heading shows whether the day or the month comes first. `+
			`To get dates, set changelog.heading in %s, for example to "{version} - {date}"`, name, e.Version, config.FileName))
	}
}
