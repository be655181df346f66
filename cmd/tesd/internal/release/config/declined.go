package config

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"go.yaml.in/yaml/v4"
)

// Lacks returns the settings that the file has neither as values nor as comments, each once. So a person declines a
// setting by commenting it out.
//
// Only a file that mentions "infer", as every file from "tesd init" does, can decline a setting. The comments in any other
// file were not written with that meaning, and must not change a release.
func (c *Config) Lacks(settings []Setting) (missing []Setting) {
	mentioned := mentionedLines(string(c.text))
	canDecline := c.Line("infer") > 0 || mentioned[Setting{Key: []string{"infer"}, Value: false}.identity()]
	listed := make(map[string]bool)
	for _, s := range settings {
		if c.Has(s) {
			continue
		}
		id := s.identity()
		commentSuffices := mentioned[id] && (s.Weak || canDecline)
		if !commentSuffices && !listed[id] {
			missing, listed[id] = append(missing, s), true
		}
	}
	return missing
}

// Declines reports whether the file has a setting only as a comment, which declines it.
func (c *Config) Declines(s Setting) bool { return !c.Has(s) && c.Lacks([]Setting{s}) == nil }

// identity returns the entry that [mentionedLines] has for the line of the setting.
func (s Setting) identity() string {
	content, _ := readLine(s.line())
	return joinKey(append(slices.Clip(s.parent()), content))
}

// A nesting has the keys around a line, the outermost first.
type nesting struct {
	keys    []string
	indents []int
}

// around returns the part of n that encloses a line with an indentation.
func (n nesting) around(indent int) nesting {
	depth, _ := slices.BinarySearch(n.indents, indent)
	return nesting{n.keys[:depth:depth], n.indents[:depth:depth]}
}

// mentionedLines returns the content of each line of a file, joined with the keys that it is nested
// in, as if no line were commented out. So an indented "# push: true" below "publish:" gives the
// same entry as "push: true" there.
func mentionedLines(text string) map[string]bool {
	mentioned := make(map[string]bool)
	var active, all nesting // without and with the keys in comments
	for line := range strings.Lines(text) {
		before, after, isComment := strings.Cut(line, "#")
		if isComment = isComment && strings.TrimSpace(before) == ""; isComment {
			line = before + strings.TrimPrefix(after, " ")
		}
		trimmed, indent := strings.TrimSpace(line), len(line)-len(strings.TrimLeft(line, " "))
		if trimmed == "" {
			continue
		}
		if strings.HasPrefix(trimmed, "- ") {
			indent++ // a list may be indented like its key
		}
		if !isComment {
			all = active.around(indent)
		}
		outer := all.around(indent)
		if content, opens := readLine(trimmed); opens {
			all = nesting{append(outer.keys, content), append(outer.indents, indent)}
		} else {
			mentioned[joinKey(append(outer.keys, content))] = true
		}
		if !isComment {
			active = all
		}
	}
	return mentioned
}

// readLine returns what a line of YAML says, whatever its quotes, spaces and comment. If the line is a key without a
// value, the content is that key.
func readLine(line string) (content string, opens bool) {
	documents, err := yamlfile.Parse([]byte(line))
	if err != nil || len(documents) == 0 {
		return "", false
	}
	root := documents[0].Content[0]
	if root.Kind == yaml.MappingNode && len(root.Content) == 2 && isNull(root.Content[1]) {
		return root.Content[0].Value, true
	}
	return canonical(root), false
}

func canonical(n *yaml.Node) string {
	text := strconv.Quote(n.Value)
	for _, child := range n.Content {
		text += "(" + canonical(child) + ")"
	}
	return text
}
