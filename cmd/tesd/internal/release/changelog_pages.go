package release

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// pageVariable stands for the version in the path of a changelog that has a page for each release.
const pageVariable = "{version}"

var pageName = regexp.MustCompile(`^(.*/[^/\d]*)(\d+\.\d+\.\d+(?:-?[a-z]+\.?\d+)?)(\.\w+)$`)

// page returns the file for the notes of a version.
func page(pattern, version string) string { return strings.Replace(pattern, pageVariable, version, 1) }

// splitPage is the inverse of [page]. The version is zero if the name has none.
func splitPage(name string) (pattern string, v version.Version) {
	if m := pageName.FindStringSubmatch(name); m != nil {
		return m[1] + pageVariable + m[3], parseLoosely(m[2])
	}
	return name, v
}

// pages returns the versions that have a page, lowest first.
func (c *checkout) pages(pattern string) (versions []version.Version) {
	prefix, suffix, ok := strings.Cut(pattern, pageVariable)
	if !ok {
		return nil
	}
	for _, name := range c.workspace.Documents {
		if rest, ok := strings.CutPrefix(name, prefix); ok && strings.HasSuffix(rest, suffix) {
			if v := parseLoosely(strings.TrimSuffix(rest, suffix)); !v.IsZero() {
				versions = append(versions, v)
			}
		}
	}
	slices.SortFunc(versions, version.Version.Compare)
	return versions
}

// latestPage returns the file with the highest version of a changelog.
func (c *checkout) latestPage(pattern string) string {
	if versions := c.pages(pattern); versions != nil {
		return page(pattern, versions[len(versions)-1].String())
	}
	return pattern
}

// addPage starts the page of an entry with a title like that of the previous page, and lists it beside that page in the
// tables of contents. If the entry replaces a version, it renames the page of that instead.
func (d *drafts) addPage(pattern string, e entry) {
	c, name := d.checkout, page(pattern, e.version)
	if old := page(pattern, e.replaces); e.replaces != "" && d.read(old) != "" {
		d.write(name, d.read(old))
		d.open(old).New = nil
		d.editIndexes(old, strings.NewReplacer(e.replaces, e.version).Replace)
		return
	}
	earlier := slices.DeleteFunc(c.pages(pattern), func(v version.Version) bool { return v.Compare(parseLoosely(e.version)) >= 0 })
	if len(earlier) == 0 {
		return
	}
	previous := earlier[len(earlier)-1].String()
	example := page(pattern, previous)
	if s, ok := newChangelog(example, d.read(example)).find(previous); ok {
		d.write(name, s.heading.format(e.title(s))+"\n")
	}
	if front := frontMatter.FindString(d.read(example)); front != "" {
		d.write(name, strings.ReplaceAll(front, previous, e.version)+"\n"+d.read(name))
	}
	d.editIndexes(example, func(item string) string { return strings.ReplaceAll(item, previous, e.version) + item })
}

// editIndexes replaces the line that lists a page in each table of contents.
func (d *drafts) editIndexes(name string, edit func(line string) string) {
	dir, ext := path.Dir(name), path.Ext(name)
	stem := regexp.QuoteMeta(strings.TrimSuffix(path.Base(name), ext))
	item := regexp.MustCompile(`(?m)^(?:[ *-].*[ /<(])?` + stem + `(?:\.md|\.rst)?[>)]?\r?\n`)
	for _, index := range []string{dir + ext, dir + "/index" + ext, dir + "/README.md", "mkdocs.yml"} {
		text := d.read(index)
		if at := item.FindStringIndex(text); at != nil {
			d.write(index, text[:at[0]]+edit(text[at[0]:at[1]])+text[at[1]:])
		}
	}
}
