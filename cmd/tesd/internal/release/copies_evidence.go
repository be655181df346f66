package release

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// annotation matches the comments with which other release tools mark a copy.
var annotation = regexp.MustCompile(`x-releaser?-pleaser?-version`)

// revisions returns the git names of the file at the two tags of the trace, and just before the second.
func (m *mention) revisions() (from, parent, to string) {
	return m.from.Commit + ":" + m.Path, m.to.Commit + "^:" + m.Path, m.to.Commit + ":" + m.Path
}

// noise matches what can change beside a copy: line ends, the comma that the last item of a list gains, and dates.
var noise = regexp.MustCompile(`(?m),?\r?$|\b20\d\d-\d\d-\d\d\b`)

func withoutNoise(text string) string { return noise.ReplaceAllString(text, "") }

// confirmed reports whether the line went from one version of the trace to the other. If it says what it is the version
// of, it may also have caught up from an older release, and only the text near the version must have stayed the same.
// texts has the revisions of the file, without noise.
func (m *mention) confirmed(texts map[string]string) bool {
	const near = 20 // bytes

	first, parent, last := m.revisions()
	to := texts[last]
	followed := func(line, from string, earlier ...versionTag) bool {
		onlyIn := func(a, b string, of versionTag) bool {
			line := withoutNoise(strings.ReplaceAll(line, m.Old, m.spelling.of(of.version)))
			return strings.Contains(a, line) && !strings.Contains(b, line)
		}
		return onlyIn(to, from, m.to) && slices.ContainsFunc(earlier, func(t versionTag) bool { return onlyIn(from, to, t) })
	}
	line, from := "\n"+m.before+m.Old+m.after+"\n", texts[first]
	previous := withoutNoise(strings.ReplaceAll(line, m.Old, m.from.version.String()))
	keyed := versionKey.MatchString(m.before) && !workspace.IsManifest(m.Path)
	switch {
	case followed(line, from, m.from), followed(line, texts[parent], m.from):
		return true
	case m.spelling != spellFull:
		return false
	case annotation.MatchString(m.after) && strings.Contains(to, m.Old), path.Base(m.Path) == "conf.py" && strings.HasPrefix(m.before, "release = "):
		return true
	case (m.named && !isData(m.Path) || strings.Contains(path.Base(m.Path), "version")) && m.Old == m.to.version.String() &&
		strings.Contains(from, previous) && strings.Contains(to, previous) && !strings.Contains(to, m.Old):
		return true // it was right at the first tag, and caught up after the second
	case keyed && len(m.before) > near && followed(m.before[len(m.before)-near:]+m.Old+(m.after + "\n")[:1], from, m.from):
		return true
	}
	return (keyed || m.named && !isData(m.Path)) && followed(line, from, m.pkg.tags...)
}

// isData reports whether a file holds settings, in which a similar name is more likely a dependency than the package.
func isData(name string) bool {
	return slices.Contains([]string{".json", ".toml", ".yaml", ".yml"}, path.Ext(name))
}
