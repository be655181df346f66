package openapi

import (
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// formats returns the schemas that fields and parameters refer to by name. A format has a description only if all
// of its fields mean the same.
func formats() map[string]object {
	var kinds []string
	for _, k := range fsm.Kinds() {
		kinds = append(kinds, k.String())
	}
	revision := object{"type": "integer", "minimum": 0}
	lifecycle := described(enum("ERROR", "BLOCKED", "CREATED", "TERMINATED", "RUNNING"), "The first that holds: "+
		"ERROR if the node rejects writes, BLOCKED if it knows no leader, CREATED if the registry has no entities, "+
		"TERMINATED if the registry has been idle for alarm-timeout, which is harmless, and otherwise RUNNING.")
	return map[string]object{
		"string":         {"type": "string"},
		"strings":        {"type": "array", "items": object{"type": "string"}},
		"boolean":        {"type": "boolean"},
		"true":           described(object{"enum": []bool{true}}, "Tells a result from an error, in which it is false."),
		"false":          {"enum": []bool{false}},
		"revision":       revision,
		"revisionOrLast": {"anyOf": []object{revision, {"const": "last"}}},
		"pageSize":       {"type": "integer", "minimum": 1, "maximum": wire.MaxPage},
		"colour":         described(enum(wire.SuccessColour), "A constant color for clients of tesd's predecessor. Ignore it."),
		"entityType":     enum(fsm.EntityTypes()...),
		"kind":           enum(kinds...),
		"lifecycle":      lifecycle,
		"entityId":       matching("^[A-Za-z0-9@:._~+/-]{1,256}$"),
		"name":           matching("^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"),
		"preid":          matching("^[0-9A-Za-z.-]+$"),
		"sha256":         matching("^[0-9a-f]{64}$"),
		"keyId":          described(matching("^[0-9a-f]{16}$"), "Identifies the signing key, which changes with each rotation."),
		"idempotencyKey": matching("^[ -~]{1,255}$"),
		"etags":          matching(`^(\*|(W/)?".*")$`),
	}
}

func described(schema object, description string) object {
	schema["description"] = description
	return schema
}

func matching(pattern string) object { return object{"type": "string", "pattern": pattern} }

func enum[T ~string](values ...T) object {
	list := make([]any, len(values))
	for i, v := range values {
		list[i] = v
	}
	return object{"type": "string", "enum": list}
}

// format returns a copy of the shared schema with that name. Any other name is a list of allowed strings, separated by "|".
func (d *document) format(name string) object {
	if schema, ok := d.formats[name]; ok {
		return maps.Clone(schema)
	}
	return enum(strings.Split(name, "|")...)
}

// closed is the keyword that forbids unknown fields. It is set only on types that never appear in a response, because a
// release can add fields to responses.
const closed = "additionalProperties"

// The values of the request argument of schema.
const inRequest, inResponse = true, false

// schema returns the schema of a type in a request or a response. Structs become components of the document.
func (d *document) schema(t reflect.Type, request bool) object {
	switch t {
	case reflect.TypeFor[client.Entity]():
		return d.schema(reflect.TypeFor[fsm.Entity](), request) // the same JSON, with descriptions
	case reflect.TypeFor[fsm.EntityType]():
		return d.format("entityType")
	case reflect.TypeFor[fsm.Strategy]():
		return enum(fsm.LinkedToParent, fsm.Independent)
	case reflect.TypeFor[map[string]string]():
		return object{"type": "object", "additionalProperties": d.format("string")}
	case reflect.TypeFor[[]byte]():
		return object{"type": "string", "contentEncoding": "base64"}
	case reflect.TypeFor[time.Time]():
		return object{"type": []string{"string", "integer"}}
	}
	switch t.Kind() {
	case reflect.String:
		if d.schemas[t.Name()] != nil { // an enumeration; see addEnums
			return ref("schemas", t.Name())
		}
		return d.format("string")
	case reflect.Bool:
		return d.format("boolean")
	case reflect.Uint64:
		return d.format("revision")
	case reflect.Int, reflect.Int64:
		return object{"type": "integer"}
	case reflect.Map:
		return object{"type": "object"}
	case reflect.Pointer:
		return d.schema(t.Elem(), request)
	case reflect.Slice:
		array := object{"type": "array", "items": d.schema(t.Elem(), request)}
		if request {
			array["maxItems"] = wire.MaxElements(t.Elem())
		}
		return array
	case reflect.Struct:
		name := strings.ToUpper(t.Name()[:1]) + t.Name()[1:]
		if request && t.PkgPath() == reflect.TypeFor[fsm.Entity]().PkgPath() {
			name = "New" + name // in responses, the fields with a default are required
		}
		if d.schemas[name] == nil {
			d.schemas[name] = d.object(t, request)
		} else if !request && d.schemas[name][closed] != nil { // the type was first seen in a request
			delete(d.schemas[name], closed)
			d.object(t, request) // called only to remove the keyword from the types of its fields
		}
		return ref("schemas", name)
	}
	panic("openapi: no schema for " + t.String())
}

// object returns the schema of a struct. Defaults appear only in descriptions: openapi-typescript makes a property
// with the keyword "default" required, even in a request.
func (d *document) object(t reflect.Type, request bool) object {
	properties, required := object{}, []string{}
	for _, f := range reflect.VisibleFields(t) {
		name, optional := strings.CutSuffix(f.Tag.Get("json"), ",omitzero")
		if name == "" || name == "-" {
			continue
		}
		fallback, hasDefault := f.Tag.Lookup("default")
		if !optional && !(request && hasDefault) {
			required = append(required, name)
		}
		property := d.schema(f.Type, request)
		if format := f.Tag.Get("format"); format != "" {
			maps.Copy(property, d.format(format))
		}
		if f.Type.Kind() == reflect.Pointer && !optional {
			property["type"] = []any{property["type"], "null"}
			if values, ok := property["enum"].([]any); ok {
				property["enum"] = append(values, nil)
			}
		}
		if doc := f.Tag.Get("doc"); request && fallback != "" {
			property["description"] = doc + " Default: " + fallback + "."
		} else if doc != "" {
			property["description"] = doc
		}
		properties[name] = property
	}
	schema := object{"type": "object", "properties": properties, "required": required}
	if request {
		schema[closed] = false
	}
	return schema
}
