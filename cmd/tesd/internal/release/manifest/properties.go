package manifest

import (
	"regexp"
	"strings"
)

// parseProperties reads Java properties, and INI files, whose sections become objects. It accepts
// lines such as "[metadata]", "version = 1.2.0", "version: 1.2.0" and "version 1.2.0".
func (f *File) parseProperties() *Value {
	line := regexp.MustCompile(`(?m)^[ \t]*(?:\[(.+)\]|([^#!;\s=:][^\s=:]*)(?:[ \t]*[=:]|[ \t])((?:.*\\\n)*.*))`)
	root := &Value{Kind: Object, Span: f.Span(0, 0)}
	section := root
	for _, m := range line.FindAllStringSubmatchIndex(f.Text, -1) {
		if m[2] >= 0 {
			section = root.add(&Value{Kind: Object, Key: f.Span(m[2], m[3]), Span: f.Span(m[2], m[2])})
			continue
		}
		value := f.Span(m[6], m[7]).TrimSpace()
		if n := len(value.Text); n >= 2 && value.Text[0] == value.Text[n-1] && strings.ContainsAny(value.Text[:1], `"'`) {
			value = value.Slice(1, n-1)
		}
		section.add(&Value{Key: f.Span(m[4], m[5]), Span: value})
	}
	return root
}
