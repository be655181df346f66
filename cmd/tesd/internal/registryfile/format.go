package registryfile

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Format returns a JSON registry file for the packages of a checkout.
func Format(entities []fsm.Entity) []byte {
	all := make([]scanned, len(entities))
	for i := range entities {
		all[i] = scannedOf(&entities[i])
	}
	return readable(marshal(map[string][]scanned{"entities": all}))
}

func marshal(v any) []byte {
	text, err := json.Marshal(v, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		panic(err) // these types contain only strings
	}
	return text
}

// scanned is an entity without the fields that have their defaults.
type scanned struct {
	ID             string           `json:"id"`
	Scheme         string           `json:"scheme,omitzero"`
	CurrentVersion string           `json:"currentVersion"`
	Group          *string          `json:"group,omitzero"`
	Files          []scannedFile    `json:"files,omitempty"`
	DependsOn      []fsm.Dependency `json:"dependsOn,omitempty"`
}

type scannedFile struct {
	Path     string `json:"path"`
	Pattern  string `json:"pattern"`
	Required bool   `json:"required,omitzero"`
}

func scannedOf(e *fsm.Entity) scanned {
	s := scanned{ID: e.ID, CurrentVersion: e.CurrentVersion, Scheme: e.Scheme, Group: e.Group, DependsOn: e.DependsOn}
	for _, f := range e.Files {
		s.Files = append(s.Files, scannedFile{f.Path, f.Pattern, f.Required})
	}
	return s
}

// readable formats a registry file in JSON. Each file and each dependency has a line.
func readable(registry []byte) []byte {
	depth := 4
	if wire.IsArray(registry) {
		depth = 3
	}
	return append(appendLines(nil, jsontext.NewDecoder(bytes.NewReader(registry)), "\n", depth), '\n')
}

// appendLines appends the next value of d, with a line for each value in it down to a depth. What is deeper stays on one
// line. indent begins with a line break. The JSON must be valid.
func appendLines(dst []byte, d *jsontext.Decoder, indent string, depth int) []byte {
	if kind := d.PeekKind(); depth == 0 || kind != '{' && kind != '[' {
		value, _ := d.ReadValue()
		value = value.Clone()
		_ = value.Format(jsontext.SpaceAfterColon(true), jsontext.SpaceAfterComma(true))
		return append(dst, value...)
	}
	begin, _ := d.ReadToken()
	kind := begin.Kind()
	dst = append(dst, byte(kind))
	for before := ""; d.PeekKind() != '}' && d.PeekKind() != ']'; before = "," {
		dst = append(append(append(dst, before...), indent...), "  "...)
		if kind == '{' {
			name, _ := d.ReadValue()
			dst = append(append(dst, name...), ": "...)
		}
		dst = appendLines(dst, d, indent+"  ", depth-1)
	}
	end, _ := d.ReadToken()
	return append(append(dst, indent...), byte(end.Kind()))
}
