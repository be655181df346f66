package config

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A Setting is a value that tesd proposes for tesd.yaml, together with the reason for it.
type Setting struct {
	Key      []string // such as packages, ui, tag
	Value    any      // of the type of the field, or of its elements if Item is set
	Item     bool     // the value is added to a list
	Evidence string   // one sentence
	Weak     bool     // a person must decide, so it has no effect and is written as a comment
	Follows  string   // the top-level key of another weak setting; the two are one decision, and so one block of comments
}

// String returns the setting on one line, such as "packages.ui.release: false".
func (s Setting) String() string {
	value := flow(reflect.ValueOf(s.Value))
	if s.Item {
		value = "[" + value + "]"
	}
	return strings.Join(s.Key, ".") + ": " + value
}

// Check returns an error if the file could not have the value of the setting.
func (s Setting) Check() error {
	s.Weak = false
	c, err := Parse(FileName, []byte(insert("", group([]Setting{s}))))
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		_, reason, _ := strings.Cut(first, ": ") // after the position
		return errors.New(reason)
	}
	if c.habits != nil {
		return errors.New(c.habits[0].Advice)
	}
	return nil
}

// With returns a copy of c that also has the settings, except the weak ones and those for keys that have a value.
func (c *Config) With(settings ...Setting) *Config {
	merged := *c
	cloned := make(map[string]bool)
	for _, s := range settings {
		if !s.Weak && !merged.Has(s) {
			set(reflect.ValueOf(&merged).Elem(), s, 0, cloned)
		}
	}
	return &merged
}

// set stores a setting below v, which is the value of the first depth parts of its key. To leave the original [Config]
// unchanged, it replaces each map by a clone, and notes the keys of these in cloned.
func set(v reflect.Value, s Setting, depth int, cloned map[string]bool) {
	switch value := reflect.ValueOf(s.Value); {
	case depth < len(s.Key) && v.Kind() == reflect.Struct:
		f, _ := fieldByKey(v.Type(), s.Key[depth])
		set(v.FieldByIndex(f.Index), s, depth+1, cloned)
	case depth < len(s.Key):
		if key := joinKey(s.Key[:depth]); !cloned[key] {
			clone := reflect.MakeMap(v.Type())
			for name, entry := range v.Seq2() {
				clone.SetMapIndex(name, entry)
			}
			v.Set(clone)
			cloned[key] = true
		}
		name, entry := reflect.ValueOf(s.Key[depth]), reflect.New(v.Type().Elem()).Elem()
		if old := v.MapIndex(name); old.IsValid() {
			entry.Set(old)
		}
		set(entry, s, depth+1, cloned)
		v.SetMapIndex(name, entry)
	case s.Item:
		v.Set(reflect.Append(v.Slice3(0, v.Len(), v.Len()), value.Convert(v.Type().Elem())))
	default:
		v.Set(value.Convert(v.Type()))
	}
}

// Has reports whether c has a value for the key of a setting, whichever that value is. For a list, it reports whether the
// list has the item.
func (c *Config) Has(s Setting) bool {
	if !s.Item && c.lines[joinKey(s.Key)] > 0 {
		return true
	}
	v := c.valueOf(s.Key)
	if !v.IsValid() {
		return false
	}
	if !s.Item {
		return !v.IsZero()
	}
	for _, item := range v.Seq2() {
		if flow(item) == flow(reflect.ValueOf(s.Value)) {
			return true
		}
	}
	return false
}

// Contradicts reports whether c has another value for the key of a setting that is not an item.
func (c *Config) Contradicts(s Setting) bool {
	return c.Has(s) && flow(c.valueOf(s.Key)) != flow(reflect.ValueOf(s.Value))
}

// valueOf returns the value of a key, or the zero Value if a map lacks a part of the key.
func (c *Config) valueOf(key []string) reflect.Value {
	v := reflect.ValueOf(c).Elem()
	for _, name := range key {
		if v.Kind() == reflect.Struct {
			f, _ := fieldByKey(v.Type(), name)
			v = v.FieldByIndex(f.Index)
		} else if v = v.MapIndex(reflect.ValueOf(name)); !v.IsValid() {
			break
		}
	}
	return v
}

// parent returns the key of the mapping or the list that gets the line of the setting.
func (s Setting) parent() []string {
	if s.Item {
		return s.Key
	}
	return s.Key[:len(s.Key)-1]
}

// line returns the setting as a line of YAML, without indentation.
func (s Setting) line() string {
	if s.Item {
		return "- " + flow(reflect.ValueOf(s.Value))
	}
	return scalar(s.Key[len(s.Key)-1]) + ": " + flow(reflect.ValueOf(s.Value))
}

// flow returns a value in the flow style of YAML, without its zero fields.
func flow(v reflect.Value) string {
	var parts []string
	switch v.Kind() {
	case reflect.Pointer:
		return flow(v.Elem())
	case reflect.String:
		return scalar(v.String())
	case reflect.Slice:
		for _, item := range v.Seq2() {
			parts = append(parts, flow(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case reflect.Map:
		table := v.Interface().(map[string]string)
		for _, name := range slices.Sorted(maps.Keys(table)) {
			parts = append(parts, scalar(name)+": "+scalar(table[name]))
		}
	case reflect.Struct:
		for _, f := range keyedFields(v.Type()) {
			if field := v.FieldByIndex(f.Index); !field.IsZero() {
				parts = append(parts, keyOf(f)+": "+flow(field))
			}
		}
		if hasShorthand(v.Type()) && len(parts) == 1 && !v.Field(0).IsZero() {
			return flow(v.Field(0))
		}
	default:
		return fmt.Sprint(v.Interface())
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

var (
	plainScalar = lazyregexp.New(`^(https?://[\w.:-]+/|\.?[A-Za-z_])[\w./-]*\w$|^[A-Za-z]$`)
	keyword     = lazyregexp.New(`(?i)^(null|true|y|n|yes|no|on|off|\.inf|\.nan)$`) // but not [Off]
)

// scalar returns a string in YAML, with quotes only where a reader needs them.
func scalar(text string) string {
	printable := !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
	switch {
	case plainScalar.MatchString(text) && !keyword.MatchString(text):
		return text
	case printable && strings.ContainsAny(text, `\"`):
		return "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
	return strconv.Quote(text)
}
