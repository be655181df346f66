package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"go.yaml.in/yaml/v4"
)

// A decoder converts YAML nodes and collects the errors.
type decoder struct {
	file string
	errs []error
}

// fields maps the keys of an object to the functions that decode their values.
type fields map[string]func(*yaml.Node)

func (d *decoder) errorf(n *yaml.Node, format string, args ...any) {
	d.errs = append(d.errs, fmt.Errorf("%s:%d: %s", d.file, n.Line, fmt.Sprintf(format, args...)))
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

func (d *decoder) mapping(n *yaml.Node, member func(key, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		if !isNull(n) {
			d.errorf(n, `expected a mapping, such as "key: value"`)
		}
		return
	}
	seen := make(map[string]bool)
	for key, value := range yamlfile.Members(n) {
		if seen[key.Value] {
			d.errorf(key, "key %q is duplicated", key.Value)
		}
		seen[key.Value] = true
		member(key, yamlfile.Resolve(value))
	}
}

func (d *decoder) object(n *yaml.Node, known fields) {
	d.mapping(n, func(key, value *yaml.Node) {
		switch decode := known[key.Value]; {
		case key.Value == "token":
			d.errorf(key, `unknown key "token": this file holds no secrets; use "tesd login" or TESD_TOKEN`)
		case decode == nil:
			d.errorf(key, "unknown key %q; the keys are %s", key.Value, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		case !isNull(value):
			decode(value)
		}
	})
}

func list[T any](d *decoder, n *yaml.Node, decode func(*yaml.Node) T) (items []T) {
	if n.Kind != yaml.SequenceNode {
		d.errorf(n, "expected a list, such as [a, b]")
		return nil
	}
	for _, item := range n.Content {
		items = append(items, decode(yamlfile.Resolve(item)))
	}
	return items
}

func (d *decoder) string(n *yaml.Node) string {
	if n.Kind != yaml.ScalarNode || n.Value == "" {
		d.errorf(n, "expected a non-empty string; quote text that begins with !, { or [")
	}
	return n.Value
}

// checked returns a string that check accepts.
func (d *decoder) checked(n *yaml.Node, check func(string) error) string {
	if err := check(d.string(n)); err != nil && n.Value != "" {
		d.errorf(n, "%v", err)
	}
	return n.Value
}

func (d *decoder) bool(n *yaml.Node) bool {
	if n.ShortTag() != "!!bool" {
		d.errorf(n, "expected true or false")
	}
	return strings.EqualFold(n.Value, "true")
}
