package release

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// withChangelogs returns the edits, and those that add the entries to the changelogs.
func (c *checkout) withChangelogs(ctx context.Context, files []workspace.FileEdit, entries map[*pkg][]entry) ([]workspace.FileEdit, error) {
	d := &drafts{checkout: c, files: files, index: make(map[string]int)}
	for i, f := range files {
		d.index[f.Path] = i
	}
	// Notes that were under "Unreleased" at the last release were forgotten there, and do not describe the next one.
	past, err := c.pastChangelogs(ctx, func(p *pkg) bool {
		return entries[p] != nil && len(newChangelog(p.changelogPath, d.read(p.changelogPath)).unreleased()) > 0
	})
	if err != nil {
		return nil, err
	}
	// The first entry of a shared section decides its heading and link, so private packages come last.
	public := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool { return p.Private })
	private := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool { return !p.Private })
	for _, p := range append(public, private...) {
		for _, e := range entries[p] {
			if e.shipped = past[p].unreleased(); p.changelogPath != "" {
				d.add(p.changelogPath, p.changelogLabel(), e)
			}
			if p.summaryPath != "" {
				e.notes = slices.DeleteFunc(slices.Clone(e.notes), note.isAboutOthers)
				d.add(p.summaryPath, "", e)
			}
		}
	}
	added := slices.DeleteFunc(d.files[len(files):], func(e workspace.FileEdit) bool { return bytes.Equal(e.Old, e.New) })
	slices.SortFunc(added, func(a, b workspace.FileEdit) int { return strings.Compare(a.Path, b.Path) })
	return d.files[:len(files)+len(added)], d.err
}

// drafts holds files while they are edited in memory.
type drafts struct {
	checkout *checkout
	files    []workspace.FileEdit
	index    map[string]int // by path
	err      error          // the first error in reading a file
}

func (d *drafts) open(name string) *workspace.FileEdit {
	if _, ok := d.index[name]; !ok {
		old, err := d.checkout.readFile(name)
		d.index[name], d.err = len(d.files), cmp.Or(d.err, err)
		d.files = append(d.files, workspace.FileEdit{Path: name, Old: old, New: old})
	}
	return &d.files[d.index[name]]
}

func (d *drafts) read(name string) string { return string(d.open(name).New) }
func (d *drafts) write(name, text string) { d.open(name).New = []byte(text) }

// add adds an entry to a changelog, which it creates if necessary.
func (d *drafts) add(pattern, label string, e entry) {
	name := page(pattern, e.version)
	if d.read(name) == "" {
		if _, err := os.Stat(filepath.Join(d.checkout.root, path.Dir(name))); err != nil {
			d.err = cmp.Or(d.err, fmt.Errorf("cannot create the changelog %s: %w", name, err))
		}
		d.addPage(pattern, e)
	}
	log := newChangelog(name, d.read(name))
	if log.label = label; log.text == "" {
		log.text = log.defaultHeading(1).format("Changelog") + "\n"
	}
	d.write(name, log.with(e))
}
