package manifest

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

func (f *File) parseTOML() (*Value, error) {
	root := &Value{Kind: Object, Span: f.Span(0, 0)}
	table := root
	var p unstable.Parser
	p.Reset([]byte(f.Text))
	for p.NextExpression() {
		switch e := p.Expression(); e.Kind {
		case unstable.KeyValue:
			f.tomlValue(e.Value(), f.tomlPath(e, table))
		case unstable.Table:
			table = f.tomlPath(e, root)
		case unstable.ArrayTable:
			array := f.tomlPath(e, root)
			array.Kind = Array
			table = array.add(&Value{Kind: Object, Span: array.Span})
		}
	}
	if p.Error() == nil {
		return root, nil
	}
	if e, ok := errors.AsType[*unstable.ParserError](p.Error()); ok && len(e.Highlight) > 0 {
		// The parser names only the first byte of an unexpected character.
		at := int(p.Range(e.Highlight).Offset)
		r, size := utf8.DecodeRuneInString(f.Text[at:])
		if size > 1 {
			return nil, f.Span(at, at).Errorf("is not valid TOML: unexpected character %#U", r)
		}
	}
	line := 1 // only the decoder knows the position
	if e, ok := errors.AsType[*toml.DecodeError](toml.Unmarshal(p.Data(), &struct{}{})); ok {
		line, _ = e.Position()
	}
	return nil, fmt.Errorf("%s:%d: is not valid TOML: %v", f.Path, line, p.Error())
}

// tomlPath returns the value at the dotted key of an expression, and creates it as a table if it is
// new. As TOML requires, [package.source] belongs to the last [[package]] before it.
func (f *File) tomlPath(e *unstable.Node, v *Value) *Value {
	for keys := e.Key(); keys.Next(); {
		if v.Kind == Array && len(v.children) > 0 {
			v = v.children[len(v.children)-1]
		}
		key := f.tomlScalar(keys.Node())
		if known := v.Get(key.Text); known != nil {
			v = known
		} else {
			v = v.add(&Value{Kind: Object, Key: key, Span: f.Span(key.Start, key.Start)})
		}
	}
	return v
}

func (f *File) tomlValue(n *unstable.Node, v *Value) {
	switch n.Kind {
	case unstable.InlineTable:
		v.Kind = Object
		for pairs := n.Children(); pairs.Next(); {
			f.tomlValue(pairs.Node().Value(), f.tomlPath(pairs.Node(), v))
		}
	case unstable.Array:
		v.Kind = Array
		for elements := n.Children(); elements.Next(); {
			f.tomlValue(elements.Node(), v.add(&Value{Span: v.Span}))
		}
	default:
		v.Kind, v.Span = Scalar, f.tomlScalar(n)
	}
}

func (f *File) tomlScalar(n *unstable.Node) Span {
	s := f.Span(int(n.Raw.Offset), int(n.Raw.Offset+n.Raw.Length))
	for _, quote := range []string{"\"\"\"\n", "'''\n", `"""`, `'''`, `"`, `'`} {
		if strings.HasPrefix(s.Text, quote) {
			s = f.Span(s.Start+len(quote), s.End-min(len(quote), 3))
			break
		}
	}
	if s.Text != string(n.Data) {
		s.Text, s.opaque = string(n.Data), n.Raw.Length == 0
	}
	return s
}
