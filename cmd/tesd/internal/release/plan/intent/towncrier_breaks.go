package intent

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// AnnouncesBreak reports whether a fragment announces a breaking change. Its type counts as a
// heading, both by name and by title. If it has no known type, each part of its file name does.
func (t *Towncrier) AnnouncesBreak(f Fragment) bool {
	base := path.Base(f.Path)
	headings := strings.Split(base, ".")
	for _, kind := range t.types {
		if _, hasType := t.issueOf(base, kind); hasType {
			headings = []string{kind.name, kind.heading}
		}
	}
	text := cmp.Or(strings.TrimSpace(normalize(string(f.Content))), "empty") // that gives a note too
	spaces := strings.NewReplacer("-", " ", "_", " ")
	return slices.ContainsFunc(headings, func(heading string) bool {
		return announcements("# "+spaces.Replace(heading)+"\n"+text) != nil
	})
}

// IsMisnamed reports whether a file below dir, one of [Towncrier.Dirs], seems meant as a fragment,
// but is not read. A dot at the start of its name, or of its subfolder's, parks it.
func (t *Towncrier) IsMisnamed(dir, name string) bool {
	base := path.Base(name)
	isRead := t.IsFragment(name) && slices.Contains(t.Dirs, path.Dir(name))
	isParked := t.ignores(name) || strings.Contains(strings.TrimPrefix(name, dir), "/.")
	hasIssue := '0' <= base[0] && base[0] <= '9' || strings.HasPrefix(base, t.orphanPrefix)
	return !isRead && !isParked && (hasIssue || keyword.MatchString(base))
}
