package config

import (
	"reflect"
	"strings"
)

// Schema returns a JSON Schema of tesd.yaml, as a value for encoding/json.
func Schema() map[string]any {
	schema := schemaOf(reflect.TypeFor[Config](), "")
	schema["$schema"], schema["title"] = "https://json-schema.org/draft/2020-12/schema", FileName
	allowNull(schema)
	return schema
}

// schemaOf describes the values of a type. tag is that of the enclosing field.
func schemaOf(t reflect.Type, tag reflect.StructTag) map[string]any {
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem(), tag)
	case reflect.Bool:
		return map[string]any{"type": "boolean"}
	case reflect.Slice:
		schema := map[string]any{"type": "array", "items": schemaOf(t.Elem(), tag)}
		if tag.Get("empty") != "" {
			schema["minItems"] = 1
		}
		return schema
	case reflect.Map:
		entry := schemaOf(t.Elem(), tag)
		if t.Elem().Kind() == reflect.Struct {
			allowNull(entry)
		}
		return map[string]any{"type": "object", "additionalProperties": entry}
	case reflect.Struct:
		return objectSchema(t)
	}
	if choices := tag.Get("enum"); choices != "" {
		var values []any
		for choice := range strings.FieldsSeq(choices) {
			values = append(values, choice)
		}
		if tag.Get("or") == Off {
			return map[string]any{"type": []string{"string", "boolean"}, "enum": append(values, true, false)}
		}
		return map[string]any{"type": "string", "enum": values}
	}
	if tag.Get("or") == Off {
		return map[string]any{"type": []string{"string", "boolean"}, "minLength": 1}
	}
	return map[string]any{"type": "string", "minLength": 1}
}

// allowNull lets a schema accept a key without a value, which is what remains when all below it is commented out.
func allowNull(schema map[string]any) {
	switch types := schema["type"].(type) {
	case string:
		schema["type"] = []string{types, "null"}
	case []string:
		schema["type"] = append(types, "null")
	}
	if values, ok := schema["enum"].([]any); ok {
		schema["enum"] = append(values, nil)
	}
}

func objectSchema(t reflect.Type) map[string]any {
	properties := make(map[string]any)
	for _, f := range keyedFields(t) {
		property := schemaOf(f.Type, f.Tag)
		allowNull(property)
		property["description"] = f.Tag.Get("doc")
		properties[keyOf(f)] = property
	}
	schema := map[string]any{"type": "object", "properties": properties, "additionalProperties": false}
	if hasShorthand(t) {
		schema["type"] = []string{"object", "string", "boolean"}
	}
	return schema
}
