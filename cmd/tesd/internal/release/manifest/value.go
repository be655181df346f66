package manifest

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Kind is the type of a [Value].
type Kind byte

// The kinds of values. Strings, numbers and booleans are all scalars.
const (
	Scalar Kind = iota
	Object
	Array
)

// A Value is a node of a parsed file. Get, Str and All accept a nil Value.
type Value struct {
	Span      // of a scalar, without its quotes; otherwise only a position
	Key  Span // its name in the enclosing object
	Kind Kind

	children []*Value
	index    map[string]*Value // of large objects
}

// indexFrom is the number of members from which an object has an index.
const indexFrom = 16

func (v *Value) add(child *Value) *Value {
	v.children = append(v.children, child)
	if v.index != nil {
		v.index[child.Key.Text] = child
	} else if v.Kind == Object && len(v.children) == indexFrom {
		v.index = make(map[string]*Value)
		for _, c := range v.children {
			v.index[c.Key.Text] = c
		}
	}
	return child
}

// Get follows a path of names, and returns nil if one is missing. Of duplicate names the last counts, as in JavaScript.
func (v *Value) Get(names ...string) *Value {
	if v == nil || len(names) == 0 {
		return v
	}
	if v.index != nil {
		return v.index[names[0]].Get(names[1:]...)
	}
	for _, child := range slices.Backward(v.children) {
		if child.Key.Text == names[0] {
			return child.Get(names[1:]...)
		}
	}
	return nil
}

// Str returns the text of the scalar at a path, or "".
func (v *Value) Str(names ...string) string {
	if v = v.Get(names...); v == nil {
		return ""
	}
	return v.Text
}

// All returns the children of the object or array at a path.
func (v *Value) All(names ...string) []*Value {
	if v = v.Get(names...); v == nil {
		return nil
	}
	return v.children
}

// Equal reports whether two values have the same content, whatever their layout and the order of their names.
func (v *Value) Equal(other *Value) bool {
	if v == nil || other == nil {
		return v == other
	}
	switch {
	case v.Kind != other.Kind || len(v.children) != len(other.children):
		return false
	case v.Kind == Scalar:
		return v.Text == other.Text
	case v.Kind == Array:
		return slices.EqualFunc(v.children, other.children, (*Value).Equal)
	}
	return !slices.ContainsFunc(v.children, func(child *Value) bool { return !child.Equal(other.Get(child.Key.Text)) })
}

// Parse sets f.Root. The name of the file decides the format. An error names the file and the line.
func (f *File) Parse() (err error) {
	if f.Root != nil {
		return nil
	}
	var root *Value
	switch base, ext := path.Base(f.Path), strings.ToLower(path.Ext(f.Path)); {
	case base == "deno.json", base == "deno.jsonc", base == "jsr.json", base == "jsr.jsonc":
		root, err = f.parseDenoJSON()
	case ext == ".jsonc", base == "bun.lock", base == "lerna.json":
		root, err = f.parseJSON(standardJSON(f.Text))
	case base == "package.json":
		root, err = f.parsePackageJSON()
	case ext == ".json":
		root, err = f.parseJSON(f.Text)
	case ext == ".yaml", ext == ".yml", ext == ".cff", base == "yarn.lock":
		root, err = f.parseYAML()
	case base == ".releaserc": // either format
		if root, err = f.parseJSON(f.Text); err != nil {
			root, err = f.parseYAML()
		}
	case ext == ".toml", ext == ".lock":
		root, err = f.parseTOML()
	case ext == ".properties", ext == ".cfg", ext == ".ini", ext == ".env":
		root = f.parseProperties()
	case ext == ".xml", strings.HasPrefix(strings.TrimSpace(f.Text), "<"):
		root, err = f.parseXML()
	default:
		err = fmt.Errorf("%s: is not a JSON, YAML, TOML, XML or properties file; use a pattern instead of a key", f.Path)
	}
	if err == nil {
		f.Root = root
	}
	return err
}

// Lookup parses the file and returns the only scalar at a dotted key such as "project.version". Names can contain dots.
// A number selects an element of an array, and "@name" an XML attribute.
func (f *File) Lookup(key string) (Span, error) {
	if err := f.Parse(); err != nil {
		return Span{}, err
	}
	dotted := strings.NewReplacer("[", ".", "]", "").Replace(strings.TrimPrefix(key, "$."))
	found := f.Root.find(dotted)
	switch {
	case len(found) == 0:
		return Span{}, fmt.Errorf("%s: has no key %q", f.Path, key)
	case len(found) > 1:
		return Span{}, found[0].Errorf("key %q is duplicated in line %d", key, found[1].Line())
	case found[0].Kind != Scalar:
		return Span{}, found[0].Errorf("key %q is not a string or a number", key)
	}
	return found[0].Span, nil
}

func (v *Value) find(key string) (found []*Value) {
	for i, child := range v.children {
		name := child.Key.Text
		if v.Kind == Array {
			name = strconv.Itoa(i)
		}
		if name == key {
			found = append(found, child)
		} else if rest, ok := strings.CutPrefix(key, name+"."); ok {
			found = append(found, child.find(rest)...)
		}
	}
	return found
}
