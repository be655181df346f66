package workspace

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version"
)

// A Copy is text that repeats the version of a package where its ecosystem does not look for it.
type Copy struct {
	Of  *Package
	At  manifest.Span
	New string
}

// A CopyRule says where a file repeats the version of a package.
type CopyRule struct {
	Path      string
	Key       string // as in [File]
	Pattern   string // [VersionPlaceholder], or else its first group, stands for the version
	Format    Format
	All       bool // the pattern may match more than once
	FinalOnly bool // a final version is not replaced by a pre-release
}

// VersionPlaceholder stands for the version in [CopyRule.Pattern].
const VersionPlaceholder = "{version}"

// versionPattern matches a version in running text. It accepts only the suffixes that are known to mark a pre-release, so
// that it does not take in the rest of a name such as tool-1.2.3-linux.tar.gz.
const versionPattern = `\d+(?:\.\d+)+(?:-[A-Za-z][0-9A-Za-z-]*\.\d+\b|` +
	`(?:(?:-0)?[-.+]?(?i:alpha|beta|rc|dev|pre|next|canary|snapshot|post|a|b)(?:\.?\d+|\b))*)`

// Check validates r without reading the file.
func (r CopyRule) Check() error {
	if r.Pattern != "" && !strings.Contains(r.Pattern, VersionPlaceholder) && !strings.Contains(r.Pattern, "(") {
		return errors.New("the pattern does not say where the version is; write {version} there")
	}
	return File{r.Path, r.Key, strings.Replace(r.Pattern, VersionPlaceholder, "()", 1), r.Format}.Check()
}

// compile returns the pattern of a valid rule, and the index of the group that has the version.
func (r CopyRule) compile() (re *regexp.Regexp, group int, err error) {
	text := versionPattern
	if r.Format != "" {
		text = r.Format.pattern(`\d+`)
	}
	pattern := strings.Replace(r.Pattern, VersionPlaceholder, "(?P<version>"+text+")", 1)
	if re, err = regexp.Compile(strings.ReplaceAll(pattern, VersionPlaceholder, "(?:"+text+")")); err != nil {
		return nil, 0, err
	}
	return re, max(1, re.SubexpIndex("version")), nil
}

// Places returns the text that a rule finds. It is an error if that is nothing, or more than the rule allows.
func (w *Workspace) Places(r CopyRule) (places []manifest.Span, err error) {
	f, err := w.dir.Read(r.Path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.Path, err)
	}
	if r.Key != "" {
		at, err := f.Lookup(r.Key)
		return []manifest.Span{trimV(at.Slice(0, len(version.WithoutBuild(at.Text))))}, err
	}
	return r.match(f)
}

// match returns the text that the pattern of a rule finds in f.
func (r CopyRule) match(f *manifest.File) (places []manifest.Span, err error) {
	re, group, err := r.compile()
	if err != nil {
		return nil, err
	}
	for _, at := range re.FindAllStringSubmatchIndex(f.Text, -1) {
		if at[2*group] >= 0 {
			places = append(places, f.Span(at[2*group], at[2*group+1]))
		}
	}
	switch {
	case places == nil:
		return nil, fmt.Errorf("%s: pattern %#q does not match", r.Path, r.Pattern)
	case len(places) > 1 && !r.All:
		return nil, places[0].Errorf("pattern %#q also matches line %d, but all is not set", r.Pattern, places[1].Line())
	}
	return places, nil
}

// Copies returns the replacements that a rule makes when a package gets the version v.
func (w *Workspace) Copies(p *Package, r CopyRule, v version.Version) (copies []Copy, err error) {
	places, err := w.Places(r)
	if err != nil {
		return nil, err
	}
	text := r.Format.Spell(v)
	for _, at := range places {
		if strings.Count(at.Text, `"`) == 1 {
			return nil, at.Errorf("pattern %#q captures one of the quotes around the version", r.Pattern)
		}
		staysFinal := r.FinalOnly && v.IsPrerelease() && !version.ParseAny(at.Text).IsPrerelease()
		isCurrent := manifest.Replacement{Span: at, New: text}.QuoteIfNeeded().New == at.Text
		if text != "" && !isCurrent && !staysFinal {
			copies = append(copies, Copy{p, at, text})
		}
	}
	return copies, r.checkQuotes(copies, len(places))
}

// checkQuotes returns an error if the copies need quotes, and the pattern would then no longer match the same places.
func (r CopyRule) checkQuotes(copies []Copy, places int) error {
	var quoted []manifest.Replacement
	for _, c := range copies {
		edit := manifest.Replacement{Span: c.At, New: c.New}.QuoteIfNeeded()
		if edit.New != c.New {
			quoted = append(quoted, edit)
		}
	}
	if r.Key != "" || quoted == nil {
		return nil
	}
	edited, err := quoted[0].File.Apply(quoted)
	if err != nil {
		return err
	}
	if found, _ := r.match(edited); len(found) != places { // an error means that none is found
		return quotesError(quoted[0].Span, copies[0].New, r.Pattern, VersionPlaceholder)
	}
	return nil
}

// quotesError advises a pattern that allows quotes. group is what stands for the version in that kind of pattern.
func quotesError(at manifest.Span, version, pattern, group string) error {
	return at.Errorf(`%s needs quotes here, which pattern %#q does not allow; match the version with "?%s"? instead`, version, pattern, group)
}

// Read returns a file of the checkout, or nil if it cannot be read or [Options.Exclude] matches it.
func (w *Workspace) Read(name string) *manifest.File {
	if w.tree.excludes(name) {
		return nil
	}
	f, _ := w.dir.Read(name) // nil with an error
	return f
}

// A SpanSet is a set of places in files.
type SpanSet map[*manifest.File][]manifest.Span

// Add adds a place.
func (s SpanSet) Add(at manifest.Span) { s[at.File] = append(s[at.File], at) }

// Overlaps reports whether a place in the set overlaps at.
func (s SpanSet) Overlaps(at manifest.Span) bool { return slices.ContainsFunc(s[at.File], at.Overlaps) }

// Managed returns the versions and ranges that follow the rules of their ecosystems, so that they are not copies. The
// ranges of examples are left out if a copy could raise them.
func (w *Workspace) Managed() SpanSet {
	managed := make(SpanSet)
	for _, m := range w.members {
		example := m.pkg == nil || m.private && auxiliary(m.dir)
		for _, d := range m.requires {
			template := d.remote && d.linked // "workspace:" outside of a workspace is in a template for publishing
			raisable := example && d.movable() && d.raisable()
			if !template && !raisable {
				managed.Add(d.at)
			}
		}
		for _, at := range m.locations {
			if m.pkg != nil {
				managed.Add(at.Span)
			}
		}
	}
	return managed
}

// moveCopies replaces the copies, except where a version or a range has been edited already.
func (e *editor) moveCopies(copies []Copy) {
	if copies == nil {
		return
	}
	edited, unreleased := make(SpanSet), make(map[manifest.Span][]*member)
	for at := range e.checked {
		edited.Add(at)
	}
	for _, m := range e.members {
		for _, at := range m.locations {
			if m.pkg != nil {
				edited.Add(at.Span)
			} else {
				unreleased[at.Span] = append(unreleased[at.Span], m)
			}
		}
	}
	for _, c := range copies {
		if edited.Overlaps(c.At) {
			continue
		}
		edited.Add(c.At)
		e.replace(c.At, c.New, c.Of)
		for _, m := range unreleased[c.At] { // such as the private root of a workspace, which lock files list
			e.moved[m], e.follows[m] = c.New, c.Of
		}
	}
}
