package changelog

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/version"
)

// pageVariable stands for the version in the path of a changelog that has a page for each release.
const pageVariable = "{version}"

var pageName = lazyregexp.New(`^(.*/[^/\d]*)(\d+\.\d+\.\d+(?:-?[a-z]+\.?\d+)?)(\.\w+)$`)

// Page returns the file that has the notes of a version. pattern is the path of a changelog, with or without {version}.
func Page(pattern, version string) string { return strings.Replace(pattern, pageVariable, version, 1) }

// SplitPage is the inverse of [Page]: "docs/v1.2.0.md" gives "docs/v{version}.md" and 1.2.0. The
// version is zero if the name has none.
func SplitPage(name string) (pattern string, v version.Version) {
	if m := pageName.FindStringSubmatch(name); m != nil {
		return m[1] + pageVariable + m[3], version.ParseAny(m[2])
	}
	return name, v
}

// Pages returns the versions that have a page among the named files, lowest first.
func Pages(pattern string, names []string) (versions []version.Version) {
	prefix, suffix, ok := strings.Cut(pattern, pageVariable)
	if !ok {
		return nil
	}
	for _, name := range names {
		if rest, ok := strings.CutPrefix(name, prefix); ok && strings.HasSuffix(rest, suffix) {
			if v := version.ParseAny(strings.TrimSuffix(rest, suffix)); !v.IsZero() {
				versions = append(versions, v)
			}
		}
	}
	slices.SortFunc(versions, version.Version.Compare)
	return versions
}

// Drafts holds the documents of a checkout while they are edited in memory.
type Drafts interface {
	Names() []string         // of the documents before any edit
	Read(name string) string // "" if the file does not exist
	Write(name, text string)
	Rename(from, to string)
}

// Add adds an entry to a changelog, and creates the file if necessary. label is the argument
// of [Log.For]. lostDate reports that the new heading has no date, because no earlier one shows
// whether a date such as 03/04/2026 starts with the day or the month.
func Add(d Drafts, pattern, label string, e Entry) (lostDate bool) {
	name := Page(pattern, e.Version)
	if d.Read(name) == "" {
		lostDate = startPage(d, pattern, e)
	}
	l := Parse(name, d.Read(name)).For(label)
	if l.text == "" {
		l.text = l.defaultHeading(1).format("Changelog") + "\n"
	}
	d.Write(name, l.With(e))
	return e.Heading == "" && (lostDate || l.losesDate(e))
}

// startPage starts the page of an entry with a title like that of the previous page, and lists it beside that page in the
// tables of contents. If the entry replaces a version, startPage renames the page of that version instead.
func startPage(d Drafts, pattern string, e Entry) (lostDate bool) {
	name := Page(pattern, e.Version)
	if old := Page(pattern, e.Replaces); e.Replaces != "" && d.Read(old) != "" {
		d.Rename(old, name)
		editIndexes(d, old, strings.NewReplacer(e.Replaces, e.Version).Replace)
		return false
	}
	earlier := slices.DeleteFunc(Pages(pattern, d.Names()), func(v version.Version) bool { return v.Compare(version.ParseAny(e.Version)) >= 0 })
	if len(earlier) == 0 {
		return false
	}
	previous := earlier[len(earlier)-1].String()
	example := Page(pattern, previous)
	if s, ok := Parse(example, d.Read(example)).find(previous); ok {
		order := unknownOrder
		for _, v := range slices.Backward(earlier) {
			if order != unknownOrder || !slashDate.MatchString(s.heading.title) {
				break
			}
			page := Page(pattern, v.String())
			order = Parse(page, d.Read(page)).dateOrder(s)
		}
		title := e.title(s, order)
		d.Write(name, s.heading.format(title)+"\n")
		lostDate = order == unknownOrder && title != e.title(s, dayFirst)
	}
	if front := frontMatter.FindString(d.Read(example)); front != "" {
		d.Write(name, strings.ReplaceAll(front, previous, e.Version)+"\n"+d.Read(name))
	}
	editIndexes(d, example, func(item string) string { return strings.ReplaceAll(item, previous, e.Version) + item })
	return lostDate
}

// editIndexes edits the line that lists a page in each table of contents, such as
// "- [1.2.0](1.2.0.md)" in a README, or "   releases/1.2.0" in a Sphinx toctree.
func editIndexes(d Drafts, name string, edit func(line string) string) {
	dir, ext := path.Dir(name), path.Ext(name)
	stem := regexp.QuoteMeta(strings.TrimSuffix(path.Base(name), ext))
	item := regexp.MustCompile(`(?m)^(?:[ *-].*[ /<(])?` + stem + `(?:\.md|\.rst)?[>)]?\r?\n`)
	for _, index := range []string{dir + ext, dir + "/index" + ext, dir + "/README.md", "mkdocs.yml"} {
		text := d.Read(index)
		if at := item.FindStringIndex(text); at != nil {
			d.Write(index, text[:at[0]]+edit(text[at[0]:at[1]])+text[at[1]:])
		}
	}
}
