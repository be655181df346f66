package config

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"go.yaml.in/yaml/v4"
)

// Lacks returns the settings that the file has neither as values nor as comments. So a person declines a setting by
// commenting it out.
func (c *Config) Lacks(settings []Setting) (missing []Setting) {
	mentioned := mentionedLines(string(c.text))
	for _, s := range settings {
		if c.Has(s) {
			continue
		}
		content, _ := readLine(s.line())
		if key := joinKey(append(slices.Clip(s.parent()), content)); !mentioned[key] {
			missing, mentioned[key] = append(missing, s), true
		}
	}
	return missing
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

// mentionedLines returns the content of each line of a file, joined with the keys that it is nested in, as if no line were
// commented out.
func mentionedLines(text string) map[string]bool {
	mentioned := make(map[string]bool)
	var active, all nesting // without and with the keys in comments
	for line := range strings.Lines(strings.TrimPrefix(text, byteOrderMark)) {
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
