package adopt

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// The formats in which source code or documentation repeats a version.
const (
	wholeFormat workspace.Format = ""
	tupleFormat workspace.Format = "{major}, {minor}, {patch}"
	minorFormat workspace.Format = "{major}.{minor}" // so common that the line must say what it is the version of
)

// A finding is a place that repeats the version of a package.
type finding struct {
	pkg      *plan.Base
	at       manifest.Span
	format   workspace.Format
	evidence string
	weak     bool
}

// A copySearch holds the state of [Copies].
type copySearch struct {
	*plan.Bases
	repo   *git.Repo
	wanted func(*plan.Package) bool
	owners map[string]*ownerIndex // by the text that a copy has today
}

// Copies returns the places that repeat the versions of the wanted packages, and that have followed earlier releases:
// constants, install instructions, and the settings of other tools.
func Copies(ctx context.Context, repo *git.Repo, bases *plan.Bases, wanted func(*plan.Package) bool) ([]config.Setting, error) {
	if repo == nil {
		return nil, nil
	}
	s := &copySearch{Bases: bases, repo: repo, wanted: wanted}
	s.indexOwners()
	var found []finding
	for _, rule := range []func(context.Context) ([]finding, error){s.findSplitCopies, s.findFollowers, s.findConstants} {
		more, err := rule(ctx)
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
	}
	return s.settingsFor(found), nil
}

// A versionChange is the last change of a package's version in one format. A line that changed in the same way between
// the two tags is a copy of the version.
type versionChange struct {
	pkg      *plan.Base
	format   workspace.Format
	from, to plan.ReleaseTag
}

func (t versionChange) evidence() string {
	return fmt.Sprintf("This place followed the release %s.", t.to.Name)
}

// spell returns a version in the format of the version change, or "" if it cannot be written so.
func (t versionChange) spell(v version.Version) string {
	if t.format == wholeFormat {
		return v.String()
	}
	return t.format.Spell(v)
}

// lastChange returns the version change that ends with the last of the tags, if the version changed in a format.
func lastChange(b *plan.Base, format workspace.Format, tags plan.ReleaseTags) (versionChange, bool) {
	t := versionChange{pkg: b, format: format, to: tags.Highest()}
	for _, t.from = range slices.Backward(tags) {
		if t.spell(t.from.Version) != t.spell(t.to.Version) {
			return t, true
		}
	}
	return t, false
}

// versionChanges returns the version changes of a package by the text that a copy has today. Many copies skip pre-releases.
func (s *copySearch) versionChanges(b *plan.Base) map[string][]versionChange {
	changes := make(map[string][]versionChange)
	add := func(format workspace.Format, tags plan.ReleaseTags) {
		if t, ok := lastChange(b, format, tags); ok {
			for _, text := range slices.Compact([]string{t.spell(t.to.Version), t.spell(b.Declared)}) {
				changes[text] = append(changes[text], t)
			}
		}
	}
	isHere := func(t plan.ReleaseTag) bool { return s.Ancestry.Contains(t.Commit) }
	latest, _ := b.Tags.Find(b.Last)
	past := filter(b.Tags, func(t plan.ReleaseTag) bool {
		hotfix := isHere(latest) && !isHere(t) && isPatch(t.Version)
		return !hotfix && t.Version.Compare(b.Last) <= 0
	})
	finals := filter(past, isFinal)
	for _, format := range []workspace.Format{wholeFormat, tupleFormat, minorFormat} {
		add(format, finals)
	}
	if len(past) > len(finals) {
		add(wholeFormat, past)
	}
	if !isHere(latest) { // this branch may not have followed the releases of other branches
		add(wholeFormat, filter(finals, isHere))
	}
	delete(changes, "")
	return changes
}

func isFinal(t plan.ReleaseTag) bool { return !t.Version.IsPrerelease() }

// An ownerIndex tells apart the packages that have the same version.
type ownerIndex struct {
	byName, byDir map[string][]versionChange
	first         []versionChange
	ambiguous     bool // the packages are in different groups
	wanted        bool // the search is for at least one of the packages
}

// indexOwners finds the packages for each text that a copy can have today.
func (s *copySearch) indexOwners() {
	s.owners = make(map[string]*ownerIndex)
	for _, b := range s.List {
		for text, changes := range s.versionChanges(b) {
			o := s.owners[text]
			if o == nil {
				o = &ownerIndex{byName: make(map[string][]versionChange), byDir: make(map[string][]versionChange), first: changes}
				s.owners[text] = o
			}
			for _, name := range tagNames(b.Package) {
				if key := foldName(name); o.byName[key] == nil || name == b.ID {
					o.byName[key] = changes
				}
			}
			o.byDir[b.Dir], o.wanted = changes, o.wanted || s.wanted(b.Package)
			o.ambiguous = o.ambiguous || b.VersionGroup != o.first[0].pkg.VersionGroup
		}
	}
	// The copies of a package without version changes must not be taken for those of another one.
	for _, b := range s.List {
		o := s.owners[b.Declared.String()]
		if o == nil || b.VersionGroup == o.first[0].pkg.VersionGroup {
			continue
		}
		if key := foldName(b.ID); o.byName[key] == nil {
			o.byName[key] = []versionChange{}
		}
		if o.byDir[b.Dir] == nil {
			o.byDir[b.Dir] = []versionChange{}
		}
	}
}

var nameText = lazyregexp.New(`@?[\w-]+(?:[./][\w-]+)*`)

// find returns the version changes of the package that a line names last, or else of the one around the file.
func (o *ownerIndex) find(file, line string) (changes []versionChange, named bool) {
	for _, name := range slices.Backward(nameText.FindAllString(line, -1)) {
		parts := append([]string{name}, strings.Split(name, "/")...)
		for i := len(name) - 1; i > 0; i-- { // the package of a companion such as db-cli-linux
			if name[i] == '-' || name[i] == '_' {
				parts = append(parts, name[:i])
			}
		}
		for _, part := range parts {
			if changes := o.byName[foldName(part)]; changes != nil {
				return changes, true
			}
		}
	}
	if changes, ok := innermost(o.byDir, file); ok || o.ambiguous {
		return changes, false
	}
	return o.first, false
}

// innermost returns the value of the deepest directory around a file.
func innermost[T any](byDir map[string]T, name string) (value T, ok bool) {
	for !ok && name != "." {
		name = path.Dir(name)
		value, ok = byDir[name]
	}
	return value, ok
}

// place returns the text at a position that git has reported, unless the file is excluded or cannot be read.
func (s *copySearch) place(name string, line, column int, text string) (manifest.Span, bool) {
	if f := s.Workspace.Read(name); f != nil {
		return f.Find(line, column, text)
	}
	return manifest.Span{}, false
}
