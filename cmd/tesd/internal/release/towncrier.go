package release

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// A towncrier holds the settings of a package that collects its notes in news fragments, which are files such as
// 123.feature.rst. Paths are relative to the root.
type towncrier struct {
	changelog string
	template  string
	dirs      []string       // one for each section
	types     []fragmentType // in the order of their headings
	ignore    []string       // patterns of file names

	issueFormat, orphanPrefix string
}

type fragmentType struct {
	name, heading string
	hidden        bool // only the issue is listed
}

// findTowncrier returns the settings of towncrier for a package, or nil.
func (c *checkout) findTowncrier(p *pkg) (*towncrier, error) {
	if p.Ecosystem != workspace.Python && p.Dir != "." {
		return nil, nil
	}
	for _, base := range []string{"towncrier.toml", "pyproject.toml"} {
		name := path.Join(p.Dir, base)
		content, _ := c.readFile(name) // the workspace reports a manifest that cannot be read
		if !strings.Contains(string(content), "[tool.towncrier") {
			continue
		}
		f, err := manifest.Decode(name, content)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if err := f.Parse(); err != nil {
			return nil, err
		}
		if settings := f.Root.Get("tool", "towncrier"); settings != nil {
			return newTowncrier(p.Dir, settings), nil
		}
	}
	return nil, nil
}

func newTowncrier(dir string, settings *manifest.Value) *towncrier {
	t := &towncrier{
		changelog: path.Join(dir, cmp.Or(settings.Str("filename"), "NEWS.rst")), template: path.Join(dir, settings.Str("template")),
		issueFormat: settings.Str("issue_format"), orphanPrefix: cmp.Or(settings.Str("orphan_prefix"), "+"),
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
			t.dirs = append(t.dirs, path.Join(dir, base, section.Str("path")))
		} else {
			t.dirs = append(t.dirs, path.Join(dir, settings.Str("package_dir"), settings.Str("package"), section.Str("path"), "newsfragments"))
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

// readFragments returns the notes in the news fragments of a package, and the edits that remove the fragments.
func (c *checkout) readFragments(t *towncrier) (notes []note, removals []workspace.FileEdit, err error) {
	var names []string
	for _, dir := range t.dirs {
		entries, err := os.ReadDir(filepath.Join(c.root, dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, nil, err
		}
		for _, e := range entries {
			if name := path.Join(dir, e.Name()); e.Type().IsRegular() && !t.ignores(name) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	for _, kind := range t.types {
		for _, name := range names {
			issue, ok := t.issueOf(path.Base(name), kind)
			if !ok {
				continue
			}
			content, err := c.readFile(name)
			if err != nil {
				return nil, nil, err
			}
			notes = append(notes, kind.note(normalize(content), t.reference(issue)))
			removals = append(removals, workspace.FileEdit{Path: name, Old: content})
		}
	}
	// git would drop an empty folder, and with it the place for new or restored fragments.
	if entries, _ := os.ReadDir(filepath.Join(c.root, t.dirs[0])); len(entries) > 0 && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !slices.ContainsFunc(removals, func(f workspace.FileEdit) bool { return f.Path == path.Join(t.dirs[0], e.Name()) })
	}) {
		removals = append(removals, workspace.FileEdit{Path: t.dirs[0] + "/.gitkeep", New: []byte("\n")})
	}
	return notes, removals, nil
}

func (t *towncrier) ignores(name string) bool {
	return name == t.template || name == t.changelog || slices.ContainsFunc(t.ignore, func(pattern string) bool {
		ok, _ := path.Match(pattern, strings.ToLower(path.Base(name))) // an invalid pattern matches nothing
		return ok
	})
}

// issueOf parses ISSUE.TYPE[.COUNTER][.EXTENSION], and reports whether the type is kind.
func (t *towncrier) issueOf(base string, kind fragmentType) (string, bool) {
	parts := strings.Split(base, ".")
	for i := len(parts) - 1; i > 0 && parts[0] != ""; i-- {
		if slices.ContainsFunc(t.types, func(other fragmentType) bool { return other.name == parts[i] }) {
			return strings.Join(parts[:i], "."), parts[i] == kind.name
		}
	}
	return "", false
}

// reference returns how a note refers to an issue, or "" for an orphan.
func (t *towncrier) reference(issue string) string {
	format := "{issue}"
	if strings.Trim(issue, "0123456789") == "" {
		issue, format = cmp.Or(strings.TrimLeft(issue, "0"), "0"), "#{issue}"
	}
	text := strings.ReplaceAll(cmp.Or(t.issueFormat, format), "{issue}", issue)
	switch {
	case strings.HasPrefix(issue, t.orphanPrefix):
		return ""
	case commitSuffix.MatchString(" (" + text + ")"): // that would identify the note
		return "commit " + text
	}
	return text
}

func (kind fragmentType) note(content, reference string) note {
	text := strings.TrimSpace(strings.ToValidUTF8(content, "\uFFFD"))
	switch {
	case reference == "":
	case kind.hidden || text == "":
		text = reference
	case strings.Contains(text, "\n\n"): // it may end in a block of code
		text += "\n\n(" + reference + ")"
	default:
		text += " (" + reference + ")"
	}
	return note{kind.heading, text}
}

// restore returns a fragment for a note whose original is gone. It fails if the note cannot have come from one.
func (t *towncrier) restore(n note) (workspace.FileEdit, bool) {
	i := slices.IndexFunc(t.types, func(kind fragmentType) bool { return kind.heading == n.heading })
	if i < 0 {
		return workspace.FileEdit{}, false
	}
	name := fmt.Sprintf("%s/%s%.12s.%s", t.dirs[0], t.orphanPrefix, digest([]byte(n.text)), t.types[i].name)
	return workspace.FileEdit{Path: name, New: []byte(n.text + "\n")}, true
}
