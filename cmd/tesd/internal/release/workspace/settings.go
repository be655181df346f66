package workspace

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// Options are the settings of tesd.yaml that affect [Load].
type Options struct {
	Exclude  []string                  // patterns of directories
	Packages map[string]PackageOptions // by ID

	VersionFrom         string // the default for [PackageOptions.VersionFrom]
	MoveGoRequirements  bool   // also those whose version has a checksum in go.sum
	IgnoreReleasePlease bool   // the folders in release-please-config.json are not packages by that alone

	// KnownIDs are in use already. If "cargo/x" is, that crate stays apart from an npm package x with the same version.
	KnownIDs map[string]bool

	editsPlaceholders bool // see [Workspace.FillPlaceholders]
}

// PackageOptions add to the package in Dir, or without Dir to the package whose name is the ID. If there is no such
// package, they describe a new one, whose version is in the first file or else only in tags.
type PackageOptions struct {
	Dir     string `json:"dir"`
	Scheme  string `json:"scheme"`
	Private *bool  `json:"private"`
	Files   []File `json:"files"`
	OwnTags bool   `json:"ownTags"` // it has a form of tags, so it does not share those without a name

	VersionFrom string `json:"versionFrom"` // [FromTags] if the manifest has only a placeholder
	OwnUpload   bool   `json:"ownUpload"`   // a command of the user uploads it
	Position    string `json:"-"`           // of the entry in tesd.yaml, for errors
}

// FromTags means that the version of a package is only in tags, and that its manifest keeps a placeholder.
const FromTags = "tags"

// A File locates a version by a key such as "project.version", or by the first group of a pattern.
type File struct {
	Path    string `json:"path"`
	Key     string `json:"key"`
	Pattern string `json:"pattern"`
	Format  Format `json:"format"`
}

// Check validates f without reading the file.
func (f File) Check() error {
	if !filepath.IsLocal(f.Path) {
		return fmt.Errorf("path %q is not below the root", f.Path)
	}
	if (f.Key == "") == (f.Pattern == "") {
		return errors.New("a file needs either a key or a pattern")
	}
	re, err := regexp.Compile(f.Pattern)
	if err == nil && f.Pattern != "" && re.NumSubexp() == 0 {
		return errors.New("the pattern has no group for the version; put the version in parentheses")
	} else if err != nil {
		return fmt.Errorf("%w; write \\ before a character that stands for itself", err)
	}
	return f.Format.Check()
}

// Excludes reports whether Exclude matches a file or a folder above it.
func (o Options) Excludes(name string) bool { return (&tree{exclude: o.Exclude}).excludes(name) }

// configure applies [Options.Packages] to the members.
func (l *loader) configure() error {
	byDir, byName := make(map[string][]*member), make(map[string][]*member)
	for _, m := range l.members {
		if m.name != "" && !m.outside {
			byDir[m.dir], byName[m.name] = append(byDir[m.dir], m), append(byName[m.name], m)
			byName[m.qualifiedName()] = append(byName[m.qualifiedName()], m)
		}
	}
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(l.options.Packages)) {
		o := l.options.Packages[id]
		candidates := slices.DeleteFunc(byName[id], func(m *member) bool { return o.Dir != "" && m.dir != path.Clean(o.Dir) })
		if o.Dir == "" && len(o.Files) == 0 { // the entry is about the member that would be the package without it
			slices.SortStableFunc(candidates, func(a, b *member) int { return a.claim() - b.claim() })
		}
		if len(candidates) == 0 && o.Dir != "" {
			candidates = slices.DeleteFunc(slices.Clone(byDir[path.Clean(o.Dir)]), func(m *member) bool {
				_, hasEntry := l.options.Packages[m.name]
				taken := m.id != "" || hasEntry && len(byName[m.name]) == 1
				return taken || l.describeOtherPackage(o.Files, m)
			})
		}
		err := l.configurePackage(id, o, candidates)
		if errors.Is(err, errNoSuchPackage) {
			err = fmt.Errorf("%w%s", err, cmp.Or(phrase.DidYouMean(id, slices.Sorted(maps.Keys(byName))), "; give its dir or files"))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: package %s: %w", cmp.Or(o.Position, "tesd.yaml"), id, err))
		}
	}
	for _, m := range l.members {
		if l.takesVersionFromTags(m) && !l.options.editsPlaceholders {
			m.keepPlaceholder(l.options.Packages[m.id].Scheme)
		}
	}
	return errors.Join(errs...)
}

// takesVersionFromTags reports whether the settings say that the version in the files of m is a
// placeholder. It no longer does after [member.keepPlaceholder] has dropped that version.
func (l *loader) takesVersionFromTags(m *member) bool {
	from := cmp.Or(l.options.Packages[m.id].VersionFrom, l.options.VersionFrom)
	return from == FromTags && len(m.locations) > 0 && !m.outside
}

// describeOtherPackage reports whether files define a second package in the directory of m. They do unless one of them
// locates the version of m.
func (l *loader) describeOtherPackage(files []File, m *member) bool {
	if len(files) == 0 || len(m.locations) == 0 {
		return false
	}
	return !slices.ContainsFunc(files, func(f File) bool {
		at, _ := l.locate(f) // configurePackage reports the error
		return at == m.locations[0].Span
	})
}

var errNoSuchPackage = errors.New("no package has this name")

// keepPlaceholder makes the version of m exist only in tags. Members that share a placeholder stay in one group.
func (m *member) keepPlaceholder(schemeName string) {
	scheme, _ := version.ParseScheme(schemeName) // configurePackage has checked it
	m.tagFilter = m.locations[0].Position()
	m.written = m.version
	m.version, m.locations, m.tagsOnly, m.placeholder = version.Initial(scheme), nil, true, true
}

func (l *loader) configurePackage(id string, o PackageOptions, candidates []*member) error {
	scheme, err := version.ParseScheme(o.Scheme)
	if err = cmp.Or(err, fsm.CheckEntityID(id)); err != nil {
		return err
	}
	m := cmp.Or(candidates...)
	if m == nil {
		if o.Dir == "" && len(o.Files) == 0 {
			return errNoSuchPackage
		} else if o.Dir == "" {
			o.Dir = path.Dir(o.Files[0].Path)
		}
		if _, _, err := l.dir.Resolve(o.Dir); err != nil {
			return fmt.Errorf("%s: %w; name a folder of the checkout, or remove this entry", o.Dir, err)
		}
		config, _ := manifest.Decode("tesd.yaml", nil)
		m = &member{name: id, dir: path.Clean(o.Dir), at: config.Span(0, 0)}
		l.members = append(l.members, m)
	}
	if m.id, m.skip = id, ""; o.OwnTags {
		m.tagFilter = ""
	}
	if o.Private != nil || o.OwnUpload { // the user has decided whether it is uploaded
		m.unpackaged = false
	}
	for i, f := range o.Files {
		at, err := l.locate(f)
		if err != nil {
			return err
		}
		if f.Format == "" {
			m.addLocation(location{Span: at, custom: true})
		} else if err := m.addFields(at, f.Format); err != nil {
			return err
		}
		if i == 0 && m.ecosystem == nil {
			m.at = at
		}
	}
	if m.version == "" || m.tagsOnly && m.version == "0.0.0" {
		m.version, m.tagsOnly = version.Initial(scheme), true
	}
	return nil
}

// locate finds the version in a file. With a key, a build number such as Flutter's "+12" is no part of it.
func (l *loader) locate(f File) (manifest.Span, error) {
	file, err := l.dir.Read(f.Path)
	if err = cmp.Or(f.Check(), err); err != nil {
		return manifest.Span{}, fmt.Errorf("%s: %w", f.Path, err)
	}
	if f.Key != "" {
		at, err := file.Lookup(f.Key)
		return at.Slice(0, len(version.WithoutBuild(at.Text))), err
	}
	groups, err := file.Match(f.Pattern)
	if err != nil {
		return manifest.Span{}, fmt.Errorf("%s: pattern %#q %w", f.Path, f.Pattern, err)
	}
	if f.Format != "" {
		return groups[1], nil
	}
	if strings.ContainsAny(groups[1].Text, " \t\n\"'") {
		return manifest.Span{}, groups[1].Errorf("pattern %#q matches %s, which is more than a version", f.Pattern, version.Quote(groups[1].Text))
	}
	l.patterns[file] = append(l.patterns[file], pattern{f.Pattern, groups[1]})
	return groups[1], nil
}

// A pattern is a [File.Pattern] with the version that it found.
type pattern struct {
	text  string
	found manifest.Span
}
