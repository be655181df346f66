package workspace

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version/ranges"
)

// A FileEdit replaces, creates or deletes a file.
type FileEdit = manifest.Edit

// TempSuffix ends the names of the files that a killed [Write] can leave behind.
const TempSuffix = manifest.TempSuffix

// Write makes all edits below dir, or none.
func Write(dir string, files []FileEdit) error {
	d, err := manifest.Open(dir)
	if err != nil {
		return err
	}
	defer d.Lock()()
	return d.Write(files)
}

// Spelling returns a path in the case that its files have. That can differ only if the file system ignores case.
func (w *Workspace) Spelling(name string) string {
	if resolved, _, _ := w.dir.Resolve(name); strings.EqualFold(resolved, name) {
		return resolved
	}
	return name
}

// EditOptions modify [Workspace.Edit].
type EditOptions struct {
	// Raise also moves a range that accepts the new version, if the version of its own package changes too: that
	// release may rely on the new version. Peer dependencies and lists of alternatives stay, and so do the
	// placeholders in Go modules that are not released. The bounds on earlier releases of siblings
	// rise too; see [editor.raiseLowBounds].
	Raise bool

	// KeepBounds restricts Raise to the ranges that are among Copies. A Go module that is not released then keeps its
	// requirements too, because they are lower bounds.
	KeepBounds bool

	// Copies are more places that repeat a version. Raise also applies to a range that contains one.
	Copies []Copy

	// Predecessors has the last release that a Go module had under the path of a lower major version, by ID.
	Predecessors map[string]string

	// OnlyCheck asks only for the error. The edit then leaves out the work that cannot fail, so its files are incomplete.
	OnlyCheck bool
}

// Edits is the result of [Workspace.Edit].
type Edits struct {
	Files    []FileEdit
	Changes  []Change
	Notes    []string // files that only a command can update
	Warnings []string // why a package may not be uploaded or installed as planned
	Checked  int      // number of versions and ranges examined, whether or not they changed
}

// A Change is a version or a range that an edit replaces.
type Change struct {
	Path       string `json:"path"`
	Line       int    `json:"line"`
	EntityID   string `json:"entityId"`
	OldVersion string `json:"oldVersion"`
	NewVersion string `json:"newVersion"`
}

// Edit computes the files in which the packages have the given versions, by ID. In the result, every range that
// resolved to one of them accepts its version, and the lock files agree with the manifests.
func (w *Workspace) Edit(versions map[string]string, opts EditOptions) (*Edits, error) {
	e := &editor{
		Workspace:    w,
		opts:         opts,
		checked:      make(map[manifest.Span]bool),
		versions:     versions,
		moved:        make(map[*member]string),
		follows:      make(map[*member]*Package),
		texts:        make(map[manifest.Span]string),
		movedNames:   make(map[manifest.Span][]string),
		replacements: make(map[*manifest.File][]manifest.Replacement),
		hasCopies:    make(map[*manifest.File]bool),
		before:       make(map[*manifest.File][]*manifest.File),
	}
	for _, id := range slices.Sorted(maps.Keys(versions)) {
		if p := w.byID[id]; p == nil {
			e.errs = append(e.errs, fmt.Errorf("the checkout has no package %s", id))
		} else if err := p.CheckVersion(versions[id]); err != nil && versions[id] != p.Version {
			e.errs = append(e.errs, err)
		}
	}
	if e.errs == nil {
		e.setVersions()
	}
	if e.errs != nil {
		return nil, errors.Join(e.errs...)
	}
	copied := make(SpanSet)
	for _, c := range opts.Copies {
		copied.Add(c.At)
		e.hasCopies[c.At.File] = true
	}
	cyclic := e.cyclicDevRanges()
	if opts.Raise {
		e.fillGoRequirements()
	}
	for _, m := range w.members {
		for _, d := range m.requires {
			switch {
			case opts.Raise && m.isIdlePlaceholder(d):
			case opts.KeepBounds && e.canKeepGoRequirement(m, d):
			default:
				isReleased := e.moved[m] != "" || slices.ContainsFunc(d.users, e.ships)
				mayRelyOnNew := isReleased && !opts.KeepBounds && cyclic[d.at] == nil
				e.moveRange(d, opts.Raise && (mayRelyOnNew || copied.Overlaps(d.at)))
			}
		}
		switch {
		case m.ecosystem == golang{}:
			e.moveGoConstants(m)
		case e.moved[m] == "":
		case m.ecosystem == cargo{}:
			e.moveDocURL(m)
		}
	}
	e.warnOfCycles(cyclic)
	if !opts.OnlyCheck {
		e.raiseLowBounds()
	}
	e.checkSharedRanges()
	e.moveCopies(opts.Copies)
	if !opts.OnlyCheck { // a problem with a lock file is only a note
		e.updateLocks()
		e.noteGoRequirements()
	}
	e.result.Checked = len(e.checked)
	for _, f := range sortedFiles(e.replacements) {
		e.apply(f)
	}
	if e.errs != nil {
		return nil, errors.Join(e.errs...)
	}
	return &e.result, nil
}

// sortedFiles returns the files that have replacements, in the order of their paths.
func sortedFiles(replacements map[*manifest.File][]manifest.Replacement) []*manifest.File {
	return slices.SortedFunc(maps.Keys(replacements), func(a, b *manifest.File) int { return strings.Compare(a.Path, b.Path) })
}

// An editor collects the replacements of one [Workspace.Edit].
type editor struct {
	*Workspace
	opts         EditOptions
	result       Edits
	errs         []error
	checked      map[manifest.Span]bool
	versions     map[string]string
	moved        map[*member]string         // new versions that differ, as the member spells them
	follows      map[*member]*Package       // members that are not released, but have a copy of the version of a package
	texts        map[manifest.Span]string   // new text of each replaced span
	movedNames   map[manifest.Span][]string // the dependencies for which each range has moved
	replacements map[*manifest.File][]manifest.Replacement
	hasCopies    map[*manifest.File]bool
	before       map[*manifest.File][]*manifest.File // the files that have ranges for the versions in a file
}

// releases reports whether m belongs to a package that gets a version.
func (e *editor) releases(m *member) bool { return m.pkg != nil && e.versions[m.pkg.ID] != "" }

// replace records that a span which refers to p must have the given text.
func (e *editor) replace(at manifest.Span, text string, p *Package) {
	e.checked[at] = true
	r := manifest.Replacement{Span: at, New: text}.QuoteIfNeeded()
	if r.New == at.Text || text == e.texts[at] {
		return
	}
	e.texts[at] = text
	e.replacements[at.File] = append(e.replacements[at.File], r)
	was, now := at.Text, text
	if i := strings.IndexAny(was, "0123456789"); i > 0 && strings.HasPrefix(now, was[:i]) && !strings.ContainsAny(was[i:], " ,|") {
		was, now = was[i:], now[i:] // only the version in a simple range
	}
	e.result.Changes = append(e.result.Changes, Change{at.File.Path, at.Line(), p.ID, was, now})
}

// setVersions replaces the versions of the packages, and verifies that those which share a location agree.
func (e *editor) setVersions() {
	type claim struct {
		pkg  *Package
		text string
	}
	var spans []manifest.Span
	claims := make(map[manifest.Span]claim)
	mayLower := make(map[manifest.Span]bool) // lerna.json may go down only together with a member that has its version
	for _, p := range e.Packages {
		for _, m := range p.members {
			e.noteMove(m)
			for _, at := range m.locations {
				text := e.textAt(m, at)
				mayLower[at.Span] = mayLower[at.Span] || !at.highest || m.version == at.Text
				switch other, shared := claims[at.Span]; {
				case !shared:
					spans = append(spans, at.Span)
					claims[at.Span] = claim{p, text}
				case at.highest && p.Parse(text).Compare(p.Parse(other.text)) > 0:
					claims[at.Span] = claim{p, text}
				case !at.highest && text != other.text:
					e.errs = append(e.errs, at.Errorf("%s and %s share this version, but would have %s and %s; "+
						`they must be in one group, which "tesd scan --update" adds`, other.pkg.ID, p.ID, other.text, text))
				}
			}
		}
	}
	for _, at := range spans {
		switch c := claims[at]; {
		case e.versions[c.pkg.ID] == "":
		case !mayLower[at] && c.pkg.Parse(c.text).Compare(c.pkg.Parse(at.Text)) < 0:
			e.result.Warnings = append(e.result.Warnings, fmt.Sprintf("%s stays at %s, which is above the new version %s of %s. "+
				"If %[2]s was released, ask for a higher version; otherwise correct the file", at.Position(), at.Text, c.text, c.pkg.ID))
		default:
			e.replace(at, c.text, c.pkg)
		}
	}
}

// noteMove records whether the version of a member changes.
func (e *editor) noteMove(m *member) {
	v := e.versions[m.pkg.ID]
	if v == "" || m.sameVersion(v, m.pkg.Version) || m.ecosystem == nil {
		return
	}
	e.moved[m], _ = m.spell(v) // Edit has checked it
}

// textAt returns what a location of m must contain.
func (e *editor) textAt(m *member, at location) string {
	v := e.versions[m.pkg.ID]
	switch {
	case v == "", at.highest && e.moved[m] == "":
		return at.Text
	case at.field != wholeVersion:
		if m.sameVersion(v, m.version) {
			return at.Text
		} else if texts := m.splitFields(v); texts != nil {
			return texts[at.field]
		} else if at.field == majorField {
			e.errs = append(e.errs, at.Errorf("these fields cannot hold the version %s; write the version as a string", v))
		}
		return at.Text
	case at.foreign:
		return v
	case m.sameVersion(v, at.Text):
		return at.Text
	}
	return m.spellIfValid(v)
}

// sameVersion reports whether two texts are the same version. PEP 440 has many spellings of each.
func (m *member) sameVersion(a, b string) bool {
	isPython := m.ecosystem == (python{})
	return a == b || (isPython && ranges.Python.Parse(a).Compare(ranges.Python.Parse(b)) == 0)
}

// moveRange rewrites a range if it resolves to a package and does not fit its new version.
func (e *editor) moveRange(d *Dependency, raise bool) {
	v := e.versions[d.On.ID]
	if v == "" || !d.movable() {
		return
	}
	e.checked[d.at] = true
	switch text, ok := d.moved(d.On.standing(), v, raise); {
	case !ok:
		e.errs = append(e.errs, d.at.Errorf("cannot rewrite the range %q to accept %s %s; edit it by hand", d.Range, d.On.ID, d.to.spellIfValid(v)))
	case text != d.Range:
		e.setRange(d, text)
	}
}

func (e *editor) setRange(d *Dependency, text string) {
	for _, at := range append([]manifest.Span{d.at}, d.copies...) {
		e.replace(at, strings.TrimSuffix(at.Text, d.Range)+text, d.On)
	}
	e.movedNames[d.at] = append(e.movedNames[d.at], d.name)
	e.writeFirst(d.at.File, d.to)
}

// checkSharedRanges refuses to move a range that a YAML anchor also gives to a dependency which
// must stay, as in "core: &both ^1.2.0" and "paint: *both".
func (e *editor) checkSharedRanges() {
	for _, m := range e.members {
		for _, d := range m.declared {
			if moved := e.movedNames[d.at]; moved != nil && !slices.Contains(moved, d.name) {
				e.errs = append(e.errs, d.at.Errorf("cannot move the range of %s, because %s shares it through an anchor; write it out for each of them",
					moved[0], d.name))
			}
		}
	}
}

// writeFirst puts a file before those with the version of m. If a run is killed in between, the next one still sees
// the old version, and does not mistake a range that accepts only that for a deliberate pin.
func (e *editor) writeFirst(f *manifest.File, m *member) {
	for _, at := range m.locations {
		e.before[at.File] = append(e.before[at.File], f)
	}
}

// apply adds the new content of a file to the result, after the files that must be written before it.
func (e *editor) apply(f *manifest.File) {
	replacements := e.replacements[f]
	if replacements == nil {
		return
	}
	delete(e.replacements, f)
	for _, first := range e.before[f] {
		e.apply(first)
	}
	if e.opts.OnlyCheck && e.patterns[f] == nil && !e.hasCopies[f] { // only the match of a pattern can include syntax, and so break the file
		if _, err := manifest.Order(replacements); err != nil {
			e.errs = append(e.errs, err)
		}
		return
	}
	edited, err := f.Apply(replacements)
	if err != nil {
		e.errs = append(e.errs, err)
		return
	}
	for _, p := range e.patterns[f] {
		i := slices.IndexFunc(replacements, func(r manifest.Replacement) bool { return r.Overlaps(p.found) })
		if i < 0 {
			continue
		}
		want := strings.Trim(replacements[i].New, `"`)
		switch groups, err := edited.Match(p.text); {
		case err == nil && strings.HasSuffix(groups[1].Text, want):
		case want != replacements[i].New:
			e.errs = append(e.errs, quotesError(p.found, want, p.text, `([\w.+-]+)`))
		default:
			e.errs = append(e.errs, p.found.Errorf("pattern %#q of tesd.yaml would not match the new version %s", p.text, want))
		}
	}
	e.result.Files = append(e.result.Files, FileEdit{Path: f.Path, Old: f.Raw, New: edited.Raw})
}
