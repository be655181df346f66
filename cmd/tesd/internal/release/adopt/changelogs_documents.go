package adopt

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

var (
	changelogName = lazyregexp.New(`(?i)(^|[/_-])(change[-_]?logs?|changes|(version)?history|news|releases|rel(ease)?[-_]?notes|versions|whats[-_]?new)($|[/._-])|release/|^release\.`)
	usualName     = lazyregexp.New(`(?i)^(change[-_]?log|changes|history|news|releases|release[-_]?notes)(\.\w+)?$`)
	otherDocument = lazyregexp.New(`(?i)(^|[/_.-])(breaking|old|archived?|legacy|blog|template|api|zh|cn|ja|ko)($|[/._-])`)
	retiredNotice = lazyregexp.New(`(?i)historic|no longer|been deprecated|old changelog|has moved|moving forward|github\W+releases|/releases\b[^/]|releases? page`)
	manualDir     = lazyregexp.New(`(?i)^((\w+/)?(docs?|website)|documentation|sites?|book|guide|change[-_]?logs?|release[-_]?notes)/`)
)

// findDocuments returns the files that are named like release notes, by the directory of their package, or else under ".".
// They are in that directory or in its manual. The default name comes first, and then the shortest.
func (in *inference) findDocuments() map[string][]string {
	found := map[string][]string{".": nil}
	for _, p := range in.Packages {
		found[p.Dir] = nil
	}
	for _, name := range in.Workspace.Documents {
		dir := path.Dir(name)
		for _, ok := found[dir]; !ok; _, ok = found[dir] {
			dir = path.Dir(dir)
		}
		if rest := strings.TrimPrefix(name, dir+"/"); rest == changelog.DefaultName || isNamedLikeNotes(rest) {
			found[dir] = append(found[dir], name)
		}
	}
	for dir, names := range found {
		rank := func(name string) int {
			if name == path.Join(dir, changelog.DefaultName) {
				return 0
			}
			return len(name)
		}
		slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	}
	return found
}

// isNamedLikeNotes reports whether a document may have release notes. Its name is relative to the
// folder of a package. NEWS.md and docs/changes.rst qualify, but src/history.md and
// CHANGELOG-old.md do not.
func isNamedLikeNotes(name string) bool {
	if strings.Contains(name, "/") && !manualDir.MatchString(name) {
		return false
	}
	return changelogName.MatchString(name) && !otherDocument.MatchString(name)
}

// readLog returns a changelog, which is empty if it cannot be read. If each release has a page, it returns the latest.
func readLog(w *workspace.Workspace, name string) changelog.Log {
	if pages := changelog.Pages(name, w.Documents); pages != nil {
		name = changelog.Page(name, pages[len(pages)-1].String())
	}
	if f := w.Read(name); name != "" && f != nil {
		return changelog.Parse(name, f.Text)
	}
	return changelog.Log{}
}

func (in *inference) changelogOf(p *plan.Package) changelog.Log {
	return readLog(in.Workspace, p.Changelog.Path).For(p.Changelog.Label)
}

// ownChangelog returns the changelog in the directory of p, or else one in the root whose file or folder is named after p.
// It returns "" if there is neither.
func (in *inference) ownChangelog(p *plan.Package) (string, error) {
	name := in.chooseChangelog(p.Dir, in.documents[p.Dir], []*plan.Package{p})
	if p.MayHaveNews() {
		news, err := intent.FindTowncrier(p.Dir, in.Workspace.Read)
		if err != nil {
			return "", err
		}
		if news != nil && filepath.IsLocal(news.Changelog) && (name == "" || slices.Contains(in.Workspace.Documents, news.Changelog)) {
			return news.Changelog, nil
		}
	}
	if name != "" || p.Dir == "." {
		return name, nil
	}
	named := filter(in.documents["."], func(name string) bool { return isNamedAfter(name, p) })
	return in.chooseChangelog(p.Dir, named, []*plan.Package{p}), nil
}

// isNamedAfter reports whether the file or the folder of a document has the last words of a
// package's name. For example, CHANGELOG-pool.md and docs/pool/changes.md are named after db-pool.
func isNamedAfter(name string, p *plan.Package) bool {
	if lastWord := foldName(p.ID[strings.LastIndexAny(p.ID, "/_-")+1:]); !strings.Contains(foldName(name), lastWord) {
		return false
	}
	stem := strings.TrimSuffix(path.Base(name), path.Ext(name))
	return slices.ContainsFunc([]string{changelogName.ReplaceAllString(stem, ""), path.Base(path.Dir(name))}, func(subject string) bool {
		return strings.HasSuffix("-"+foldName(path.Base(p.ID)), "-"+foldName(subject)) && !manualDir.MatchString(subject+"/")
	})
}

// minPages is how many documents with versions in their names show that each release has a page.
const minPages = 3

// chooseChangelog returns the document of a directory that lists the highest release of one of the packages. A document
// with a usual name that is nearly up to date yields only to pages. The result is "" if no document lists a version and
// the default changelog does not exist.
func (in *inference) chooseChangelog(dir string, documents []string, packages []*plan.Package) (best string) {
	standard := path.Join(dir, changelog.DefaultName)
	if target, ok := in.linkTarget(standard); ok {
		return target
	}
	if slices.Contains(documents, standard) {
		if best = standard; len(documents) == 1 || in.Changesets != nil {
			return best
		}
	}
	var highest version.Version
	settled := false
	pages, topPage := make(map[string]int), make(map[string]version.Version)
	for _, name := range documents {
		if pattern, v := changelog.SplitPage(name); !v.IsZero() {
			if pages[pattern]++; hasRelease(packages, v.String()) {
				topPage[pattern] = version.Max(topPage[pattern], v)
			}
			if pages[pattern] >= minPages && topPage[pattern].Compare(highest) > 0 {
				best, highest = pattern, topPage[pattern]
			}
			continue
		}
		if aboutOneSeries := versionText.MatchString(strings.TrimPrefix(name, dir)); aboutOneSeries {
			continue
		}
		v, listsAny := in.latestListed(name, packages)
		isUsual := path.Dir(name) == dir && usualName.MatchString(path.Base(name))
		isCurrent := !v.IsZero() && !isOutdated(packages, v.String())
		isBetter := !settled && (isUsual || isCurrent) && v.Compare(highest) > 0
		isFirstUsual := best == "" && isUsual && listsAny
		if isBetter || isFirstUsual {
			best, highest = name, v
			settled = isUsual && isCurrent
		}
	}
	return best
}

// linkTarget returns the file that a symbolic link names, unless that file is outside the checkout.
func (in *inference) linkTarget(name string) (string, bool) {
	target, err := os.Readlink(filepath.Join(in.Workspace.Root(), name))
	if err != nil || filepath.IsAbs(target) {
		return "", false
	}
	target = path.Join(path.Dir(name), filepath.ToSlash(target))
	return target, filepath.IsLocal(target)
}

// latestListed returns the first release of the packages in a document, and whether the document lists any version. A
// changelog that has moved lists none.
func (in *inference) latestListed(name string, packages []*plan.Package) (v version.Version, listsAny bool) {
	log := readLog(in.Workspace, name)
	if hasMoved(log, packages) {
		return v, false
	}
	for title := range log.Titles {
		if listsAny = listsAny || title.Version != ""; hasRelease(packages, title.Version) {
			return version.ParseAny(title.Version), true
		}
	}
	return v, listsAny
}

// maxPointer is the size in bytes below which a changelog without releases may be only a link.
const maxPointer = 500

// hasMoved reports whether a changelog is only a link, or is out of date and says at its top that the notes are elsewhere.
func hasMoved(log changelog.Log, packages []*plan.Package) bool {
	text, hasReleases := log.Introduction()
	if hasReleases {
		return retiredNotice.MatchString(text) && isOutdated(packages, log.Latest())
	}
	isTemplate := strings.Contains(text, "this file") || strings.Contains(text, "keepachangelog")
	hasLink := strings.Contains(text, "://") || strings.Contains(text, "](")
	isOnlyLink := len(text) < maxPointer && hasLink && !isTemplate
	return retiredNotice.MatchString(text) || isOnlyLink
}

// currentReleases is how many of the latest releases a changelog can end with, and still count as maintained.
const currentReleases = 4

// isOutdated reports whether the packages have had several releases since a version.
func isOutdated(packages []*plan.Package, text string) bool {
	return text != "" && !slices.ContainsFunc(packages, func(p *plan.Package) bool {
		isRecent := p.Tags != nil && last(p.Tags, currentReleases)[0].Version.Compare(p.Parse(text)) <= 0
		return p.Version == text || isRecent
	})
}

func hasRelease(packages []*plan.Package, text string) bool {
	return text != "" && slices.ContainsFunc(packages, func(p *plan.Package) bool { return p.Version == text || p.Tags.Has(p.Parse(text)) })
}
