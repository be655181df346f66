package release

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A spelling is a way to write a version in source code or documentation.
type spelling int

const (
	spellFull  spelling = iota // 1.2.3
	spellTuple                 // 1, 2, 3
	spellMinor                 // 1.2; so common that the line must say what it is the version of
)

// of returns v in the spelling, or "" if it cannot be written so.
func (s spelling) of(v version.Version) string {
	switch {
	case s == spellFull:
		return v.String()
	case v.IsPrerelease() || strings.Count(v.String(), ".") != 2:
		return ""
	case s == spellTuple:
		return fmt.Sprintf("%d, %d, %d", v.Part(0), v.Part(1), v.Part(2))
	}
	return fmt.Sprintf("%d.%d", v.Part(0), v.Part(1))
}

// A trace is the last change of a package's version in one spelling. A line that changed in the same way between the two
// tags is a copy of the version.
type trace struct {
	pkg      *pkg
	spelling spelling
	from, to versionTag
}

// traces returns the traces of a package by the text that a copy has today. Many copies skip pre-releases.
func (c *checkout) traces(p *pkg) map[string][]trace {
	traces := make(map[string][]trace)
	last, _ := p.tag(p.last)
	past := slices.DeleteFunc(slices.Clone(p.tags), func(t versionTag) bool {
		hotfix := c.history.byID[last.Commit] != nil && c.history.byID[t.Commit] == nil && t.version.Part(2) > 0
		return hotfix || t.version.Compare(p.last) > 0
	})
	finals := slices.DeleteFunc(slices.Clone(past), func(t versionTag) bool { return t.version.IsPrerelease() })
	add := func(s spelling, tags []versionTag) {
		for _, from := range slices.Backward(tags) {
			if to := tags[len(tags)-1]; s.of(from.version) != s.of(to.version) {
				for _, text := range slices.Compact([]string{s.of(to.version), s.of(p.manifest)}) {
					traces[text] = append(traces[text], trace{p, s, from, to})
				}
				return
			}
		}
	}
	for _, s := range []spelling{spellFull, spellTuple, spellMinor} {
		add(s, finals)
	}
	if len(past) > len(finals) {
		add(spellFull, past)
	}
	if c.history.byID[last.Commit] == nil { // this branch may not have followed the releases of others
		add(spellFull, slices.DeleteFunc(finals, func(t versionTag) bool { return c.history.byID[t.Commit] == nil }))
	}
	delete(traces, "")
	return traces
}

// A mention is a place where a file has the current version of a package, perhaps by chance.
type mention struct {
	workspace.Copy
	trace
	before, after string // the rest of the line
	named         bool   // the line has the name of the package
}

// findCopies returns the copies of the versions of packages that get new ones: constants, install instructions, the
// settings of other tools. It also returns the constants that may be copies.
func (c *checkout) findCopies(ctx context.Context, next map[*pkg]version.Version) (copies []workspace.Copy, constants []constant, err error) {
	if c.repo == nil || len(next) == 0 {
		return nil, nil, nil
	}
	if constants, err = c.findConstants(ctx, next); err != nil {
		return nil, nil, err
	}
	followers, err1 := c.findFollowers(ctx, next)
	installs, err2 := c.findInstallLines(ctx, next)
	lagging, err3 := c.laggingCopies(ctx, constants)
	return slices.Concat(installs, followers, lagging), constants, cmp.Or(err1, err2, err3)
}

// findFollowers returns the copies that followed the last release.
func (c *checkout) findFollowers(ctx context.Context, next map[*pkg]version.Version) (copies []workspace.Copy, err error) {
	owners, wanted := make(map[string]*ownerIndex), make(map[string]bool)
	for _, p := range c.packages {
		for text, traces := range c.traces(p) {
			if owners[text] == nil {
				owners[text] = &ownerIndex{byName: make(map[string][]trace), byDir: make(map[string][]trace)}
			}
			if owners[text].add(traces, next); !next[p].IsZero() {
				wanted[regexp.QuoteMeta(text)] = true
			}
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	for _, p := range c.packages {
		if o := owners[p.Version]; o != nil && next[p].Compare(next[o.first[0].pkg]) != 0 {
			o.exclude(p)
		}
	}
	pattern := `[0-9](\.|, )[0-9]`
	if len(wanted) < 100 {
		pattern = strings.Join(slices.Sorted(maps.Keys(wanted)), "|")
	}
	if copies, err = c.findSplitCopies(ctx, owners, next); err != nil {
		return nil, err
	}
	mentions, err := c.findMentions(ctx, pattern, owners, next)
	if err != nil || mentions == nil {
		return copies, err
	}
	var names []string
	for _, m := range mentions {
		from, parent, to := m.revisions()
		names = append(names, from, parent, to)
	}
	slices.Sort(names)
	files, err := c.repo.Blobs(ctx, slices.Compact(names))
	texts := make(map[string]string)
	for name, content := range files {
		texts[name] = withoutNoise("\n" + strings.TrimPrefix(string(content), byteOrderMark) + "\n")
	}
	// A newer install instruction follows one that starts the same.
	key := func(m mention) string {
		if m.named && requirement.MatchString(m.before) {
			m.after = ""
		}
		return m.Path + "\n" + m.before + m.Old + m.after
	}
	confirmed := make(map[string]bool)
	for _, m := range mentions {
		confirmed[key(m)] = confirmed[key(m)] || m.confirmed(texts)
	}
	for _, m := range mentions {
		if confirmed[key(m)] {
			copies = append(copies, m.Copy)
		}
	}
	return copies, err
}

// maxCopyLine excludes minified code and data.
const maxCopyLine = 400

var (
	versionText   = regexp.MustCompile(`(\d+(?:\.\d+)+)(?:(?:-0)?[-.+]?(?i:alpha|beta|rc|dev|pre|next|canary|snapshot|post|a|b)(?:\.?\d+|\b))*|\d+, \d+, \d+`)
	candidateText = regexp.MustCompile(`^[\d.]+-([\w.-]+?\.)??\d+\b`) // with any preid
	requirement   = regexp.MustCompile(`\w[=>~]=$|= *\{.*\bversion *=\W*$`)
	versionKey    = regexp.MustCompile(`(?i)(version|release|^current)\W*$`)
	nameText      = regexp.MustCompile(`@?[\w-]+(?:[./][\w-]+)*`)
)

// findMentions searches the lines that match a pattern for the current versions of the packages in next.
func (c *checkout) findMentions(ctx context.Context, pattern string, owners map[string]*ownerIndex, next map[*pkg]version.Version) (mentions []mention, err error) {
	var bundles []string
	changelogs := make(map[string]bool)
	for _, p := range c.packages {
		changelogs[p.changelogPath], changelogs[p.summaryPath] = true, true
	}
	err = c.repo.Grep(ctx, pattern, nil, func(name string, number int, line string) {
		if isBundle(name) && slices.ContainsFunc(versionText.FindAllString(line, -1), func(text string) bool {
			return owners[text] != nil && owners[text].first[0].spelling == spellFull && !next[owners[text].first[0].pkg].IsZero()
		}) {
			bundles = append(bundles, name)
		}
		if pattern, _ := splitPage(name); len(line) > maxCopyLine || changelogs[pattern] || usualName.MatchString(path.Base(name)) && workspace.IsDocument(name) || isGenerated(name) || name == ".gitmodules" || c.changesets.has(name) {
			return
		}
		line = strings.TrimPrefix(line, byteOrderMark)
		for _, at := range versionText.FindAllStringIndex(line, -1) {
			if text := candidateText.FindString(line[at[0]:]); len(text) > at[1]-at[0] && owners[text] != nil {
				at[1] = at[0] + len(text)
			}
			m := mention{before: line[:at[0]], after: line[at[1]:]}
			m.Path, m.Line, m.Column, m.Old = name, number, at[0], line[at[0]:at[1]]
			if owners[m.Old] == nil {
				continue
			}
			traces, named := owners[m.Old].find(name, m.after+" "+m.before) // a name before the version wins
			for _, m.trace = range traces {
				v := next[m.pkg]
				m.Of, m.New, m.named = m.pkg.Package, m.spelling.of(v), named
				switch ext := path.Ext(name); {
				case m.New == "", m.New == m.Old:
				case v.IsPrerelease() && !parseLoosely(m.Old).IsPrerelease() && (ext == ".md" || ext == ".rst"): // users should install a final version
				case !named && (requirement.MatchString(m.before) || path.Base(name) == "Cargo.toml"): // of a third party
				case !named && !versionKey.MatchString(m.before) && (m.spelling == spellMinor || workspace.IsManifest(name)):
				default:
					mentions = append(mentions, m)
				}
			}
		}
	})
	if bundles != nil && c.config.Prepare == "" {
		c.Logf("the old version stays in %s. To rebuild such files, add to tesd.yaml: prepare: COMMAND", enumerate(slices.Compact(bundles)))
	}
	return mentions, err
}

// isGenerated reports whether a file must be rebuilt, not edited.
func isGenerated(name string) bool {
	return isBundle(name) || lockFile.MatchString(name) || path.Base(name) == "go.mod" || strings.Contains("/"+name, "/vendor/")
}

func isBundle(name string) bool {
	return strings.HasSuffix(name, ".min.js") || strings.HasSuffix(name, "-min.js") || strings.Contains("/"+name, "/dist/")
}
