package release

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// A fragmentType is a kind of news fragment, which towncrier takes from a file name such as 123.feature.rst.
type fragmentType struct {
	name, heading string
	hidden        bool // only the issue is listed
}

// readFragments returns the notes in the news fragments of a package, and the edits that remove these. There are none
// unless towncrier is configured to write the changelog of the package.
func (c *checkout) readFragments(p *pkg) (notes []note, removals []workspace.FileEdit, err error) {
	settings, err := c.towncrierSettings(p)
	if settings == nil || path.Join(p.Dir, cmp.Or(settings.Str("filename"), "NEWS.rst")) != p.changelogPath {
		return nil, nil, err
	}
	dir := path.Join(settings.Str("package_dir"), strings.ReplaceAll(settings.Str("package"), ".", "/"), "newsfragments")
	dirs := []string{path.Join(p.Dir, cmp.Or(settings.Str("directory"), dir))}
	for _, section := range settings.All("section") {
		dirs = append(dirs, path.Join(dirs[0], section.Str("path")))
	}
	var names []string
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(dirs))) {
		entries, err := os.ReadDir(filepath.Join(c.root, dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, nil, err
		}
		for _, e := range entries {
			if e.Type().IsRegular() {
				names = append(names, path.Join(dir, e.Name()))
			}
		}
	}
	types := fragmentTypes(settings)
	for _, t := range types {
		for _, name := range names {
			issue, of := splitFragmentName(path.Base(name), types)
			if of != t {
				continue
			}
			content, err := c.readFile(name)
			if err != nil {
				return nil, nil, err
			}
			notes = append(notes, t.note(normalize(content), formatIssue(issue, settings.Str("issue_format"))))
			removals = append(removals, workspace.FileEdit{Path: name, Old: content})
		}
	}
	return notes, removals, nil
}

// towncrierSettings returns the table tool.towncrier of a package, or nil.
func (c *checkout) towncrierSettings(p *pkg) (*manifest.Value, error) {
	if p.Ecosystem != workspace.Python && p.Dir != "." {
		return nil, nil
	}
	for _, base := range []string{"towncrier.toml", "pyproject.toml"} {
		name := path.Join(p.Dir, base)
		content, err := c.readFile(name)
		if err != nil {
			return nil, err
		}
		if !strings.Contains(string(content), "tool.towncrier") {
			continue
		}
		f, err := manifest.Decode(name, content)
		if err != nil {
			return nil, err
		}
		err = f.Parse()
		return f.Root.Get("tool", "towncrier"), err
	}
	return nil, nil
}

// fragmentTypes returns the configured types in the order of their headings, or else towncrier's defaults.
func fragmentTypes(settings *manifest.Value) (types []fragmentType) {
	for _, t := range slices.Concat(settings.All("type"), settings.All("fragment")) {
		name := cmp.Or(t.Key.Text, t.Str("directory"), strings.ToLower(t.Str("name")))
		if name != "" {
			heading := cmp.Or(t.Str("name"), strings.ToUpper(name[:1])+name[1:])
			types = append(types, fragmentType{name, heading, t.Str("showcontent") == "false"})
		}
	}
	if types != nil {
		return types
	}
	return []fragmentType{
		{"feature", "Features", false},
		{"bugfix", "Bugfixes", false},
		{"doc", "Improved Documentation", false},
		{"removal", "Deprecations and Removals", false},
		{"misc", "Misc", true},
	}
}

// splitFragmentName parses ISSUE.TYPE[.COUNTER][.EXTENSION]. The type is zero for any other name.
func splitFragmentName(base string, types []fragmentType) (issue string, t fragmentType) {
	parts := strings.Split(base, ".")
	for i := len(parts) - 1; i > 0 && parts[0] != ""; i-- {
		if j := slices.IndexFunc(types, func(t fragmentType) bool { return t.name == parts[i] }); j >= 0 {
			return strings.Join(parts[:i], "."), types[j]
		}
	}
	return "", fragmentType{}
}

// formatIssue returns the reference to an issue. A name that starts with "+" refers to none.
func formatIssue(issue, format string) string {
	switch {
	case strings.HasPrefix(issue, "+"):
		return ""
	case format != "":
		return strings.ReplaceAll(format, "{issue}", issue)
	case strings.Trim(issue, "0123456789") == "":
		return "#" + issue
	}
	return issue
}

func (t fragmentType) note(content, issue string) note {
	text := strings.TrimSpace(strings.ToValidUTF8(content, "\uFFFD"))
	switch {
	case issue == "":
	case t.hidden || text == "":
		text = issue
	case strings.Contains(text, "\n\n"): // it may end in a block of code
		text += "\n\n(" + issue + ")"
	default:
		text += " (" + issue + ")"
	}
	return note{t.heading, text}
}
