package scan

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
	"github.com/tesd/tesd/internal/wire"
	"go.yaml.in/yaml/v4"
)

// manifest is the text of a file that describes packages.
type manifest struct {
	path string // from the root of the checkout
	text []byte
	top  *value // of JSON and TOML
}

func (m *manifest) line(offset int) int { return wire.PlaceIn(m.text, offset).Line }

// value is a value in a manifest, and where it stands.
type value struct {
	kind       jsontext.Kind // as in JSON: '"', '{', '[', or another one
	name       string        // in the object around it
	text       string        // of a string
	key        int           // offset of the name; of an element, its own
	start, end int           // offsets of a string without its quotes; start of an object or array is where its values begin
	lines      bool          // it is a table of TOML, with a line for each value
	around     *value
	values     []*value
}

// get returns a value inside an object. It is nil if a name on the way is missing.
func (v *value) get(names ...string) *value {
	for _, name := range names {
		if v == nil {
			return nil
		}
		var found *value
		for _, inner := range v.values {
			if inner.name == name {
				found = inner // the last one counts, as in JavaScript
			}
		}
		v = found
	}
	return v
}

// str returns the text of a string, and "" for everything else.
func (v *value) str() string {
	if v == nil {
		return ""
	}
	return v.text
}

func (v *value) isTrue() bool { return v != nil && v.kind == 't' }

// all returns the values of an object or array.
func (v *value) all() []*value {
	if v == nil {
		return nil
	}
	return v.values
}

func (v *value) add(inner *value) *value {
	inner.around = v
	v.values = append(v.values, inner)
	return inner
}

// readJSON reads a manifest in JSON. The error has the line.
func (m *manifest) readJSON() error {
	d := jsontext.NewDecoder(bytes.NewReader(m.text), jsontext.AllowDuplicateNames(true))
	m.top = &value{}
	err := readValue(d, m.top)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return &fault{m.path, m.line(int(syntax.ByteOffset)), "is not valid JSON: " + syntax.Err.Error()}
	} else if err != nil {
		return &fault{m.path, m.line(len(m.text)), "is not valid JSON: it ends too early"}
	}
	if m.top.kind != '{' {
		return &fault{m.path, 1, "is not an object"}
	}
	return nil
}

func readValue(d *jsontext.Decoder, v *value) error {
	v.kind = d.PeekKind()
	if v.kind != '{' && v.kind != '[' {
		raw, err := d.ReadValue()
		v.end = int(d.InputOffset())
		v.start = v.end - len(raw)
		if v.name == "" {
			v.key = v.start
		}
		if v.kind == '"' && err == nil {
			text, _ := jsontext.AppendUnquote(nil, raw) // it is valid
			v.text = string(text)
			v.start, v.end = v.start+1, v.end-1
		}
		return err
	}
	_, err := d.ReadToken()
	v.start = int(d.InputOffset())
	for err == nil && d.PeekKind() != '}' && d.PeekKind() != ']' {
		inner := &value{}
		if v.kind == '{' {
			var name jsontext.Value
			if name, err = d.ReadValue(); err != nil {
				return err
			}
			text, _ := jsontext.AppendUnquote(nil, name)
			inner.name, inner.key = string(text), int(d.InputOffset())-len(name)
		}
		err = readValue(d, v.add(inner))
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// readTOML reads a manifest in TOML. The error has the line.
func (m *manifest) readTOML() error {
	if err := toml.Unmarshal(m.text, &map[string]any{}); err != nil {
		line := 1
		if e, ok := errors.AsType[*toml.DecodeError](err); ok {
			line, _ = e.Position()
		}
		return &fault{m.path, line, "is not valid TOML: " + err.Error()}
	}
	m.top = &value{kind: '{', lines: true}
	table := m.top
	p := unstable.Parser{}
	p.Reset(m.text)
	for p.NextExpression() {
		e := p.Expression()
		if e.Kind == unstable.KeyValue {
			readKeyValue(&p, e, table)
			continue
		}
		table = m.top
		header := -1
		for keys := e.Key(); keys.Next(); {
			if header < 0 {
				header = bytes.LastIndexByte(m.text[:keys.Node().Raw.Offset], '\n') + 1
			}
			table = tableIn(table, string(keys.Node().Data), e.Kind == unstable.ArrayTable && keys.IsLast())
		}
		table.key, table.lines = header, true
		line, _, _ := bytes.Cut(m.text[header:], []byte("\n"))
		table.start = header + len(bytes.TrimRight(line, " \t"))
	}
	return p.Error()
}

// tableIn returns the object with this name. It adds one if there is none, or if another one is wanted.
func tableIn(v *value, name string, another bool) *value {
	if known := v.get(name); known != nil && !another {
		return known
	}
	return v.add(&value{kind: '{', name: name, key: -1})
}

func readKeyValue(p *unstable.Parser, e *unstable.Node, table *value) {
	v := &value{key: -1}
	for keys := e.Key(); keys.Next(); {
		key := keys.Node()
		if v.key < 0 {
			v.key = int(key.Raw.Offset)
		}
		if v.name = string(key.Data); !keys.IsLast() {
			table = tableIn(table, v.name, false)
		}
	}
	readTOMLValue(p, e.Value(), table.add(v))
}

func readTOMLValue(p *unstable.Parser, n *unstable.Node, v *value) {
	raw := p.Raw(n.Raw)
	v.start, v.end = int(n.Raw.Offset), int(n.Raw.Offset)+len(raw)
	if v.name == "" {
		v.key = v.start
	}
	switch n.Kind {
	case unstable.String:
		v.kind, v.text = '"', string(n.Data)
		v.start, v.end = v.start+1, v.end-1
	case unstable.Bool:
		v.kind = jsontext.Kind(n.Data[0])
	case unstable.Array, unstable.InlineTable:
		v.kind = '['
		if n.Kind == unstable.InlineTable {
			v.kind = '{'
		}
		v.start = v.key + bytes.IndexByte(p.Data()[v.key:], byte(v.kind)) + 1
		for inner := n.Children(); inner.Next(); {
			if v.kind == '{' {
				readKeyValue(p, inner.Node(), v)
			} else {
				readTOMLValue(p, inner.Node(), v.add(&value{}))
			}
		}
	}
}

// readYAML reads a file in YAML. The error has the line.
func (m *manifest) readYAML() error {
	var document yaml.Node
	if err := yaml.Unmarshal(m.text, &document); err != nil {
		line := 0
		if e, ok := errors.AsType[*yaml.LoadError](err); ok {
			line = e.Mark.Line
		}
		return &fault{m.path, line, "is not valid YAML: " + err.Error()}
	}
	m.top = &value{}
	if len(document.Content) > 0 {
		m.readNode(document.Content[0], m.top)
	}
	return nil
}

func (m *manifest) readNode(n *yaml.Node, v *value) {
	v.start = m.offset(n)
	v.end = v.start + len(n.Value)
	if v.name == "" {
		v.key = v.start
	}
	switch n.Kind {
	case yaml.ScalarNode:
		v.kind, v.text = '"', n.Value
		if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
			v.start, v.end = v.start+1, v.end+1
		}
	case yaml.SequenceNode:
		v.kind = '['
		for _, inner := range n.Content {
			m.readNode(inner, v.add(&value{}))
		}
	case yaml.MappingNode:
		v.kind = '{'
		for i := 0; i+1 < len(n.Content); i += 2 {
			m.readNode(n.Content[i+1], v.add(&value{name: n.Content[i].Value, key: m.offset(n.Content[i])}))
		}
	}
}

func (m *manifest) offset(n *yaml.Node) int {
	at := 0
	for range n.Line - 1 {
		at += bytes.IndexByte(m.text[at:], '\n') + 1
	}
	for range n.Column - 1 { // it counts characters
		_, size := utf8.DecodeRune(m.text[at:])
		at += size
	}
	return at
}

// fault is a fault of a file, or a remark about it.
type fault struct {
	path    string
	line    int // 0 for the whole file
	message string
}

func (f *fault) Error() string {
	if f.line == 0 {
		return f.path + ": " + f.message
	}
	return fmt.Sprintf("%s:%d: %s", f.path, f.line, f.message)
}
