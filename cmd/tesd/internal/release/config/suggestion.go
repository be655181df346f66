package config

import (
	"reflect"
	"slices"
	"strings"
)

// This file reads and edits the settings that "tesd init" has written as comments.

// Mentions reports whether the file has a key at the top level, if only in a comment.
func (c *Config) Mentions(key string) bool {
	for line := range strings.Lines(string(c.text)) {
		if strings.HasPrefix(uncommented(line), key+":") && strings.HasPrefix(line, "#") {
			return true
		}
	}
	return c.Line(key) > 0
}

// uncommented returns a line without its indentation, its line break and the marks that make it a comment.
func uncommented(line string) string { return strings.TrimSpace(strings.TrimLeft(line, "# ")) }

// WithoutSuggestion returns the file without a weak setting that is still as [Config.Extend] wrote it: a comment below its
// evidence. Nobody has decided on such a setting, so it declines nothing. If there is none, the result is c.
func (c *Config) WithoutSuggestion(s Setting) *Config {
	lines := slices.Collect(strings.Lines(string(c.text)))
	for i := 1; i < len(lines); i++ {
		if uncommented(lines[i-1]) == s.Evidence && uncommented(lines[i]) == s.line() {
			return c.withLayout(slices.Delete(lines, i-1, i+1))
		}
	}
	return c
}

// WithBlocksFor returns the file with each block uncommented that one of the settings belongs in. The lines within the
// block stay comments. A second block with the same key would make the file invalid as soon as somebody uncommented the first.
func (c *Config) WithBlocksFor(settings []Setting) *Config {
	for _, s := range settings {
		isInBlock := len(s.parent()) > 0
		if isInBlock && !s.Weak && c.Line(s.Key[0]) == 0 {
			c = c.withBlock(s.Key[0])
		}
	}
	return c
}

// withBlock uncomments the key of a block at the top level, and moves the comments within the block below that key.
func (c *Config) withBlock(key string) *Config {
	const comment = "# "
	indent := strings.Repeat(" ", indentStep)
	lines := slices.Collect(strings.Lines(string(c.text)))
	start := slices.IndexFunc(lines, func(line string) bool { return strings.TrimRight(line, "\r\n") == comment+key+":" })
	if start < 0 {
		return c
	}
	lines[start] = strings.TrimPrefix(lines[start], comment)
	for i := start + 1; i < len(lines); i++ {
		content, isWithin := strings.CutPrefix(lines[i], comment+indent)
		if !isWithin {
			break
		}
		lines[i] = indent + comment + strings.TrimPrefix(content, comment)
	}
	return c.withLayout(lines)
}

// withLayout returns the file with other lines if these have the same values. Otherwise it returns c, because what looked
// like a comment on its own was a part of another setting.
func (c *Config) withLayout(lines []string) *Config {
	edited, err := c.withLines(lines)
	if err != nil || !slices.Equal(flatten(reflect.ValueOf(*edited), ""), flatten(reflect.ValueOf(*c), "")) {
		return c
	}
	return edited
}
