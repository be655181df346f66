package intent

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/internal/text/redact"
	"go.yaml.in/yaml/v4"
)

// ChangesetSettings are a .changeset folder and what its config.json says.
type ChangesetSettings struct {
	Dir string `json:"-"`

	Fixed, Linked [][]string
	Ignore        []string
	Private       struct{ Version, Tag bool } `json:"-"`
	Experimental  struct {
		UpdateInternalDependents string
	} `json:"___experimentalUnsafeOptions_WILL_CHANGE_IN_PATCH"`
}

// ParseChangesetSettings parses the config.json in dir. content is nil if there is no such file.
// Private packages get versions by default, except with Changesets 3. The setting privatePackages
// is either a boolean or an object:
//
//	{"fixed": [["ui", "core"]], "privatePackages": {"version": true, "tag": false}}
func ParseChangesetSettings(dir string, content []byte, isVersion3 bool) (*ChangesetSettings, error) {
	s := &ChangesetSettings{Dir: dir}
	s.Private.Version = !isVersion3
	if content == nil {
		return s, nil
	}
	var raw struct{ PrivatePackages any }
	if err := decodeJSON(s.ConfigPath(), normalize(string(content)), s, &raw); err != nil {
		return nil, err
	}
	if all, ok := raw.PrivatePackages.(bool); ok {
		s.Private.Version, s.Private.Tag = all, all
		return s, nil
	}
	raw.PrivatePackages = &s.Private
	return s, decodeJSON(s.ConfigPath(), normalize(string(content)), &raw)
}

// ConfigPath returns the path of config.json.
func (s *ChangesetSettings) ConfigPath() string { return s.Dir + "/config.json" }

// Contains reports whether a path is in the folder. s can be nil.
func (s *ChangesetSettings) Contains(name string) bool {
	return s != nil && strings.HasPrefix(name, s.Dir+"/")
}

// decodeJSON decodes the text of a file into each of the values.
func decodeJSON(name, text string, values ...any) (err error) {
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

// A Changeset is a Markdown file that gives levels to packages.
type Changeset struct {
	Path    string
	Content []byte
	Summary string
	Lines   []ChangesetLine
	Errors  []error // each names its line; the valid lines are still in Lines

	// Strays are the lines of the summary that have the form of front matter, without their levels.
	Strays []ChangesetLine
}

// A ChangesetLine gives a level to one package.
type ChangesetLine struct {
	Package string
	Level   Level
	Number  int // of the line in the file
}

// changesetHeadings returns the heading of each level.
func changesetHeadings() []string {
	return []string{changelog.HeadingOther, changelog.HeadingPatch, changelog.HeadingMinor, changelog.HeadingMajor}
}

// Intent returns the intent of the changeset for a package to which it gives a level.
func (s *Changeset) Intent(level Level) Intent {
	return Intent{Level: level, Note: changelog.Note{Heading: changesetHeadings()[level], Text: s.Summary}}
}

// ChangesetOf is the inverse of [Changeset.Intent]: it returns the text of a changeset that gives a package a note.
func ChangesetOf(name string, n changelog.Note) string {
	level := Level(max(0, slices.Index(changesetHeadings(), n.Heading)))
	return FormatChangeset([]ChangesetLine{{Package: name, Level: level}}, n.Text)
}

// MayBeChangeset reports whether a file in the .changeset folder has the name of a changeset.
func MayBeChangeset(base string) bool {
	base = strings.ToLower(base)
	documents := []string{"readme.md", "agents.md", "claude.md", "gemini.md"} // Changesets ignores these too
	return base[0] != '.' && path.Ext(base) == ".md" && !slices.Contains(documents, base)
}

// ParseChangeset parses a file in the .changeset folder. It returns nil for a document such as
// CONTRIBUTING.md. A changeset has YAML front matter and a summary:
//
//	---
//	"@acme/ui": minor
//	---
//	Add a dark theme.
func ParseChangeset(name string, content []byte) *Changeset {
	stem := strings.TrimSuffix(path.Base(name), ".md")
	capitals := stem == strings.ToUpper(stem) && stem != strings.ToLower(stem)
	text := normalize(string(content))
	if capitals && !strings.Contains(text, "---") {
		return nil
	}
	s := &Changeset{Path: name, Content: content}
	lines := strings.Split(text, "\n")
	if i := slices.IndexFunc(lines, func(line string) bool { return !utf8.ValidString(line) }); i >= 0 {
		s.fail(i+1, "the file is not UTF-8")
		return s
	}
	start := slices.IndexFunc(lines, func(line string) bool { return strings.TrimSpace(line) != "" })
	if start < 0 {
		return s
	}
	isFence := func(line string) bool { return strings.TrimSpace(line) == "---" }
	length := slices.IndexFunc(lines[start+1:], isFence)
	if !isFence(lines[start]) || length < 0 {
		s.fail(start+1, `a changeset starts with lines such as "NAME": minor between two lines of ---`)
		return s
	}
	start++
	end := start + length
	s.Summary = redact.URLs(strings.TrimSpace(changelog.Printable(strings.Join(lines[end+1:], "\n"))))
	s.readFrontMatter(strings.Join(lines[start:end], "\n"), start)
	if slices.Contains(lines[start:end], onlyTextComment) {
		return s
	}
	for i, l := range splitBody(strings.Join(lines[end:], "\n")) {
		if found := levelLine.FindStringSubmatch(l.text); found != nil && l.place == inProse {
			s.Strays = append(s.Strays, ChangesetLine{Package: strings.Trim(found[1], `"'`), Number: end + i + 1})
		}
	}
	return s
}

// levelLine matches a line of front matter.
var levelLine = lazyregexp.New(`^\s*(\S+): +["']?(?:major|minor|patch|none)["']?\s*(?:#.*)?$`)

// readFrontMatter adds YAML lines such as `"@acme/ui": minor` to s.Lines. offset is the number of
// lines that precede text in the file.
func (s *Changeset) readFrontMatter(text string, offset int) {
	documents, err := yamlfile.Parse([]byte(text))
	if e, ok := errors.AsType[*yamlfile.Error](err); ok {
		s.fail(offset+e.Line, "the front matter %s", e.Message)
	}
	if len(documents) == 0 {
		return
	}
	front := documents[0].Content[0]
	if front.Kind != yaml.MappingNode {
		s.fail(offset+front.Line, `expected lines such as "NAME": minor`)
		return
	}
	for key, value := range yamlfile.Members(front) {
		if key.Value == "_" && yamlfile.Resolve(value).Kind == yaml.MappingNode { // Changesets keeps metadata there
			continue
		}
		scope := yamlfile.Resolve(value).Value
		if level, ok := ParseLevel(scope); ok {
			s.Lines = append(s.Lines, ChangesetLine{key.Value, level, offset + key.Line})
		} else {
			s.fail(offset+key.Line, "unknown scope %q; want major, minor, patch or none", scope)
		}
	}
}

func (s *Changeset) fail(line int, format string, args ...any) {
	message := yamlfile.Explain(fmt.Sprintf(format, args...), []byte(normalize(string(s.Content))), line)
	s.Errors = append(s.Errors, fmt.Errorf("%s:%d: %s", s.Path, line, message))
}
