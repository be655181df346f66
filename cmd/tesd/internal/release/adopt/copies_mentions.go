package adopt

import (
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/textfile"
)

// maxCopyLine is the length in bytes above which a line is minified code or data.
const maxCopyLine = 400

// maxAlternatives is up to how many versions git searches for by name. Beyond that, a general pattern is faster.
const maxAlternatives = 100

var (
	versionText   = lazyregexp.New(`(\d+(?:\.\d+)+)(?:(?:-0)?[-.+]?(?i:alpha|beta|rc|dev|pre|next|canary|snapshot|post|a|b)(?:\.?\d+|\b))*|\d+, \d+, \d+`)
	candidateText = lazyregexp.New(`^[\d.]+-([\w.-]+?\.)??\d+\b`) // with any preid
	requirement   = lazyregexp.New(`\w[=>~]=$|= *\{.*\bversion *=\W*$`)
	versionKey    = lazyregexp.New(`(?i)(version|release|^current)\W*$`)

	// annotation matches the comments with which other release tools mark a copy.
	annotation = lazyregexp.New(`x-releaser?-pleaser?-version`)

	// historyMarker matches the lines that say in which version something has happened, such as
	// ".. versionchanged:: 8.4.0", "@since 8.4.0" or #[deprecated(since = "8.4.0")].
	historyMarker = lazyregexp.New(`\b(version-?(added|changed|removed|deprecated)|deprecated)(::|\})|[@\\](since|deprecated)\b|\bsince *=`)

	// toolingFile matches the files that usually pin the versions of other programs.
	toolingFile = lazyregexp.New(`(^|/)(\.[\w-]*(versions?|rc)|\.?mise\.toml|Dockerfile[^/]*|[^/]*\.tf)$`)

	// otherProgram matches a word directly before the version, as in "terraform 1.5.0", "node: 1.5.0" or "tool@1.5.0".
	otherProgram = lazyregexp.New(`\w["']?( *[:=@] *| +)["']?v?$`)
)

// A mention is a place where a file has the current version of a package, perhaps by chance.
type mention struct {
	versionChange
	path          string
	line          int
	before, after string // the rest of the line
	text          string
	named         bool // the line has the name of the package
}

// findFollowers returns the lines that followed the last release.
func (s *copySearch) findFollowers(ctx context.Context) (found []finding, err error) {
	mentions, err := s.findMentions(ctx)
	if err != nil || mentions == nil {
		return nil, err
	}
	var names []string
	for _, m := range mentions {
		names = append(names, m.revisions()...)
		for _, earlier := range s.corroboration(m) {
			names = append(names, earlier.revisions()...)
		}
	}
	texts, err := s.readRevisions(ctx, names)
	if err != nil {
		return nil, err
	}
	confirmed := make(map[string]bool)
	for _, m := range mentions {
		confirmed[m.key()] = confirmed[m.key()] || m.isConfirmed(texts)
	}
	for _, m := range mentions {
		if !confirmed[m.key()] {
			continue
		}
		at, ok := s.place(m.path, m.line, len(m.before), m.text)
		if !ok {
			continue
		}
		f := finding{pkg: m.pkg, at: at, format: m.format, evidence: m.evidence()}
		earlier := s.corroboration(m)
		wasMissed := func(then mention) bool { return !then.followed(texts) }
		isCorroborated := earlier != nil && !slices.ContainsFunc(earlier, wasMissed)
		if m.isDoubtful() && !isCorroborated {
			f.weak, f.evidence = true, fmt.Sprintf("This place followed the release %s, perhaps by chance.", m.to.Name)
		}
		found = append(found, f)
	}
	return found, nil
}

// readRevisions returns the files that are named as COMMIT:PATH. It reads equal ones only once,
// because most files are the same at the tags of all packages.
func (s *copySearch) readRevisions(ctx context.Context, names []string) (map[string]lineSet, error) {
	slices.Sort(names)
	ids, err := s.repo.BlobIDs(ctx, slices.Compact(names))
	if err != nil {
		return nil, err
	}
	blobs, err := s.repo.Blobs(ctx, slices.Compact(slices.Sorted(maps.Values(ids))))
	byID, byName := make(map[string]lineSet), make(map[string]lineSet)
	for name, id := range ids {
		if content, ok := blobs[id]; ok {
			byID[id] = linesOf(content)
			delete(blobs, id)
		}
		byName[name] = byID[id]
	}
	return byName, err
}

// key is the same for the mentions that are confirmed together. A newer install instruction follows one that starts the same.
func (m *mention) key() string {
	if m.named && requirement.MatchString(m.before) {
		return m.path + "\n" + m.before + m.text
	}
	return m.path + "\n" + m.before + m.text + m.after
}

// findMentions searches all files for the current versions of the wanted packages.
func (s *copySearch) findMentions(ctx context.Context) (mentions []mention, err error) {
	var texts []string
	for text, o := range s.owners {
		if o.wanted {
			texts = append(texts, regexp.QuoteMeta(text))
		}
	}
	pattern := strings.Join(texts, "|")
	if texts == nil {
		return nil, nil
	} else if len(texts) > maxAlternatives {
		pattern = `[0-9](\.|, )[0-9]`
	}
	changelogs := make(map[string]bool)
	for _, p := range s.Packages {
		changelogs[p.Changelog.Path], changelogs[p.Changelog.Summary] = true, true
	}
	skips := func(name string) bool {
		pages, _ := changelog.SplitPage(name)
		isNamedLikeChangelog := usualName.MatchString(path.Base(name)) && workspace.IsDocument(name)
		hasNotes := changelogs[pages] || s.Changesets.Contains(name) || isNamedLikeChangelog
		// The manifest of release-please goes away with that tool.
		isSettings := slices.Contains([]string{".gitmodules", config.FileName, plan.ProposalFile, ".release-please-manifest.json"}, name)
		return hasNotes || isSettings || workspace.IsGenerated(name)
	}
	current, isSkipped := "", false // a fixture can have thousands of matches
	err = s.repo.Grep(ctx, pattern, nil, func(name string, number int, line string) {
		if name != current {
			current, isSkipped = name, skips(name)
		}
		if !isSkipped && len(line) <= maxCopyLine && !historyMarker.MatchString(line) {
			mentions = append(mentions, s.mentionsIn(name, number, strings.TrimPrefix(line, textfile.ByteOrderMark))...)
		}
	})
	return mentions, err
}

// mentionsIn returns the mentions in one line.
func (s *copySearch) mentionsIn(name string, number int, line string) (mentions []mention) {
	for _, at := range versionText.FindAllStringIndex(line, -1) {
		if text := candidateText.FindString(line[at[0]:]); len(text) > at[1]-at[0] && s.owners[text] != nil {
			at[1] = at[0] + len(text)
		}
		m := mention{path: name, line: number, before: line[:at[0]], text: line[at[0]:at[1]], after: line[at[1]:]}
		if s.owners[m.text] == nil {
			continue
		}
		var changes []versionChange
		changes, m.named = s.owners[m.text].find(name, m.after+" "+m.before) // a name before the version wins
		for _, m.versionChange = range changes {
			if s.wanted(m.pkg.Package) && (m.named || !m.needsName()) {
				mentions = append(mentions, m)
			}
		}
	}
	return mentions
}

// needsName reports whether a line would be about a third party, unless it names the package. An
// example is the requirement "other==1.2.0".
func (m *mention) needsName() bool {
	if requirement.MatchString(m.before) || path.Base(m.path) == "Cargo.toml" {
		return true
	}
	return !versionKey.MatchString(m.before) && (m.format == minorFormat || workspace.IsManifest(m.path))
}

// isDoubtful reports whether the line may pin another program, whose version has matched by chance.
func (m *mention) isDoubtful() bool {
	if m.named || annotation.MatchString(m.after) {
		return false
	}
	if toolingFile.MatchString(m.path) {
		return strings.Trim(m.before, " v") != "" // a file with nothing but the version pins no named program
	}
	return otherProgram.MatchString(m.before) && !strings.Contains(strings.ToLower(m.path+m.before), "version")
}

// corroboration returns a doubtful mention with the version changes of the last two releases without tesd, or nil. The
// edits of tesd itself are no evidence.
func (s *copySearch) corroboration(m mention) (earlier []mention) {
	if !m.isDoubtful() {
		return nil
	}
	tags := filter(outsideTags(s.Project, m.pkg.Package), func(t plan.ReleaseTag) bool { return isFinal(t) && t.Version.Compare(m.to.Version) <= 0 })
	for range precedents {
		t, ok := lastChange(m.pkg, m.format, tags)
		if !ok {
			return nil
		}
		m.versionChange = t
		earlier, tags = append(earlier, m), filter(tags, func(other plan.ReleaseTag) bool { return other.Version.Compare(t.from.Version) <= 0 })
	}
	return earlier
}

// revisions returns the git names of the file at the earlier tag, just before the later tag, and at the later tag.
func (m *mention) revisions() []string {
	return []string{m.from.Commit + ":" + m.path, m.to.Commit + "^:" + m.path, m.to.Commit + ":" + m.path}
}

// A lineSet has the lines of a file, [withoutNoise]. It is nil for a missing file.
type lineSet map[string]bool

func linesOf(content []byte) lineSet {
	lines := make(lineSet)
	for line := range strings.SplitSeq(strings.TrimPrefix(string(content), textfile.ByteOrderMark), "\n") {
		if line = withoutNoise(line); !lines[line] {
			lines[strings.Clone(line)] = true
		}
	}
	return lines
}

// hasLine reports whether the file has a line, apart from noise.
func (lines lineSet) hasLine(line string) bool { return lines[withoutNoise(line)] }

// hasPart reports whether a line contains a text, apart from noise. The text can end with a line feed.
func (lines lineSet) hasPart(text string) bool {
	text, isAtEnd := strings.CutSuffix(text, "\n")
	text = withoutNoise(text)
	for line := range lines {
		if strings.HasSuffix(line, text) || !isAtEnd && strings.Contains(line, text) {
			return true
		}
	}
	return false
}

var dateOrQuotedNumber = lazyregexp.New(`\b20\d\d-\d\d-\d\d\b|"(\d+\.\d+)"`)

// These start with a literal, so they reject most lines much faster than dateOrQuotedNumber does.
var mayHaveDate, mayHaveNumber = lazyregexp.New(`20\d\d-`), lazyregexp.New(`"\d+\.\d+"`)

// withoutNoise removes from a line what can change beside a copy: a carriage return, the comma that
// the last item of a list gains, dates, and the quotes that a version such as 6.10 needs in YAML.
func withoutNoise(line string) string {
	line = strings.TrimSuffix(strings.TrimSuffix(line, "\r"), ",")
	if mayHaveDate.MatchString(line) || mayHaveNumber.MatchString(line) {
		return dateOrQuotedNumber.ReplaceAllString(line, "$1")
	}
	return line
}

func (m *mention) wholeLine() string { return m.before + m.text + m.after }

// changed reports whether a part of the line has the version of one of the earlier tags only in the text before, and that
// of the later tag only in the text after. has looks for that part.
func (m *mention) changed(has func(lineSet, string) bool, part string, before, after lineSet, earlier ...plan.ReleaseTag) bool {
	onlyIn := func(text, other lineSet, tag plan.ReleaseTag) bool {
		then := strings.ReplaceAll(part, m.text, m.spell(tag.Version))
		return has(text, then) && !has(other, then)
	}
	return onlyIn(after, before, m.to) && slices.ContainsFunc(earlier, func(t plan.ReleaseTag) bool { return onlyIn(before, after, t) })
}

// followed reports whether the whole line went from the earlier version to the later one. texts has the revisions of
// the file.
func (m *mention) followed(texts map[string]lineSet) bool {
	names := m.revisions()
	from, parent, to := texts[names[0]], texts[names[1]], texts[names[2]]
	return m.changed(lineSet.hasLine, m.wholeLine(), from, to, m.from) || m.changed(lineSet.hasLine, m.wholeLine(), parent, to, m.from)
}

// nearby is how many bytes before a version must have stayed the same, if the line says what it is the version of.
const nearby = 20

// isConfirmed reports whether the line followed the version change. If it says what it is the version of, it may also
// have caught up late, or from an older release, and only the text near the version must have stayed the same.
func (m *mention) isConfirmed(texts map[string]lineSet) bool {
	if m.followed(texts) {
		return true
	} else if m.format != wholeFormat {
		return false
	}
	names := m.revisions()
	from, to := texts[names[0]], texts[names[2]]
	keyed := versionKey.MatchString(m.before) && !workspace.IsManifest(m.path)
	namedInProse := m.named && !isData(m.path)
	switch {
	case annotation.MatchString(m.after) && to.hasPart(m.text):
		return true
	case path.Base(m.path) == "conf.py" && strings.HasPrefix(m.before, "release = "):
		return true
	case (namedInProse || strings.Contains(path.Base(m.path), "version")) && m.caughtUp(from, to):
		return true
	case keyed && len(m.before) > nearby && m.changed(lineSet.hasPart, m.before[len(m.before)-nearby:]+m.text+(m.after + "\n")[:1], from, to, m.from):
		return true
	}
	return (keyed || namedInProse) && m.changed(lineSet.hasLine, m.wholeLine(), from, to, m.pkg.Tags...)
}

// caughtUp reports whether the line was right at the first tag, and got the version of the second only after that tag.
func (m *mention) caughtUp(from, to lineSet) bool {
	previous := strings.ReplaceAll(m.wholeLine(), m.text, m.from.Version.String())
	lagged := from.hasLine(previous) && to.hasLine(previous) && !to.hasPart(m.text)
	return lagged && m.text == m.to.Version.String()
}

// isData reports whether a file holds settings, in which a similar name is more likely a dependency than the package.
func isData(name string) bool {
	return slices.Contains([]string{".json", ".toml", ".yaml", ".yml"}, path.Ext(name))
}
