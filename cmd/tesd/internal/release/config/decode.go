package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/internal/text/phrase"
	"go.yaml.in/yaml/v4"
)

// A decoder converts YAML nodes to the values of a [Config], and collects the errors.
type decoder struct {
	file  string
	text  []byte
	lines map[string]int
	order map[string]int
	errs  []error

	habits []Habit
}

func (d *decoder) errorf(n *yaml.Node, format string, args ...any) {
	message := yamlfile.Explain(fmt.Sprintf(format, args...), d.text, n.Line)
	d.errs = append(d.errs, fmt.Errorf("%s:%d: %s", d.file, n.Line, message))
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }
func isBool(n *yaml.Node) bool { return n.ShortTag() == "!!bool" }

// keyedFields returns the fields of a struct that are settings.
func keyedFields(t reflect.Type) []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return keyOf(f) == "" })
}

func keyOf(f reflect.StructField) string { return f.Tag.Get("key") }

// fieldByKey returns the field of a struct that has a key.
func fieldByKey(t reflect.Type, key string) (reflect.StructField, bool) {
	for f := range t.Fields() {
		if key != "" && keyOf(f) == key {
			return f, true
		}
	}
	return reflect.StructField{}, false
}

// hasShorthand reports whether the file can give a struct as the value of its first field alone.
func hasShorthand(t reflect.Type) bool { return t == reflect.TypeFor[Changelog]() }

// decode stores a node in v. tag is that of the enclosing field, and key is the path of the node.
func (d *decoder) decode(n *yaml.Node, v reflect.Value, tag reflect.StructTag, key []string) {
	before := len(d.errs)
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		d.decode(n, v.Elem(), tag, key)
	case reflect.Bool:
		if !isBool(n) {
			d.errorf(n, "expected true or false")
		}
		v.SetBool(strings.EqualFold(n.Value, "true"))
	case reflect.String:
		v.SetString(d.string(n, tag, key))
		if canBeOff := tag.Get("or") == Off; v.Interface() == TagFormat(Off) && !canBeOff {
			d.errorf(n, "%v", errNoVersion)
		}
		if advice := habitAdvice(n.Value, v.Type(), tag); advice != "" {
			d.habits = append(d.habits, Habit{Key: key[len(key)-1], Value: v.String(), Line: n.Line, Advice: advice})
		}
	case reflect.Slice:
		d.list(n, v, tag, key)
	case reflect.Map:
		d.table(n, v, tag, key)
	case reflect.Struct:
		d.object(n, v, key)
	}
	if c, ok := v.Interface().(checker); ok && len(d.errs) == before {
		if err := c.check(); err != nil {
			d.errorf(n, "%v", err)
		}
	}
}

func (d *decoder) string(n *yaml.Node, tag reflect.StructTag, key []string) string {
	startsWithTag := strings.HasPrefix(n.Tag, "!") && !strings.HasPrefix(n.ShortTag(), "!!") // YAML would drop the first word
	if n.Kind != yaml.ScalarNode || n.Value == "" || startsWithTag {
		d.errorf(n, "expected a non-empty string; quote text that begins with !, { or [")
		return ""
	}
	if tag.Get("or") == Off {
		switch strings.ToLower(n.Value) {
		case Off:
			return Off
		case "true":
			if isBool(n) { // the default; in quotes, it is text, such as the name of a command
				return ""
			}
		case "yes", "no", "on", "off": // YAML 1.1 reads these as booleans
			if key[0] != "prepare" { // it accepted any text before it could be turned off
				d.errorf(n, "write true or false instead of %s", n.Value)
				return ""
			}
		}
	}
	if choices := strings.Fields(tag.Get("enum")); len(choices) > 0 && !slices.Contains(choices, n.Value) {
		d.errorf(n, "%s is %q; want %s", key[len(key)-1], n.Value, phrase.AnyOf(choices))
	}
	text, err := checkString(tag.Get("check"), n.Value)
	if err != nil {
		d.errorf(n, "%v", err)
	}
	return text
}

func (d *decoder) list(n *yaml.Node, v reflect.Value, tag reflect.StructTag, key []string) {
	if n.Kind != yaml.SequenceNode {
		example := "[a, b]"
		if v.Type().Elem().Kind() == reflect.Slice {
			example = "[[a, b]]"
		}
		d.errorf(n, "expected a list, such as %s", example)
		return
	}
	isName := func(item *yaml.Node) bool { return item.Kind == yaml.ScalarNode }
	if v.Type().Elem().Kind() == reflect.Slice && slices.ContainsFunc(n.Content, isName) {
		d.errorf(n, "expected a list of lists, such as [[a, b], [c, d]]; one list alone is written as [[a, b]]")
		return
	}
	if advice := tag.Get("empty"); advice != "" && len(n.Content) == 0 {
		d.errorf(n, "the list is empty; %s", advice)
	}
	for i, item := range n.Content {
		itemKey := append(slices.Clip(key), strconv.Itoa(i))
		d.lines[joinKey(itemKey)] = item.Line
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		d.decode(yamlfile.Resolve(item), v.Index(i), tag, itemKey)
	}
}

// table decodes a mapping whose keys are names that the user chooses.
func (d *decoder) table(n *yaml.Node, v reflect.Value, tag reflect.StructTag, key []string) {
	v.Set(reflect.MakeMap(v.Type()))
	d.mapping(n, key, func(name, value *yaml.Node, key []string) {
		entry := reflect.New(v.Type().Elem()).Elem()
		if _, err := checkString(tag.Get("names"), name.Value); err != nil {
			d.errorf(name, "%v", err)
		}
		d.decode(value, entry, tag, key)
		v.SetMapIndex(reflect.ValueOf(name.Value), entry)
	})
}

// object decodes a mapping whose keys are those of a struct.
func (d *decoder) object(n *yaml.Node, v reflect.Value, key []string) {
	if hasShorthand(v.Type()) && n.Kind == yaml.ScalarNode {
		d.decode(n, v.Field(0), v.Type().Field(0).Tag, key)
		return
	}
	if n.Kind != yaml.MappingNode && !isNull(n) {
		d.errorf(n, `expected a mapping, such as "key: value"; %s`, listKeys(v.Type()))
		return
	}
	d.mapping(n, key, func(name, value *yaml.Node, key []string) {
		switch f, ok := fieldByKey(v.Type(), name.Value); {
		case !ok:
			d.errorf(name, "unknown key %q%s", name.Value, suggestKey(v.Type(), name.Value))
		case !isNull(value):
			d.decode(value, v.FieldByIndex(f.Index), f.Tag, key)
		}
	})
}

func suggestKey(t reflect.Type, typed string) string {
	if typed == "token" {
		return `: this file holds no secrets; use "tesd login" or TESD_TOKEN`
	}
	outer, _, _ := strings.Cut(typed, ".")
	if _, ok := fieldByKey(t, outer); ok { // as messages name a setting
		return fmt.Sprintf("; write %q on a line of its own, and indent each further key below the one before", outer+":")
	}
	if _, ok := fieldByKey(reflect.TypeFor[Package](), typed); ok && t == reflect.TypeFor[Config]() {
		return "; it belongs below packages and the name of a package"
	}
	return cmp.Or(phrase.DidYouMean(typed, keysOf(t)), "; "+listKeys(t))
}

func keysOf(t reflect.Type) (keys []string) {
	for _, f := range keyedFields(t) {
		keys = append(keys, keyOf(f))
	}
	return keys
}

func listKeys(t reflect.Type) string { return "the keys are " + strings.Join(keysOf(t), ", ") }

func (d *decoder) mapping(n *yaml.Node, key []string, member func(name, value *yaml.Node, key []string)) {
	if n.Kind != yaml.MappingNode {
		if !isNull(n) {
			d.errorf(n, `expected a mapping, such as "key: value"`)
		}
		return
	}
	for name, value := range yamlfile.Members(n) {
		memberKey := append(slices.Clip(key), name.Value)
		if first := d.lines[joinKey(memberKey)]; first > 0 {
			d.errorf(name, "key %q is duplicated; merge it with the one in line %d", name.Value, first)
			continue
		}
		d.lines[joinKey(memberKey)], d.order[joinKey(memberKey)] = name.Line, len(d.order)+1
		member(name, yamlfile.Resolve(value), memberKey)
	}
}
