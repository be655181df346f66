package intent

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/redact"
)

// A Towncrier holds the settings of a package that collects its notes in news fragments, which are files such as
// 123.feature.rst. Paths are relative to the root.
type Towncrier struct {
	Changelog string
	Dirs      []string // one for each section

	template string
	types    []fragmentType // in the order of their headings
	ignore   []string       // patterns of file names

	issueFormat, orphanPrefix string
}

type fragmentType struct {
	name, heading string
	hidden        bool // only the issue is listed
}

// FindTowncrier returns the settings of towncrier in a folder, or nil if it has none. read returns nil for a file that
// does not exist.
func FindTowncrier(dir string, read func(name string) *manifest.File) (*Towncrier, error) {
	for _, base := range []string{"towncrier.toml", "pyproject.toml"} {
		if f := read(path.Join(dir, base)); f != nil {
			if settings, err := parseTowncrier(f); settings != nil || err != nil {
				return settings, err
			}
		}
	}
	return nil, nil
}

// parseTowncrier returns the settings of towncrier in a TOML file, or nil if it has none.
func parseTowncrier(f *manifest.File) (*Towncrier, error) {
	if !strings.Contains(f.Text, "[tool.towncrier") {
		return nil, nil
	}
	if err := f.Parse(); err != nil {
		return nil, err
	}
	settings := f.Root.Get("tool", "towncrier")
	if settings == nil {
		return nil, nil
	}
	return newTowncrier(path.Dir(f.Path), settings), nil
}

// newTowncrier reads the table [tool.towncrier] of the package in dir, and fills in the defaults:
//
//	directory = "changes"
//	section = [{path = "cli"}]                    # the fragments are in changes/cli
//	type = [{directory = "fix", name = "Fixes"}]  # or fragment.fix = {name = "Fixes"}
func newTowncrier(dir string, settings *manifest.Value) *Towncrier {
	t := &Towncrier{
		Changelog: path.Join(dir, cmp.Or(settings.Str("filename"), "NEWS.rst")), template: path.Join(dir, settings.Str("template")),
		issueFormat: withoutParentheses(settings.Str("issue_format")), orphanPrefix: cmp.Or(settings.Str("orphan_prefix"), "+"),
	}
	for _, pattern := range settings.All("ignore") {
		t.ignore = append(t.ignore, strings.ToLower(pattern.Text))
	}
	sections := settings.All("section")
	if sections == nil {
		sections = []*manifest.Value{nil}
	}
	for _, section := range sections {
		if base := settings.Str("directory"); base != "" {
			t.Dirs = append(t.Dirs, path.Join(dir, base, section.Str("path")))
		} else {
			t.Dirs = append(t.Dirs, path.Join(dir, settings.Str("package_dir"), settings.Str("package"), section.Str("path"), "newsfragments"))
		}
	}
	for _, v := range slices.Concat(settings.All("type"), settings.All("fragment")) {
		if name := cmp.Or(v.Key.Text, v.Str("directory"), strings.ToLower(v.Str("name"))); name != "" {
			t.types = append(t.types, fragmentType{name, cmp.Or(v.Str("name"), strings.ToUpper(name[:1])+name[1:]), v.Str("showcontent") == "false"})
		}
	}
	if t.types == nil {
		t.types = []fragmentType{
			{"feature", "Features", false},
			{"bugfix", "Bugfixes", false},
			{"doc", "Improved Documentation", false},
			{"removal", "Deprecations and Removals", false},
			{"misc", "Misc", true},
		}
	}
	return t
}

// withoutParentheses turns a format such as "(#{issue})" into "#{issue}", because a note puts its
// reference in parentheses itself.
func withoutParentheses(format string) string {
	format = strings.TrimSpace(format)
	if strings.HasPrefix(format, "(") && strings.HasSuffix(format, ")") {
		return format[1 : len(format)-1]
	}
	return format
}

// A Fragment is a file in one of [Towncrier.Dirs].
type Fragment struct {
	Path    string
	Content []byte
}

// HasText reports whether a content has the words of the fragment, however its lines end.
func (f Fragment) HasText(content []byte) bool {
	return slices.Equal(strings.Fields(string(content)), strings.Fields(string(f.Content)))
}

// IsFragment reports whether a file in one of [Towncrier.Dirs] has a note.
func (t *Towncrier) IsFragment(name string) bool {
	return !t.ignores(name) && slices.ContainsFunc(t.types, func(kind fragmentType) bool {
		_, ok := t.issueOf(path.Base(name), kind)
		return ok
	})
}

// Notes returns the notes of fragments, in the order of their types.
func (t *Towncrier) Notes(fragments []Fragment) (notes []changelog.Note) {
	for _, kind := range t.types {
		for _, f := range fragments {
			if issue, ok := t.issueOf(path.Base(f.Path), kind); ok {
				notes = append(notes, kind.note(redact.URLs(normalize(string(f.Content))), t.reference(issue)))
			}
		}
	}
	return notes
}

func (t *Towncrier) ignores(name string) bool {
	return name == t.template || name == t.Changelog || slices.ContainsFunc(t.ignore, func(pattern string) bool {
		ok, _ := path.Match(pattern, strings.ToLower(path.Base(name))) // an invalid pattern matches nothing
		return ok
	})
}

// issueOf returns the issue in a file name of the form ISSUE.TYPE[.COUNTER][.EXTENSION], such as
// 123 in 123.feature.1.rst, and reports whether the type is kind.
func (t *Towncrier) issueOf(base string, kind fragmentType) (string, bool) {
	parts := strings.Split(base, ".")
	for i := len(parts) - 1; i > 0 && parts[0] != ""; i-- {
		if slices.ContainsFunc(t.types, func(other fragmentType) bool { return other.name == parts[i] }) {
			return strings.Join(parts[:i], "."), parts[i] == kind.name
		}
	}
	return "", false
}

// reference returns how a note refers to an issue, or "" for an orphan, which is a fragment without an issue. With the
// default settings, "007" gives "#7", "SEA-7" stays as it is, "abc1234" gives "commit abc1234", and "+tidy" is an orphan.
func (t *Towncrier) reference(issue string) string {
	format := "{issue}"
	if isNumber := strings.Trim(issue, "0123456789") == ""; isNumber {
		issue = cmp.Or(strings.TrimLeft(issue, "0"), "0")
		format = "#{issue}"
	}
	text := strings.ReplaceAll(cmp.Or(t.issueFormat, format), "{issue}", issue)
	switch {
	case strings.HasPrefix(issue, t.orphanPrefix):
		return ""
	case changelog.Note{Text: " (" + text + ")"}.IsFromCommit(): // the note would pass for that of a commit
		return "commit " + text
	}
	return text
}

// note turns a fragment and the reference to its issue into a note such as "Fix a crash (#7)". If
// the fragment is empty, or its type has showcontent = false, the note is only "#7".
func (kind fragmentType) note(content, reference string) changelog.Note {
	text := strings.TrimSpace(changelog.Printable(content))
	switch {
	case reference == "":
	case kind.hidden || text == "":
		text = reference
	case strings.Contains(text, "\n\n"): // it may end in a block of code
		text += "\n\n(" + reference + ")"
	default:
		text += " (" + reference + ")"
	}
	return changelog.Note{Heading: kind.heading, Text: text}
}

// Restore returns a fragment for a note whose original is gone. It fails if the note cannot have come from a fragment.
func (t *Towncrier) Restore(n changelog.Note) (Fragment, bool) {
	i := slices.IndexFunc(t.types, func(kind fragmentType) bool { return kind.heading == n.Heading })
	if i < 0 {
		return Fragment{}, false
	}
	digest := sha256.Sum256([]byte(n.Text))
	return Fragment{fmt.Sprintf("%s/%s%x.%s", t.Dirs[0], t.orphanPrefix, digest[:6], t.types[i].name), []byte(n.Text + "\n")}, true
}
