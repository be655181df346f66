package config

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"go.yaml.in/yaml/v4"
)

// inlineAliases replaces an alias by a copy of its value if either of the two takes additions,
// because a setting must not reach the other users of an anchor. All other aliases stay. Given
// "a: &x {private: true}", adding a setting to a or b turns "b: *x" into "b: {private: true}".
func inlineAliases(text string, additions *addition) (string, error) {
	root, extended := rootOf(text), make(map[*yaml.Node]bool)
	markExtended(root, additions, extended)
	lines := slices.Collect(strings.Lines(text))
	for _, alias := range slices.Backward(aliasesIn(root)) {
		if !extended[alias] && !extended[alias.Alias] {
			continue
		}
		value, err := dump(flowCopy(alias))
		if err != nil {
			return "", err
		}
		line := []rune(lines[alias.Line-1])
		before, rest := string(line[:alias.Column-1]), string(line[alias.Column-1:])
		lines[alias.Line-1] = before + strings.Replace(rest, "*"+alias.Value, strings.TrimSpace(value), 1)
	}
	return strings.Join(lines, ""), nil
}

// markExtended notes a value that takes additions, and those below it that do.
func markExtended(value *yaml.Node, a *addition, extended map[*yaml.Node]bool) {
	extended[value] = true
	for _, child := range a.children {
		if _, below := member(value, child.name); below != nil {
			markExtended(below, child, extended)
		}
	}
}

// aliasesIn returns the aliases below a node, in the order of the file.
func aliasesIn(n *yaml.Node) (aliases []*yaml.Node) {
	if n.Kind == yaml.AliasNode {
		return []*yaml.Node{n}
	}
	for _, child := range n.Content {
		aliases = append(aliases, aliasesIn(child)...)
	}
	return aliases
}

// flowCopy returns a copy of a value that fits on one line, without anchors, aliases and comments.
func flowCopy(n *yaml.Node) *yaml.Node {
	n = yamlfile.Resolve(n)
	c := &yaml.Node{Kind: n.Kind, Tag: n.Tag, Value: n.Value, Style: n.Style}
	switch {
	case n.Kind != yaml.ScalarNode:
		c.Style = yaml.FlowStyle
	case isNull(n):
		c.Value = "null"
	case strings.Contains(n.Value, "\n"), n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		c.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		c.Content = append(c.Content, flowCopy(child))
	}
	return c
}

// mergedMembers returns copies of the keys and values that take additions, and that a mapping has only through "<<".
func mergedMembers(mapping *yaml.Node, a *addition) (pairs []*yaml.Node) {
	if mapping.Kind != yaml.MappingNode {
		return nil
	}
	for key, value := range yamlfile.Members(mapping) {
		if own, _ := member(mapping, key.Value); own == nil && a.byName[key.Value] != nil {
			pairs = append(pairs, flowCopy(key), flowCopy(value))
		}
	}
	return pairs
}
