package release

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"go.yaml.in/yaml/v4"
)

const byteOrderMark = "\ufeff"

func normalize(text []byte) string {
	return strings.ReplaceAll(strings.TrimPrefix(string(text), byteOrderMark), "\r\n", "\n")
}

// A changesetFolder is a .changeset folder with the settings of its config.json.
type changesetFolder struct {
	dir   string
	files int // how many it has, once the changesets are read

	Fixed, Linked [][]string
	Ignore        []string
	Private       struct{ Version, Tag bool } `json:"-"`
	Experimental  struct {
		UpdateInternalDependents string
	} `json:"___experimentalUnsafeOptions_WILL_CHANGE_IN_PATCH"`
}

// findChangesets returns the .changeset folder in the root, or else in a top-level folder with packages, or nil.
func findChangesets(root string, packages []*workspace.Package) (*changesetFolder, error) {
	dirs := []string{"."}
	for _, p := range packages {
		top, _, _ := strings.Cut(p.Dir, "/")
		dirs = append(dirs, top)
	}
	for _, dir := range slices.Compact(dirs) {
		f := &changesetFolder{dir: path.Join(dir, ".changeset")}
		if info, err := os.Stat(filepath.Join(root, f.dir)); err == nil && info.IsDir() {
			return f, f.readSettings(root)
		}
	}
	return nil, nil
}

func (f *changesetFolder) readSettings(root string) error {
	name := f.dir + "/config.json"
	var raw struct{ PrivatePackages any }
	if err := readJSON(root, name, f, &raw); err != nil {
		return err
	}
	if all, ok := raw.PrivatePackages.(bool); ok {
		f.Private.Version, f.Private.Tag = all, all
		return nil
	}
	f.Private.Version = true
	raw.PrivatePackages = &f.Private
	return readJSON(root, name, &raw)
}

// readJSON decodes a file, if it exists, into each of the values.
func readJSON(root, name string, values ...any) error {
	content, err := os.ReadFile(filepath.Join(root, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text := normalize(content)
	for i := 0; i < len(values) && err == nil; i++ {
		err = json.Unmarshal([]byte(text), values[i])
	}
	line := func(offset int64) int { return 1 + strings.Count(text[:offset], "\n") }
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("%s:%d: %w", name, line(e.Offset), err)
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s:%d: unexpected %s", name, line(e.Offset), e.Value)
	}
	return err
}

// A changeset is a Markdown file that gives levels to packages.
type changeset struct {
	path     string
	content  []byte
	summary  string
	levels   map[*pkg]level
	deferred bool // it names a package that is ignored or left out
	consumed bool // by a lost release
}

// changesetHeadings returns the heading of each level.
func changesetHeadings() []string {
	return []string{headingOther, headingPatch, headingMinor, headingMajor}
}

func (s *changeset) intent(p *pkg) intent {
	return intent{level: s.levels[p], note: note{changesetHeadings()[s.levels[p]], s.summary}}
}

// readChangesets reads all changesets. The error lists every problem with its line.
func (c *checkout) readChangesets() (sets []*changeset, err error) {
	dirs := []string{c.changesets.dir, c.changesets.dir + "/pre"} // where pre mode keeps those of its pre-releases
	if _, err := os.Stat(filepath.Join(c.root, dirs[0], "pre.json")); err == nil {
		return nil, fmt.Errorf("%s/pre.json:1: tesd has no pre mode; delete this file, and use --preid for pre-releases", dirs[0])
	}
	var errs []error
	for _, dir := range dirs {
		files, err := os.ReadDir(filepath.Join(c.root, dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		c.changesets.files += len(files)
		for _, f := range files {
			name := strings.ToLower(f.Name())
			if f.IsDir() || name[0] == '.' || path.Ext(name) != ".md" || name == "readme.md" {
				continue
			}
			s := &changeset{path: path.Join(dir, f.Name()), levels: make(map[*pkg]level)}
			if s.content, err = c.readFile(s.path); err != nil {
				return nil, err
			}
			if stem := strings.TrimSuffix(f.Name(), ".md"); stem == strings.ToUpper(stem) && stem != strings.ToLower(stem) && !strings.Contains(string(s.content), "---") {
				continue // a document like README.md
			}
			sets, errs = append(sets, s), append(errs, c.parseChangeset(s)...)
		}
	}
	return sets, errors.Join(errs...)
}

func (c *checkout) parseChangeset(s *changeset) (errs []error) {
	fail := func(line int, format string, args ...any) []error {
		return append(errs, fmt.Errorf("%s:%d: %s", s.path, line, fmt.Sprintf(format, args...)))
	}
	lines := strings.Split(normalize(s.content), "\n")
	if i := slices.IndexFunc(lines, func(line string) bool { return !utf8.ValidString(line) }); i >= 0 {
		return fail(i+1, "the file is not UTF-8")
	}
	isFence := func(line string) bool { return strings.TrimSpace(line) == "---" }
	start := slices.IndexFunc(lines, func(line string) bool { return strings.TrimSpace(line) != "" })
	if start < 0 {
		return nil
	}
	length := slices.IndexFunc(lines[start+1:], isFence)
	if !isFence(lines[start]) || length < 0 {
		return fail(start+1, `a changeset starts with lines such as "NAME": minor between two lines of ---`)
	}
	start++
	s.summary = strings.TrimSpace(strings.Join(lines[start+length+1:], "\n"))
	documents, err := yamlfile.Parse([]byte(strings.Join(lines[start:start+length], "\n")))
	if e, ok := errors.AsType[*yamlfile.Error](err); ok {
		return fail(start+e.Line, "the front matter %s", e.Message)
	}
	if len(documents) == 0 {
		return nil
	}
	front := documents[0].Content[0]
	if front.Kind != yaml.MappingNode {
		return fail(start+front.Line, `expected lines such as "NAME": minor`)
	}
	for key, value := range yamlfile.Members(front) {
		p, scope := c.byID[key.Value], yamlfile.Resolve(value).Value
		switch l, ok := parseLevel(scope); {
		case !ok:
			errs = fail(start+key.Line, "unknown scope %q; want major, minor, patch or none", scope)
		case p == nil && !slices.Contains(c.workspace.Skipped, key.Value):
			errs = fail(start+key.Line, "%s", c.unknownPackage(key.Value))
		case p == nil || p.ignored:
			c.Logf("%s:%d: %s is not released, because it is ignored or left out", s.path, start+key.Line, key.Value)
			s.deferred = true
		default:
			s.levels[p] = max(s.levels[p], l)
		}
	}
	return errs
}

// changesetIntents returns the intents of the changesets. One that the source commit of a lost release already had is
// consumed, and its note goes to that release.
func (c *checkout) changesetIntents(ctx context.Context, sets []*changeset) (intents, error) {
	blobName := func(r *pastRelease, s *changeset) string { return r.commit.id + ":" + s.path }
	var names []string
	for _, s := range sets {
		for p := range s.levels {
			for _, r := range p.lost() {
				if r.lostCommand == plainCommand && !r.version.IsPrerelease() {
					names = append(names, blobName(r, s))
				}
			}
		}
	}
	blobs, err := c.repo.Blobs(ctx, names)
	if err != nil {
		return nil, err
	}
	in := make(intents)
	for _, s := range sets {
		for p := range s.levels {
			lost := p.lost()
			i := slices.IndexFunc(lost, func(r *pastRelease) bool {
				old := &changeset{path: s.path, content: blobs[blobName(r, s)], levels: make(map[*pkg]level)}
				c.parseChangeset(old) // it may name packages that are gone by now
				// Until the files have caught up, another summary is a rewording. Afterwards, the name was reused.
				same := old.summary == s.summary || r.version.Compare(p.manifest) > 0
				return !r.version.IsPrerelease() && same && maps.Equal(old.levels, s.levels)
			})
			if i >= 0 {
				lost[i].notes, s.consumed = append(lost[i].notes, s.intent(p).note), true
			} else {
				in[p] = append(in[p], s.intent(p))
			}
		}
	}
	return in, nil
}

// has reports whether there is a folder and a path is in it.
func (f *changesetFolder) has(name string) bool {
	return f != nil && strings.HasPrefix(name, f.dir+"/")
}
