package config

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// spread rewrites in block style the entries that get new settings, so that lines can be inserted.
// For example, "publish: {push: true}" becomes "publish:" with "push: true" on the next line.
func spread(text string, additions *addition) (_ string, err error) {
	root, lines := rootOf(text), slices.Collect(strings.Lines(text))
	switch {
	case isBlockMapping(root):
		err = spreadEntries(lines, root, additions)
	case isNull(root) && root.Value == "": // the file has at most "---"
	case len(root.Content) == 0: // the file has at most "{}" or "null"
		keepOnlyComments(lines)
	default: // the file is written like JSON
		toBlock(root, additions)
		root.HeadComment = ""
		err = rewrite(lines[root.Line-1:], root, 0)
	}
	return strings.Join(lines, ""), err
}

// keepOnlyComments removes all but the comments and the blank lines from lines that have no strings.
func keepOnlyComments(lines []string) {
	for i, line := range lines {
		if isBlankOrComment(line) {
			continue
		}
		if _, comment, ok := strings.Cut(line, "#"); ok {
			lines[i] = "#" + comment
		} else {
			lines[i] = ""
		}
	}
}

// spreadEntries is [spread] for a mapping in block style that ends with the last of the lines. The other lines keep their
// numbers, because the first line of an entry takes all of its new text.
func spreadEntries(lines []string, mapping *yaml.Node, additions *addition) error {
	for i := len(mapping.Content) - 2; i >= 0; i -= 2 {
		key, value := mapping.Content[i], mapping.Content[i+1]
		switch a := additions.byName[key.Value]; {
		case a == nil:
		case isBlockMapping(value) && mergedMembers(value, a) == nil:
			if err := spreadEntries(lines, value, a); err != nil {
				return err
			}
		case toBlock(value, a):
			key.HeadComment = ""
			entry := &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{key, value}}
			if err := rewrite(lines[key.Line-1:], entry, key.Column-1); err != nil {
				return err
			}
		}
		lines = lines[:key.Line-1]
	}
	return nil
}

func isBlockMapping(n *yaml.Node) bool {
	return n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle == 0
}

// rewrite replaces lines by the text of a node, except for the comments at their end.
func rewrite(lines []string, n *yaml.Node, indent int) error {
	dropLastComments(n)
	text, err := dump(n)
	for isBlankOrComment(lines[len(lines)-1]) {
		lines = lines[:len(lines)-1]
	}
	clear(lines)
	for line := range strings.Lines(text) {
		if line != "\n" {
			lines[0] += strings.Repeat(" ", indent)
		}
		lines[0] += line
	}
	return err
}

func isBlankOrComment(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#'
}

// dropLastComments removes the comments that follow an entry from its nodes. These comments stay in the text.
func dropLastComments(nodes ...*yaml.Node) {
	for _, n := range nodes {
		n.FootComment = ""
		dropLastComments(n.Content[max(0, len(n.Content)-2):]...)
	}
}

// toBlock puts a value and those below it into block style if they take additions. It reports whether it changed any.
func toBlock(value *yaml.Node, a *addition) (changed bool) {
	isDefault := isNull(value) || isBool(value) && strings.EqualFold(value.Value, "true")
	switch {
	case value.Kind == yaml.ScalarNode && !isDefault: // the shorthand for a changelog
		path := *value
		*value = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: "path"}, &path}}
		return true
	case len(value.Content) == 0:
		changed = value.Kind != yaml.ScalarNode || value.Value != ""
		*value = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", LineComment: value.LineComment}
		return changed
	case value.Style&yaml.FlowStyle != 0:
		value.Style, changed = 0, true
		value.Content[0].HeadComment = strings.TrimSpace(value.LineComment + "\n" + value.Content[0].HeadComment)
		value.LineComment = ""
	}
	if merged := mergedMembers(value, a); merged != nil {
		value.Content, changed = append(merged, value.Content...), true
	}
	for _, child := range a.children {
		if _, below := member(value, child.name); below != nil && toBlock(below, child) {
			changed = true
		}
	}
	return changed
}

func dump(n *yaml.Node) (string, error) {
	text, err := yaml.Dump(n, yaml.WithIndent(indentStep), yaml.WithLineWidth(-1), yaml.WithCompactSeqIndent(false))
	return string(text), err
}
