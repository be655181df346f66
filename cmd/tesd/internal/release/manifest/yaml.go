package manifest

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"go.yaml.in/yaml/v4"
)

// parseYAML merges the documents of a file into one value. An alias shares the children of its anchor.
func (f *File) parseYAML() (*Value, error) {
	documents, err := yamlfile.Parse([]byte(f.Text))
	if e, ok := errors.AsType[*yamlfile.Error](err); ok {
		return nil, fmt.Errorf("%s:%d: %s", f.Path, max(e.Line, 1), e.Message)
	}
	root := &Value{Kind: Object, Span: f.Span(0, 0)}
	p := yamlParser{file: f, anchors: make(map[*yaml.Node]*Value), line: 1, column: 1}
	for _, document := range documents {
		p.value(document.Content[0], root)
	}
	return root, err
}

type yamlParser struct {
	file                 *File
	anchors              map[*yaml.Node]*Value
	offset, line, column int // of the last node
}

func (p *yamlParser) value(n *yaml.Node, v *Value) {
	v.Span = p.span(n)
	switch n.Kind {
	case yaml.AliasNode:
		if anchor := p.anchors[n.Alias]; anchor != nil { // nil inside the anchor itself
			v.Span, v.Kind, v.children, v.index = anchor.Span, anchor.Kind, anchor.children, anchor.index
		}
	case yaml.SequenceNode:
		v.Kind = Array
		for _, element := range n.Content {
			p.value(element, v.add(&Value{}))
		}
	case yaml.MappingNode:
		v.Kind = Object
		for i := 0; i+1 < len(n.Content); i += 2 {
			p.value(n.Content[i+1], v.add(&Value{Key: p.span(n.Content[i])}))
		}
	}
	if n.Anchor != "" {
		p.anchors[n] = v
	}
}

// span returns the span of a node without its anchor, tag and quotes: 1.2 in `&v !!str "1.2"`.
// Nodes must come in the order of the file.
func (p *yamlParser) span(n *yaml.Node) Span {
	text := p.file.Text
	for p.offset < len(text) && (p.line < n.Line || p.line == n.Line && p.column < n.Column) {
		r, size := utf8.DecodeRuneInString(text[p.offset:])
		p.offset, p.column = p.offset+size, p.column+1
		if strings.ContainsRune("\n\r\u0085\u2028\u2029", r) {
			p.line, p.column = p.line+1, 1
		}
	}
	rest := text[p.offset:]
	for n.Kind == yaml.ScalarNode && (strings.HasPrefix(rest, "&") || strings.HasPrefix(rest, "!")) { // anchor or tag
		_, rest, _ = strings.Cut(rest, " ")
		rest = strings.TrimLeft(rest, " ")
	}
	quote := ""
	if n.Style&yaml.SingleQuotedStyle != 0 {
		quote = `'`
	} else if n.Style&yaml.DoubleQuotedStyle != 0 {
		quote = `"`
	}
	if written := quote + n.Value + quote; n.Kind == yaml.ScalarNode && written != "" && strings.HasPrefix(rest, written) {
		start := len(text) - len(rest) + len(quote)
		return p.file.Span(start, start+len(n.Value))
	}
	return Span{File: p.file, Start: p.offset, End: p.offset, Text: n.Value, opaque: true}
}
