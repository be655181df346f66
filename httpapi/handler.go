package httpapi

import (
	"net/http"
	"reflect"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi/internal/openapi"
)

// A handler serves a route, and carries the part of its OpenAPI description that follows from the code.
type handler struct {
	openapi.Operation
	traits traits
	parse  func(*input) // only to discover the parameters and the body
	serve  func(*call) (*response, error)
}

// Error codes that several routes share.
const (
	readErrors  = " TOO_MANY_REQUESTS NO_LEADER NOT_READY SHUTTING_DOWN"
	writeErrors = readErrors + " STORAGE_FULL STATE_FULL OUTCOME_UNKNOWN"
)

// none stands for a route's parameters if it has none, and for its response if that is not JSON.
type none struct{}

func noParams(*input) none { return none{} }

// handle returns a handler that responds with the JSON of a Resp. It calls serve only if parse found no validation errors.
func handle[Resp, P any](o openapi.Operation, parse func(*input) P, serve func(*call, P) (*response, error)) handler {
	if t := reflect.TypeFor[Resp](); t != reflect.TypeFor[none]() {
		o.Result = t
	}
	return handler{Operation: o, parse: func(in *input) { parse(in) }, serve: func(c *call) (*response, error) {
		in := newInput(c)
		params := parse(in)
		if err := in.finish(); err != nil {
			return nil, err
		}
		return serve(c, params)
	}}
}

// A command is a write to a registry, or its dry run.
type command struct {
	fsm.Command
	dryRun bool
}

// writeRegistry handles a write to a registry, with an idempotency key and If-Match.
func writeRegistry[Resp any](parse func(*input) (op fsm.Op, dryRun bool), serve func(*call, command) (*response, error)) handler {
	o := openapi.Operation{
		Tag: "registry", Headers: "ETag Tes-Revision Tes-Sig Tes-Missing-Contents Idempotency-Replayed", ErrorHeaders: "Idempotency-Replayed",
		Errors: writeErrors + " REGISTRY_NOT_FOUND REVISION_MISMATCH IDEMPOTENCY_KEY_REUSED",
	}
	return handle[Resp](o, func(in *input) (cmd command) {
		in.rejectUnknown() // a write has no query parameters
		cmd.Command = fsm.Command{Registry: in.c.registry, Actor: in.c.caller.Actor, Grant: in.c.caller.Grant, IfMatch: in.ifMatch()}
		key, given := in.header("Idempotency-Key", "idempotencyKey",
			"Requests with the same key are applied once. A key is kept for at least 24 hours. A dry run ignores it.")
		if given && in.check("Idempotency-Key", fsm.CheckKey(key)) {
			cmd.Key = key
		}
		cmd.Op, cmd.dryRun = parse(in)
		in.checkCommand(&cmd.Command)
		in.noteWrite(cmd)
		return cmd
	}, func(c *call, cmd command) (*response, error) {
		resp, err := serve(c, cmd)
		if err != nil {
			return nil, c.preferForbidden(cmd, err)
		}
		return resp, nil
	})
}

// readRegistry handles a read of a registry, at the consistency that the request asks for.
func readRegistry[Resp, P any](parse func(*input) P, render func(*call, fsm.Registry, P) (*response, error)) handler {
	type read struct {
		options cluster.ReadOptions
		params  P
	}
	o := openapi.Operation{Tag: "registry", Conditional: true, Headers: "ETag Tes-Revision", Errors: readErrors + " REGISTRY_NOT_FOUND REVISION_NOT_FOUND"}
	return handle[Resp](o, func(in *input) read {
		in.declare("header", "If-None-Match", "string", "The ETags of the client's copies, or *.")
		return read{options: in.readOptions(), params: parse(in)}
	}, func(c *call, p read) (*response, error) {
		if err := c.checkNotLost(p.options.MinRevision); err != nil {
			return nil, err
		}
		view, err := c.read(p.options)
		if err != nil {
			return nil, err
		}
		r, ok := view.WithContext(c.r.Context()).Registry(c.registry)
		if !ok {
			return nil, unknownRegistry(c.registry)
		}
		resp, err := render(c, r, p.params)
		if err == nil {
			c.setRevision(r.Revision())
		}
		return resp, err
	})
}

// readCluster handles a read of cluster-wide state.
func readCluster[Resp any](render func(*call, fsm.View) (*response, error)) handler {
	o := openapi.Operation{Tag: "cluster", Errors: readErrors}
	return handle[Resp](o, (*input).consistency, func(c *call, options cluster.ReadOptions) (*response, error) {
		view, err := c.read(options)
		if err != nil {
			return nil, err
		}
		return render(c, view)
	})
}

// writeCluster handles a change of cluster-wide state.
func writeCluster[Resp, P any](parse func(*input) P, serve func(*call, P) (*response, error)) handler {
	return handle[Resp](openapi.Operation{Tag: "cluster", Errors: writeErrors}, parse, serve)
}

// readNode handles a request about this node alone, which it serves even while it shuts down.
func readNode[Resp, P any](parse func(*input) P, serve func(*call, P) (*response, error)) handler {
	return handle[Resp](openapi.Operation{Tag: "node"}, parse, serve).with(local)
}

// watchRegistry handles a request that streams transactions after responding with status.
func watchRegistry(status int, parse func(*input) watch, serve func(*call, watch) (*response, error)) handler {
	return handle[none](openapi.Operation{
		Tag: "registry", Status: status, ErrorHeaders: "Sec-Websocket-Version",
		Errors: readErrors + " REGISTRY_NOT_FOUND REVISION_COMPACTED REVISION_AHEAD CLUSTER_CHANGED TOO_MANY_CONNECTIONS",
	}, parse, serve).with(ownQuota)
}

// servePage handles a file of the web page. It ignores the query, to which other sites may add parameters.
func servePage(media string, parse func(*input)) handler {
	o := openapi.Operation{Tag: "node", Media: media, Headers: "Content-Encoding Content-Security-Policy Vary X-Content-Type-Options"}
	return handler{Operation: o, traits: local, parse: parse, serve: func(c *call) (*response, error) { return c.s.page(c) }}
}

// sending documents a response that is not JSON, and its headers.
func (h handler) sending(media, headers string) handler {
	h.Media, h.Headers = media, headers
	return h
}

func (c *call) openAPI(none) (*response, error) {
	document, err := c.s.document()
	return &response{body: document}, err
}

// describe generates the OpenAPI document. It discovers the parameters and the body of a route by parsing an empty request.
func (s *Server) describe(version string) ([]byte, error) {
	var operations []openapi.Operation
	for _, r := range routes() {
		o := r.Operation
		o.Method, o.Path, o.ID, o.Doc = r.method, r.pattern, r.operation, r.doc
		in := &input{c: &call{s: s, r: &http.Request{}}, describing: &o}
		r.parse(in)
		in.declare("header", "X-Request-Id", "string", "Identifies the request in the log. Replaced if it has unusual characters.")
		o.Errors += " INVALID_REQUEST INTERNAL " + r.errors
		if strings.HasPrefix(r.pattern, "/version/") {
			o.Errors += " REGISTRY_NOT_FOUND" // below /registries, the id can be malformed
		}
		if o.Body != nil {
			o.Errors += " PAYLOAD_TOO_LARGE UNSUPPORTED_MEDIA_TYPE"
		}
		if r.verb != open {
			o.Errors += " UNAUTHENTICATED FORBIDDEN TOO_MANY_REQUESTS NO_LEADER NOT_READY"
		}
		operations = append(operations, o)
	}
	codes := make(map[client.Code]openapi.Error)
	for code, info := range codeInfos {
		codes[code] = openapi.Error{Status: info.status, Outcome: info.outcome, RetryAfter: info.retryAfter > 0}
	}
	return openapi.Generate(version, operations, codes)
}
