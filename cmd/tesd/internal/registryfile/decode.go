package registryfile

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/wire"
	"go.yaml.in/yaml/v4"
)

// Decode passes a JSON or YAML file to read as JSON, and returns the errors of both steps with their positions.
func Decode(text []byte, read func(json []byte, f *wire.Faults)) Report {
	return new(file).decode(text, read)
}

// file is a parsed file. YAML is converted to JSON, so that both formats get the same checks.
type file struct {
	list        string // the path of a top-level array
	hasEntities bool   // it is a registry or one entity, in which an optional field may be empty
	partial     bool   // entities may omit what the registry has already
	text        []byte
	format      textfile.Format
	isYAML      bool
	json        []byte
	yaml        *yaml.Node // the document; nil for JSON
	faults      wire.Faults
	places      map[string]textfile.Place // the paths to locate
}

func (f *file) decode(raw []byte, read func([]byte, *wire.Faults)) Report {
	var err error
	if f.text, f.format, err = textfile.Decode(raw); err != nil {
		f.faults.Add("", "%v", err)
	} else if f.parse(f.text) {
		read(f.json, &f.faults)
	}
	r := Report{Warnings: []Finding{}, Info: []Finding{}}
	for problem, place := range f.faults.All() {
		message := "the file " + problem.Message
		if problem.Path != "" {
			message = problem.Path + ": " + problem.Message
		}
		r.Errors = append(r.Errors, Finding{client.Finding{Code: Malformed, Message: message}, place.Line, place.Column, problem.Path})
	}
	f.locate(r.Errors)
	for i, found := range r.Errors {
		if f.isYAML {
			r.Errors[i].Message = yamlfile.Explain(found.Message, f.text, found.Line)
		}
	}
	slices.SortStableFunc(r.Errors, func(a, b Finding) int { return cmp.Or(a.Line-b.Line, a.Column-b.Column) })
	return r
}

// parse reports whether the file can be read. The reader checks the syntax of JSON.
func (f *file) parse(text []byte) bool {
	if f.isYAML = !isJSON(text); !f.isYAML {
		f.json = text
		return true
	}
	if what := wire.OtherFormat(text); what != "" {
		f.faults.Add("", "%s", what)
		return false
	}
	if isTooLongForYAML(text) {
		f.faults.Add("", "has too many lines or values for YAML (the limit is 1,500,000); use JSON")
		return false
	}
	documents, err := parseYAML(text)
	switch invalid, _ := errors.AsType[*yamlfile.Error](err); {
	case err != nil:
		f.faults.AddAt(invalid.Place, "", "%s", invalid.Message)
	case len(documents) == 0:
		f.faults.Add("", "has no content, only comments")
	case documents[0].Content[0].Kind == yaml.ScalarNode:
		f.faults.AddAt(yamlfile.Position(documents[0]), "", "is plain text; it must be JSON or YAML (tesd writes JSON with -o json)")
	case len(documents) > 1:
		f.faults.AddAt(yamlfile.Position(documents[1]), "", "has a second YAML document after ---; use a single list")
	default:
		f.yaml = documents[0]
		f.json = f.appendJSON(nil, f.yaml.Content[0], nil)
	}
	return f.yaml != nil
}

// parseYAML returns the documents of a file, except for empty ones. Templates often end with "---".
func parseYAML(text []byte) ([]*yaml.Node, error) {
	documents, err := yamlfile.Parse(text)
	isEmpty := func(document *yaml.Node) bool { return isNull(document.Content[0]) && document.Content[0].Value == "" }
	return slices.DeleteFunc(documents, isEmpty), err
}

func isNull(n *yaml.Node) bool { return yamlfile.Resolve(n).ShortTag() == "!!null" }

// omits reports whether a member of the object at path counts as absent, because it is an optional field without a value. An
// unknown key without a value remains an error, since it is often the rest of a text with a comma.
func (f *file) omits(path []byte, key, value *yaml.Node) bool {
	return f.hasEntities && isNull(value) && !f.isLabels(path) && wire.IsOptionalInEntity(key.Value)
}

// isLabels reports whether the object at path has the labels of an entity.
func (f *file) isLabels(path []byte) bool {
	return f.hasEntities && bytes.HasSuffix(path, []byte("labels"))
}

// asText turns an unquoted value into the text that was written, so that 1.10 does not become a number. A missing value stays
// null, and a value with an explicit tag keeps it.
func asText(n *yaml.Node) *yaml.Node {
	plain := *yamlfile.Resolve(n)
	if plain.Kind != yaml.ScalarNode || plain.Style != 0 || plain.Value == "" {
		return n
	}
	plain.Tag = "!!str"
	return &plain
}

// appendJSON appends the YAML value at path as JSON, and records the positions that f.places asks for. An invalid value
// becomes null.
func (f *file) appendJSON(dst []byte, n *yaml.Node, path []byte) []byte {
	if _, wanted := f.places[string(path)]; wanted {
		f.places[string(path)] = yamlfile.Position(n)
	}
	n = yamlfile.Resolve(n)
	switch tag := n.ShortTag(); {
	case n.Kind == yaml.SequenceNode:
		if path == nil {
			path = []byte(f.list)
		}
		dst = append(dst, '[')
		for i, element := range n.Content {
			dst = append(f.appendJSON(dst, element, wire.AppendIndex(path, i)), ',')
		}
		return append(bytes.TrimSuffix(dst, []byte(",")), ']')
	case n.Kind == yaml.MappingNode:
		dst = append(dst, '{')
		for key, value := range yamlfile.Members(n) {
			if f.omits(path, key, value) {
				continue
			}
			dst, _ = jsontext.AppendQuote(dst, key.Value) // it is valid UTF-8
			if f.isLabels(path) {
				value = asText(value)
			}
			dst = append(f.appendJSON(append(dst, ':'), value, wire.AppendName(path, key.Value)), ',')
		}
		return append(bytes.TrimSuffix(dst, []byte(",")), '}')
	case tag == "!!str", tag == "!!timestamp": // a date may be a version
		dst, _ = jsontext.AppendQuote(dst, n.Value)
		return dst
	case tag == "!!bool" && (strings.EqualFold(n.Value, "true") || strings.EqualFold(n.Value, "false")):
		return append(dst, strings.ToLower(n.Value)...)
	case tag == "!!int", tag == "!!float":
		if number := jsontext.Value(n.Value); number.IsValid() && number.Kind() == '0' {
			return append(dst, number...)
		}
		f.faults.AddAt(yamlfile.Position(n), string(path), "is a number that programs read differently; put it in quotes, or write a plain decimal number")
	case tag != "!!null":
		f.faults.AddAt(yamlfile.Position(n), string(path), "has the tag %s, which is not supported", wire.Shorten(tag))
	}
	return append(dst, "null"...)
}

// locate fills in the positions that findings lack. A missing value gets the position of its closest ancestor.
func (f *file) locate(findings []Finding) {
	if len(findings) == 0 || f.json == nil {
		return
	}
	parent := func(path string) string { return path[:max(0, strings.LastIndexAny(path, ".["))] }
	f.places = map[string]textfile.Place{"": {Line: 1, Column: 1}}
	for _, found := range findings {
		for path := found.path; path != ""; path = parent(path) {
			f.places[path] = textfile.Place{}
		}
	}
	if f.yaml != nil {
		f.appendJSON(nil, f.yaml.Content[0], nil)
	} else {
		wire.Locate(f.json, f.list, f.places)
	}
	for i := range findings {
		for path := findings[i].path; findings[i].Line == 0; path = parent(path) {
			findings[i].Line, findings[i].Column = f.places[path].Line, f.places[path].Column
		}
	}
}
