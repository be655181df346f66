package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"go.yaml.in/yaml/v4"
)

const (
	documentEnd = "...\n"
	indentStep  = 2
)

// Extend returns the text of the file with more settings, each below a comment with its evidence. The settings must be
// among those that [Config.Lacks] returns. The existing lines stay as they are, except that a value on one line is spread
// over several if it must take a setting, and that the aliases of such a value become copies. New items go to the start of
// a list, so that later patterns still win.
func (c *Config) Extend(settings []Setting) ([]byte, error) {
	if len(settings) == 0 {
		return c.Text(), nil
	}
	// The edits need LF at the end of each line. If the whole file has CRLF, c.text already has LF, and c.format restores CRLF.
	// So c.text contains CRLF only if the file mixes the two, and such a file ends up with CRLF throughout.
	hasMixedLineEnds := strings.Contains(string(c.text), "\r\n")
	text := strings.ReplaceAll(string(c.text), "\r\n", "\n")
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	if err := checkLineBreaks(text); err != nil {
		return nil, err
	}
	// The final line break can become part of a block scalar, so the result is compared with this text.
	before, err := Parse(FileName, []byte(text))
	if err != nil {
		return nil, err
	}
	text, err = addTo(text, group(settings))
	if err != nil {
		return nil, err
	}
	if hasMixedLineEnds {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return c.format.Encode([]byte(text)), before.verify([]byte(text), settings)
}

// Without returns the settings of the file without the line of a key, which must be alone on that line. If a comment
// explains that line, the line is commented out instead. No part of the key may be the name of a package.
func (c *Config) Without(key []string) (*Config, error) {
	line := c.lines[joinKey(key)]
	lines := slices.Collect(strings.Lines(string(c.text)))
	if line > 0 && line <= len(lines) {
		rest, err := c.withLines(withoutLine(lines, line-1))
		want := *c
		want.valueOf(key).SetZero()
		if err == nil && slices.Equal(flatten(reflect.ValueOf(*rest), ""), flatten(reflect.ValueOf(want), "")) {
			return rest, nil
		}
	}
	return nil, fmt.Errorf("%s:%d: the layout of the file does not allow tesd to replace %s; edit it by hand", FileName, line, strings.Join(key, "."))
}

// withoutLine removes the line with an index, or comments it out if it has a comment or follows one.
func withoutLine(lines []string, i int) []string {
	followsComment := i > 0 && strings.HasPrefix(strings.TrimSpace(lines[i-1]), "#")
	if !followsComment && !strings.Contains(lines[i], " #") {
		return slices.Delete(lines, i, i+1)
	}
	setting := strings.TrimLeft(lines[i], " ")
	lines[i] = strings.TrimSuffix(lines[i], setting) + "# " + setting
	return lines
}

// addTo adds lines to a valid text in which each line ends with LF.
func addTo(text string, additions *addition) (_ string, err error) {
	end := ""
	if strings.HasSuffix(text, "\n"+documentEnd) {
		text, end = strings.TrimSuffix(text, documentEnd), documentEnd
	}
	if text, err = inlineAliases(text, additions); err != nil {
		return "", err
	}
	if text, err = spread(text, additions); err != nil {
		return "", err
	}
	return insert(text, additions) + end, nil
}

// checkLineBreaks returns an error if a text has a character other than LF at which the YAML parser starts a new line.
// The line numbers of the nodes would not fit the text.
func checkLineBreaks(text string) error {
	i := strings.IndexAny(text, "\r\u0085\u2028\u2029")
	if i < 0 {
		return nil
	}
	r, _ := utf8.DecodeRuneInString(text[i:])
	return fmt.Errorf("%s:%d: the line break %U does not allow tesd to add settings; replace it with LF", FileName, strings.Count(text[:i], "\n")+1, r)
}

// verify returns an error unless a text has exactly the values of c and the settings.
func (c *Config) verify(text []byte, settings []Setting) error {
	const advice = "the layout of the file does not allow tesd to add settings; write it as one document, and without |+ or a << at the top level"
	extended, err := Parse(FileName, text)
	if err != nil {
		return fmt.Errorf("%s: %s. The result would be invalid: %w", FileName, advice, err)
	}
	if got, want := flatten(reflect.ValueOf(*extended), ""), flatten(reflect.ValueOf(*c.With(settings...)), ""); !slices.Equal(got, want) {
		return fmt.Errorf("%s: %s", FileName, advice)
	}
	return nil
}

// flatten returns each value and each list item below v with its key, in sorted order.
func flatten(v reflect.Value, key string) (lines []string) {
	switch v.Kind() {
	case reflect.Struct:
		for _, f := range keyedFields(v.Type()) {
			lines = append(lines, flatten(v.FieldByIndex(f.Index), key+"\n"+keyOf(f))...)
		}
	case reflect.Map:
		for name, entry := range v.Seq2() {
			lines = append(lines, flatten(entry, key+"\n"+name.String())...)
		}
	case reflect.Slice:
		for _, item := range v.Seq2() {
			lines = append(lines, key+"\n"+flow(item))
		}
	default:
		if !v.IsZero() {
			lines = append(lines, key+"\n"+flow(v))
		}
	}
	slices.Sort(lines)
	return lines
}

// An addition is a tree of the lines to add: either one setting, or a key with the additions below it.
type addition struct {
	name     string
	setting  *Setting
	children []*addition
	byName   map[string]*addition
}

// group arranges settings by their keys, in the order of the fields of [Config] and [Package].
func group(settings []Setting) *addition {
	settings = slices.Clone(settings)
	slices.SortStableFunc(settings, func(a, b Setting) int {
		order := fieldIndex[Config](cmp.Or(a.Follows, a.Key[0])) - fieldIndex[Config](cmp.Or(b.Follows, b.Key[0]))
		if order == 0 && a.Key[0] == "packages" {
			return cmp.Or(strings.Compare(a.Key[1], b.Key[1]), fieldIndex[Package](a.Key[2])-fieldIndex[Package](b.Key[2]))
		}
		return order
	})
	root := &addition{byName: make(map[string]*addition)}
	for i, s := range settings {
		parent := root
		for _, name := range s.parent() {
			if parent.byName[name] == nil {
				parent.byName[name] = &addition{name: name, byName: make(map[string]*addition)}
				parent.children = append(parent.children, parent.byName[name])
			}
			parent = parent.byName[name]
		}
		parent.children = append(parent.children, &addition{setting: &settings[i]})
	}
	return root
}

func fieldIndex[T any](key string) int {
	f, _ := fieldByKey(reflect.TypeFor[T](), key)
	return f.Index[0]
}

func (a *addition) isWeak() bool {
	if a.setting != nil {
		return a.setting.Weak
	}
	return !slices.ContainsFunc(a.children, func(child *addition) bool { return !child.isWeak() })
}

// write writes the lines of an addition. margin precedes each of them, and includes "# " below a key that is commented out.
// Evidence that repeats the previous one is left out.
func (a *addition) write(b *strings.Builder, margin, previousEvidence string) (evidence string) {
	if a.setting != nil {
		evidence = strings.Join(strings.FieldsFunc(a.setting.Evidence, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	}
	if evidence != "" && evidence != previousEvidence {
		b.WriteString(margin + "# " + evidence + "\n")
	}
	if a.isWeak() && !strings.Contains(margin, "#") {
		margin += "# "
	}
	if a.setting != nil {
		b.WriteString(margin + a.setting.line() + "\n")
		return evidence
	}
	b.WriteString(margin + scalar(a.name) + ":\n")
	for _, child := range a.children {
		evidence = child.write(b, margin+strings.Repeat(" ", indentStep), evidence)
	}
	return ""
}

// rootOf returns the top-level node of a file, or an empty node if the file is empty or not valid YAML.
func rootOf(text string) *yaml.Node {
	documents, err := yamlfile.Parse([]byte(text))
	if err != nil || len(documents) == 0 {
		return &yaml.Node{}
	}
	return documents[0].Content[0]
}

// member returns a key of a mapping and its value, or nil.
func member(mapping *yaml.Node, name string) (key, value *yaml.Node) {
	if mapping.Kind == yaml.MappingNode && name != "" {
		for pair := range slices.Chunk(mapping.Content, 2) {
			if pair[0].Value == name {
				return pair[0], pair[1]
			}
		}
	}
	return nil, nil
}

// insert adds new top-level keys at the end of a text, and everything else directly below its parent's key.
func insert(text string, additions *addition) string {
	lines := slices.Collect(strings.Lines(text))
	var visit func(key, value *yaml.Node, a *addition)
	visit = func(key, value *yaml.Node, a *addition) {
		indent := key.Column - 1 + indentStep
		if len(value.Content) > 0 {
			first := lines[value.Content[0].Line-1]
			indent = len(first) - len(strings.TrimLeft(first, " "))
		}
		var added strings.Builder
		evidence := ""
		for _, child := range a.children {
			if childKey, childValue := member(value, child.name); childKey != nil {
				visit(childKey, childValue, child)
			} else {
				evidence = child.write(&added, strings.Repeat(" ", indent), evidence)
			}
		}
		lines[key.Line-1] += added.String()
	}
	root, end := rootOf(text), new(strings.Builder)
	margin := ""
	if len(root.Content) > 0 {
		margin = strings.Repeat(" ", root.Column-1)
	}
	for _, child := range additions.children {
		if key, value := member(root, child.name); key != nil {
			visit(key, value, child)
			continue
		}
		continuesBlock := child.setting != nil && child.setting.Follows != ""
		if !continuesBlock && (text != "" || end.Len() > 0) {
			end.WriteString("\n")
		}
		child.write(end, margin, "")
	}
	return strings.Join(lines, "") + end.String()
}
