// Package apicheck compares HTTP traffic with an OpenAPI document, for tests. It reports responses with a status, a
// header or a field that the document lacks, and requests that were accepted although the document forbids them.
package apicheck

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing/iotest"

	"github.com/getkin/kin-openapi/openapi3"
)

// Document is an OpenAPI document. It is safe for concurrent use.
type Document struct{ *openapi3.T }

// Parse reads a document. It allows no unknown fields in responses either, because the server must describe all that it sends.
func Parse(raw []byte) (*Document, error) {
	t, err := openapi3.NewLoader().LoadFromData(raw)
	if err != nil {
		return nil, err
	}
	for _, schema := range t.Components.Schemas {
		schema.Value.AdditionalProperties.Has = new(false)
	}
	return &Document{t}, nil
}

// Transport checks everything that passes through it. It is safe for concurrent use if Base and Report are.
type Transport struct {
	Base     http.RoundTripper
	Document *Document
	Report   func(error) // is called for each mismatch
}

// RoundTrip sends a request and reads the whole response. A truncated response is not checked.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	var sent []byte
	if req.Body != nil && req.Body != http.NoBody {
		var err error
		sent, err = io.ReadAll(req.Body)
		if err = errors.Join(err, req.Body.Close()); err != nil {
			return nil, err
		}
		req = req.Clone(req.Context())
		req.Body = io.NopCloser(bytes.NewReader(sent))
	}
	resp, err := t.Base.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	received, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	resp.Body = io.NopCloser(io.MultiReader(bytes.NewReader(received), iotest.ErrReader(cmp.Or(err, io.EOF))))
	if err != nil {
		return resp, nil
	}
	if err := t.Document.check(req, sent, resp, received); err != nil {
		t.Report(fmt.Errorf("%s %s, status %d: %w", req.Method, req.URL.RequestURI(), resp.StatusCode, err))
	}
	return resp, nil
}

// check returns everything that differs from the document.
func (d *Document) check(req *http.Request, sent []byte, resp *http.Response, received []byte) error {
	item, variables := d.find(req.URL)
	method := req.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	var operation *openapi3.Operation
	var response *openapi3.ResponseRef
	switch {
	case (item == nil || req.URL.Path == "/") && resp.StatusCode == http.StatusNotFound: // the page is only for browsers
		response = d.Components.Responses["NotFound"]
	case item == nil:
		return errors.New("the document has no such path")
	case item.GetOperation(method) == nil && resp.StatusCode == http.StatusMethodNotAllowed:
		response = d.Components.Responses["MethodNotAllowed"]
	case item.GetOperation(method) == nil:
		return errors.New("the document has no such method")
	default:
		operation = item.GetOperation(method)
		response = operation.Responses.Status(resp.StatusCode)
	}
	if response == nil {
		return errors.New("the document does not have this status")
	}
	err := checkResponse(response.Value, req.Method, resp, received)
	if operation != nil && resp.StatusCode < http.StatusBadRequest { // what to refuse is up to the server
		err = errors.Join(err, checkRequest(operation, req, variables, sent))
	}
	return err
}

// find returns the path of a URL, and what its variables stand for.
func (d *Document) find(u *url.URL) (*openapi3.PathItem, map[string]string) {
	if u.Path == "/" {
		return d.Paths.Value("/"), nil
	}
	segments := strings.Split(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
	for i, s := range segments {
		s, err := url.PathUnescape(s)
		if err != nil || s == "" || s == "." || s == ".." {
			return nil, nil // the server refuses unclean paths
		}
		segments[i] = s
	}
	for _, template := range d.Paths.InMatchingOrder() {
		item := d.Paths.Value(template)
		if variables, ok := match(strings.Split(template[1:], "/"), segments, hasSlashes(item)); ok {
			return item, variables
		}
	}
	return nil, nil
}

// hasSlashes returns whether the last variable of a path may contain slashes.
func hasSlashes(item *openapi3.PathItem) bool {
	for _, o := range item.Operations() {
		for _, p := range o.Parameters {
			if p.Value.Extensions["x-slashes"] == true {
				return true
			}
		}
	}
	return false
}

func match(template, segments []string, slashes bool) (variables map[string]string, ok bool) {
	if last := len(template) - 1; slashes && len(segments) > len(template) {
		segments = append(slices.Clone(segments[:last]), strings.Join(segments[last:], "/"))
	}
	if len(segments) != len(template) {
		return nil, false
	}
	variables = make(map[string]string)
	for i, want := range template {
		if name, ok := strings.CutPrefix(want, "{"); ok {
			variables[strings.TrimSuffix(name, "}")] = segments[i]
		} else if want != segments[i] {
			return nil, false
		}
	}
	return variables, true
}

func checkResponse(r *openapi3.Response, method string, resp *http.Response, body []byte) error {
	var found []error
	headers := make(map[string]*openapi3.Header)
	for name, h := range r.Headers {
		name = http.CanonicalHeaderKey(name)
		if headers[name] = h.Value; h.Value.Required && resp.Header[name] == nil {
			found = append(found, fmt.Errorf("header %s is missing", name))
		}
	}
	for name, values := range resp.Header {
		if h := headers[name]; h != nil {
			found = append(found, checkText("header "+name, &h.Parameter, values))
		} else if name != "Content-Length" && name != "Content-Type" && name != "Date" {
			found = append(found, fmt.Errorf("the document does not have header %s", name))
		}
	}
	if len(r.Content) == 0 {
		if len(body) > 0 {
			found = append(found, errors.New("there is a body"))
		}
		return errors.Join(found...)
	}
	media, _, err := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	switch content := r.Content[media]; {
	case err != nil || content == nil:
		found = append(found, fmt.Errorf("the document does not have the media type %q", media))
	case method == http.MethodHead:
	case media == "application/json":
		found = append(found, checkJSON(content.Schema, body))
	default:
		found = append(found, content.Schema.Value.VisitJSON(string(body)))
	}
	return errors.Join(found...)
}

func checkRequest(o *openapi3.Operation, req *http.Request, variables map[string]string, body []byte) error {
	given := make(map[string][]string)
	for name, value := range variables {
		given["path "+name] = []string{value}
	}
	for name, values := range req.URL.Query() {
		given["query "+name] = values
	}
	var found []error
	for _, p := range o.Parameters {
		key := p.Value.In + " " + p.Value.Name
		values := given[key]
		delete(given, key)
		if p.Value.In == "header" {
			values = req.Header.Values(p.Value.Name)
		}
		if values != nil {
			found = append(found, checkText(key, p.Value, values))
		} else if p.Value.Required {
			found = append(found, fmt.Errorf("%s is missing", key))
		}
	}
	for key := range given {
		found = append(found, fmt.Errorf("the document does not have %s", key))
	}
	switch {
	case o.RequestBody != nil && (o.RequestBody.Value.Required || len(body) > 0):
		found = append(found, checkJSON(o.RequestBody.Value.Content["application/json"].Schema, body))
	case o.RequestBody == nil && len(body) > 0 && req.Method != http.MethodGet && req.Method != http.MethodHead: // where a body means nothing
		found = append(found, errors.New("the document does not have a body"))
	}
	return errors.Join(found...)
}

// checkText checks a parameter or a header.
func checkText(what string, p *openapi3.Parameter, values []string) error {
	if items := p.Schema.Value.Items; items != nil { // the parameter may be repeated
		var err error
		for _, value := range values {
			err = errors.Join(err, checkText(what, &openapi3.Parameter{Schema: items}, []string{value}))
		}
		return err
	}
	if len(values) != 1 {
		return fmt.Errorf("%s is given %d times", what, len(values))
	}
	var given any = values[0]
	if t := p.Schema.Value.Type; t.Is("integer") || t.Is("boolean") {
		if err := json.Unmarshal([]byte(values[0]), &given); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	if err := p.Schema.Value.VisitJSON(given, openapi3.DisableSchemaErrorDetails()); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func checkJSON(schema *openapi3.SchemaRef, body []byte) error {
	var v any
	if err := json.Unmarshal(body, &v); err != nil {
		return fmt.Errorf("body: %w", err)
	}
	if err := schema.Value.VisitJSON(v, openapi3.MultiErrors(), openapi3.DisableSchemaErrorDetails()); err != nil {
		return fmt.Errorf("body: %w", err)
	}
	return nil
}
