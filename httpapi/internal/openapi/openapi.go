// Package openapi generates the OpenAPI document of the HTTP API.
//
// Each part of the API is described where it is defined: an operation in the route table, a parameter in the function
// that parses it, and a field in its struct tags:
//
//	json     the name; with omitzero, the field is optional
//	doc      the description; required unless the format has one
//	default  makes the field optional in requests only, and describes its default value
//	format   the name of a shared schema (see formats), or the allowed strings, separated by "|"
//
// A framework that serves from its own description would also decode the requests, and would not report every
// validation error with its path.
package openapi

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/wire"
)

// An Operation describes a route. Lists of headers, media types and error codes are separated by spaces.
type Operation struct {
	Method, Path, ID, Tag string
	Doc                   string // the first sentence is the summary

	Parameters   []Parameter
	Body, Result reflect.Type // the JSON of the request and of the response, or nil
	Media        string       // the response's media types other than JSON
	Status       int          // of a success; 0 means 200
	Conditional  bool         // the response can be 304
	Headers      string       // of a success, besides those of every response
	ErrorHeaders string       // the same for an error
	Errors       string
}

// A Parameter is a path parameter, a query parameter or a request header.
type Parameter struct {
	In, Name, Doc string
	Format        string // as in the struct tag
	Required      bool
}

// An Error describes the responses with one error code.
type Error struct {
	Status     int
	Outcome    client.Outcome
	RetryAfter bool
}

type object map[string]any

func ref(section, name string) object { return object{"$ref": "#/components/" + section + "/" + name} }

func jsonContent(schema object) object { return object{"application/json": object{"schema": schema}} }

type document struct {
	errors                  map[client.Code]Error
	paths, schemas, formats map[string]object
	responses               object
}

// Generate returns the document as JSON. It panics if an operation has an unknown error code or an unsupported type.
func Generate(version string, operations []Operation, errors map[client.Code]Error) ([]byte, error) {
	d := document{errors: errors, paths: map[string]object{}, schemas: map[string]object{}, formats: formats()}
	d.responses = object{
		"NotFound":         d.errorResponse("", client.CodeNotFound),
		"MethodNotAllowed": d.errorResponse("Allow", client.CodeMethodNotAllowed),
	}
	d.addEnums()
	d.schema(reflect.TypeFor[client.ErrorResponse](), inResponse)
	for _, o := range operations {
		d.add(o)
	}
	return json.Marshal(object{
		"openapi": "3.1.0",
		"info": object{
			"title": "tesd", "version": version, "summary": "Allocates version numbers from a replicated registry.",
			"description": "Routes under `/version` use the default registry; `/registries/{registry}/version` has the same routes " +
				"for any registry. `HEAD` works wherever `GET` does. An unknown path, or one with empty, `.` or `..` segments, " +
				"gets the response `NotFound`, and an unsupported method gets `MethodNotAllowed`.",
			"license": object{"name": "MIT", "identifier": "MIT"},
		},
		"servers":  []object{{"url": ".", "description": "The address that serves this document, including any path prefix."}},
		"security": []object{{"token": []string{}}, {}}, // anonymous callers may have permissions too
		"tags": []object{
			{"name": "registry", "description": "The entities, versions and transactions of a registry."},
			{"name": "cluster", "description": "Cluster-wide state and administration."},
			{"name": "node", "description": "The local state of a node. Available without a leader and during shutdown."},
		},
		"paths": d.paths,
		"components": object{"schemas": d.schemas, "headers": headers(), "responses": d.responses,
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}}},
	}, json.Deterministic(true))
}

// add describes an operation under each of its paths.
func (d *document) add(o Operation) {
	responses := object{}
	for status, response := range d.responsesOf(o) {
		name := o.ID + "." + strconv.Itoa(status)
		d.responses[name], responses[strconv.Itoa(status)] = response, ref("responses", name)
	}
	summary, description, _ := strings.Cut(o.Doc, ". ")
	describe := func(id, path string, more ...Parameter) {
		operation := object{
			"operationId": id, "tags": []string{o.Tag}, "summary": summary, "description": description,
			"parameters": d.parameters(o.Path, append(more, o.Parameters...)), "responses": responses,
		}
		if o.Body != nil {
			operation["requestBody"] = object{"required": wire.HasRequiredFields(o.Body), "content": jsonContent(d.schema(o.Body, inRequest))}
		}
		if d.paths[path] == nil {
			d.paths[path] = object{}
		}
		d.paths[path][strings.ToLower(o.Method)] = operation
	}
	path := strings.NewReplacer("...}", "}", "{$}", "").Replace(o.Path)
	registry := Parameter{In: "path", Name: "registry", Format: "name", Doc: "The registry id.", Required: true}
	describe(o.ID, path)
	if strings.HasPrefix(path, "/version/") {
		describe(o.ID+"OfRegistry", "/registries/{registry}"+path, registry)
	}
	if o.Status == http.StatusSwitchingProtocols { // a WebSocket can also be opened at /version/
		describe(o.ID+"AtRoot", "/version/")
		describe(o.ID+"OfRegistryAtRoot", "/registries/{registry}/version/", registry)
	}
}

func (d *document) parameters(path string, parameters []Parameter) (list []object) {
	for _, p := range parameters {
		o := object{"name": p.Name, "in": p.In, "description": p.Doc, "required": p.Required, "schema": d.format(p.Format)}
		if strings.HasSuffix(path, "{"+p.Name+"...}") {
			o["x-slashes"] = true // OpenAPI cannot express that a path parameter may contain slashes
		}
		list = append(list, o)
	}
	return list
}

// responsesOf returns the responses of an operation by status.
func (d *document) responsesOf(o Operation) map[int]object {
	content, text := object{}, object{"schema": d.format("string")}
	if o.Result != nil {
		content = jsonContent(d.schema(o.Result, inResponse))
	}
	for media := range strings.FieldsSeq(o.Media) {
		content[media] = text
	}
	all := map[int]object{cmp.Or(o.Status, http.StatusOK): {"description": "Success.", "headers": headerRefs(o.Headers), "content": content}}
	if o.Conditional {
		all[http.StatusNotModified] = object{"description": "The client's copy is current.", "headers": headerRefs(o.Headers)}
	}
	byStatus := make(map[int][]client.Code)
	for name := range strings.FieldsSeq(o.Errors) {
		e, ok := d.errors[client.Code(name)]
		if !ok {
			panic("openapi: unknown error code " + name)
		}
		byStatus[e.Status] = append(byStatus[e.Status], client.Code(name))
	}
	for status, codes := range byStatus {
		all[status] = d.errorResponse(o.ErrorHeaders, codes...)
		if status == http.StatusServiceUnavailable && o.Media != "" && o.Result != nil { // a failed readiness check
			all[status]["content"].(object)[o.Media] = text
		}
	}
	return all
}

// errorResponse describes a response with one of several codes of the same status.
func (d *document) errorResponse(headers string, codes ...client.Code) object {
	slices.Sort(codes)
	e := d.errors[codes[0]]
	if e.RetryAfter {
		headers += " Retry-After"
	}
	code := object{"properties": object{"code": object{"enum": slices.Compact(codes)}}}
	return object{
		"description": http.StatusText(e.Status) + ".", "headers": headerRefs(headers),
		"content": jsonContent(object{"allOf": []object{ref("schemas", "ErrorResponse"), {"properties": object{"error": code}}}}),
	}
}

// addEnums adds the string types that are components of their own.
func (d *document) addEnums() {
	codes := slices.Sorted(maps.Keys(d.errors))
	doc := "The reason for a failure. The outcome is `not_applied` instead of `unknown` if the node has not proposed the command. " +
		"It is `unknown` instead of `rejected` if the request's idempotency key is stored, but the node cannot return its result.\n"
	for _, code := range codes {
		doc += fmt.Sprintf("\n- `%s`: status %d, outcome `%s`", code, d.errors[code].Status, d.errors[code].Outcome)
	}
	d.schemas["Code"] = object{"type": "string", "enum": codes, "description": doc}
	d.schemas["Outcome"] = enum(client.OutcomeRejected, client.OutcomeNotApplied, client.OutcomeUnknown)
	d.schemas["Scope"] = enum(client.Major, client.Minor, client.Patch,
		client.Premajor, client.Preminor, client.Prepatch, client.Prerelease, client.Release, client.Next)
}

// headerRefs refers to the named headers and to those of every response.
func headerRefs(names string) object {
	all := object{}
	for name := range strings.FieldsSeq(names + " Tes-Request-Id Tes-Node Tes-Cluster Cache-Control") {
		all[name] = ref("headers", name)
	}
	return all
}

// headers describes the response headers. A required header is present in every response that lists it.
func headers() object {
	header := func(required bool, description, pattern string) object {
		return object{"description": description, "required": required, "schema": matching(pattern)}
	}
	return object{
		"Sec-Websocket-Version":   header(false, "The supported WebSocket version.", "^13$"),
		"ETag":                    header(true, "Identifies the content. It starts with the registry's revision.", `^"[0-9]+(-[0-9a-f]{32}(-[0-9A-Za-z]+)*)?"$`),
		"Tes-Revision":            header(false, "The registry's revision. Absent from an event stream that only reports an error.", "^[0-9]+$"),
		"X-Accel-Buffering":       header(false, "Disables response buffering in nginx.", "^no$"),
		"Content-Security-Policy": header(true, "Restricts what the page may load and connect to.", "^default-src 'none'; "),
		"Content-Encoding":        header(false, "Present if the request accepts gzip.", "^gzip$"),
		"Vary":                    header(true, "The request headers that the response depends on.", "^(Origin|Accept-Encoding)"),
		"X-Content-Type-Options":  header(true, "Disables content sniffing.", "^nosniff$"),
		"Tes-Applied-Index":       header(true, "The index of the last applied log entry.", "^[0-9]+$"),
		"Tes-State-Hash":          header(true, "The hash of the state.", "^[0-9a-f]{64}$"),
		"Tes-Request-Id":          header(true, "Identifies the request in the log.", "^.+$"),
		"Tes-Node":                header(true, "The id of the responding node.", "^.+$"),
		"Tes-Cluster":             header(false, "The cluster id. Absent until the cluster is bootstrapped.", "^[0-9a-f]{32}$"),
		"Cache-Control":           header(true, "Caches must revalidate the response.", "^no-cache$"),
		"Tes-Sig":                 header(false, "The signature of the transaction, if there was one.", "^[0-9a-f]{64}$"),
		"Tes-Missing-Contents":    header(false, "New versions without contents whose previous versions have some, as ENTITY@VERSION with spaces between. A long list is cut.", "^.+$"),
		"Idempotency-Replayed":    header(false, "This is the stored response to an earlier request with the same key.", "^true$"),
		"Retry-After":             header(true, "Seconds to wait before retrying.", "^[0-9]+$"),
		"Allow":                   header(true, "The methods that the route supports.", "^[A-Z]+(, [A-Z]+)*$"),
	}
}
