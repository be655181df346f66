package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
)

// Every request passes through this file from top to bottom:
//
//	Handler  finds the routes of the path
//	serve    sets the headers of all responses
//	run      runs the handler of the route; the bump handler is in bump.go
//	write    writes the response

const (
	requestTimeout = 10 * time.Second // for the cluster to serve a command or a read
	timePerMiB     = 2 * time.Second  // extra time for a large command, because links between nodes may be slow
	writeTimeout   = 30 * time.Second // for the client to accept a part of a response
	deadlineBytes  = 64 << 10         // the size of such a part
)

// call is one request on its way through the server.
type call struct {
	s           *Server
	w           http.ResponseWriter // handlers set headers only
	r           *http.Request
	id          string // names the request in the log
	operation   string // names the route; "route" if there is none
	traits      traits // the traits of that route
	registry    string // the registry that the request is about
	caller      fsm.Caller
	entityID    string   // the entity that the request is about; "" for none
	etagVariant string   // for the ETag: what the response depends on besides the revision
	protocol    string   // HTTP or WEBSOCKET, for errors
	minLevel    uint64   // the feature level that reads need
	admittedTo  fsm.Verb // the permission of the route, once the caller has passed its check
	bodyBytes   int      // the length of the body that was read
	bodyRead    bool     // the body was read, or the client was too slow
	discarding  bool     // the body is to be discarded after the response
	proposed    bool     // a command was given to the cluster, so that its outcome may be unknown
	replayed    bool     // the cluster returned the stored result of an earlier request with the same idempotency key
	wasSlow     bool     // the request has had a place for a slow query
	afterWrite  func()   // called when the response is written, or has failed

	// These describe a write to a registry; see retries.go.
	command       fsm.Command // zero for a dry run; Op is nil if the body was not read
	ifMatchVaries bool        // the same If-Match may have stood for another revision earlier

	claim admission.Claim // the memory that the request holds; see memory.go
}

// response is what a handler returns.
type response struct {
	status      int    // 0 for 200
	contentType string // "" for application/json
	body        []byte
	stream      func(io.Writer) error // writes what follows the body, unless nil
	hijacked    bool                  // the handler took over the connection and served it to its end
}

// Fixed values in responses and log messages. They carry no information, but older clients may expect them.
const (
	domain   = "VERSION_MANAGEMENT"
	threadID = "0x6001"
	channel  = "COMMAND_CHANNEL"
)

// Handler returns the handler of all routes.
func (s *Server) Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isClean(r.URL) && isUpgrade(r) { // a WebSocket may be opened at /version/ as well
			if u := r.URL.JoinPath("ws"); strings.HasSuffix(u.Path, "/version/ws") {
				r = r.WithContext(r.Context()) // a copy, because a handler must not change its request
				r.URL = u
			}
		}
		if !isClean(r.URL) && !wantsPage(r) { // the mux would redirect
			s.serve(w, r, nil) // without routes, the response is NOT_FOUND
			return
		}
		s.mux.ServeHTTP(w, r)
	})
}

// serve responds to a request. routes holds the routes that match its path, one for each method.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, routes []route) {
	c := &call{
		s: s, w: w, r: r, id: r.Header.Get("X-Request-Id"), operation: "route", protocol: "HTTP",
		registry: cmp.Or(r.PathValue("registry"), s.defaultRegistry), afterWrite: func() {},
	}
	defer c.discardBody()             // last, when the request holds neither memory nor a quota
	defer func() { c.afterWrite() }() // the handler may replace the function
	defer c.releaseMemory()
	if !isRequestID(c.id) {
		c.id = s.newRequestID()
	}
	h := w.Header()
	maps.Copy(h, s.headers)
	h.Set("Tes-Request-Id", c.id)
	if id := s.node.View().Cluster().ClusterID; id != "" {
		h.Set("Tes-Cluster", id)
	}
	var err error
	resp := c.handleCORS()
	if resp == nil { // not a preflight request
		resp, err = c.run(routes)
	}
	if err == nil {
		err = c.holdResponse(resp)
	}
	if err != nil {
		resp = c.errorResponse(err)
		c.releaseMemory()
		c.prepareDiscard()
	}
	status := c.write(resp)
	s.metrics.requests.WithLabelValues(c.operation, strconv.Itoa(status)).Inc()
}

// isRequestID reports whether a client-supplied request id is safe to write to the log.
func isRequestID(id string) bool {
	ok := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._:/+=-", r)
	}
	return id != "" && len(id) <= 128 && strings.IndexFunc(id, func(r rune) bool { return !ok(r) }) < 0
}

// run finds the route of the method and runs its handler. A panic becomes an error.
func (c *call) run(routes []route) (resp *response, err error) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		if e, ok := p.(error); ok && errors.Is(e, http.ErrAbortHandler) {
			panic(p)
		}
		resp, err = nil, &failure{code: client.CodeInternal, cause: fmt.Errorf("panic: %v\n%s", p, debug.Stack())}
	}()
	r, err := c.matchMethod(routes)
	if err != nil {
		return nil, err
	}
	c.operation = r.operation
	c.traits = r.traits
	if err := fsm.CheckRegistryID(c.registry); err != nil {
		return nil, &failure{code: client.CodeRegistryNotFound, message: "there is no such registry: " + err.Error()}
	}
	if c.s.draining.Load() && !r.traits.has(local) {
		return nil, cluster.ErrShuttingDown
	}
	if err := c.authorize(r); err != nil {
		if r.traits.has(provesRollbacks) {
			err = c.checkSignedPosition(err)
		}
		return nil, err
	}
	c.admittedTo = r.verb
	if r.verb != open && !r.traits.has(ownQuota) {
		leave, err := c.enterQuota()
		if err != nil {
			return nil, err
		}
		defer leave()
	}
	resp, err = r.serve(c)
	if err != nil {
		return nil, c.reviewRefusal(err)
	}
	return resp, nil
}

// matchMethod picks the route for the request's method from the routes of its path.
func (c *call) matchMethod(routes []route) (*route, error) {
	if len(routes) == 0 {
		return nil, noSuchRoute(c.r.Method, c.r.URL.Path)
	}
	var methods []string
	for i, r := range routes {
		methods = append(methods, r.method)
		if r.method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		if slices.Contains(methods, c.r.Method) {
			return &routes[i], nil
		}
	}
	allow := strings.Join(methods, ", ")
	c.w.Header().Set("Allow", allow)
	return nil, &failure{code: client.CodeMethodNotAllowed, message: "the route supports only " + allow}
}

// write writes a response and returns its status. The response to HEAD has no body.
func (c *call) write(resp *response) (status int) {
	status = cmp.Or(resp.status, http.StatusOK)
	if resp.hijacked {
		return status
	}
	if status != http.StatusNotModified {
		c.w.Header().Set("Content-Type", cmp.Or(resp.contentType, "application/json"))
		if resp.stream == nil {
			c.w.Header().Set("Content-Length", strconv.Itoa(len(resp.body)))
		}
	}
	w := &patientWriter{w: c.w, controller: http.NewResponseController(c.w)}
	w.extend()
	if c.r.ContentLength != 0 && !c.bodyRead { // net/http reads the rest of the body
		w.controller.SetReadDeadline(time.Now().Add(requestTimeout))
	}
	c.w.WriteHeader(status)
	if c.r.Method == http.MethodHead {
		return status
	}
	_, err := w.Write(resp.body) // if it fails, net/http closes the connection
	resp.body = nil              // a long stream must not keep its first part in memory
	if resp.stream == nil {
		return status
	}
	if err == nil {
		err = resp.stream(w)
	}
	if err != nil {
		panic(http.ErrAbortHandler) // closes the connection, so that the client notices the truncation
	}
	return status
}

// partBytes is how much of a response the server encodes before it sends it. Longer responses are encoded while
// they are sent, so that neither their length nor slow clients fill the memory.
const partBytes = 256 << 10

// nextPart returns the next part of a response, and whether it is the last. A part is valid only until the next call.
type nextPart func() (part []byte, last bool, err error)

// inParts returns a response that is encoded part by part.
func inParts(next nextPart) (*response, error) {
	first, last, err := next()
	if err != nil || last {
		return &response{body: first}, err
	}
	return &response{body: first, stream: func(w io.Writer) error {
		for !last && err == nil {
			var part []byte
			part, last, err = next()
			if err == nil {
				_, err = w.Write(part)
			}
		}
		return err
	}}, nil
}

// patientWriter writes the body of a response. The client may be slow, but must accept the next part within
// writeTimeout.
type patientWriter struct {
	w          http.ResponseWriter
	controller *http.ResponseController
	left       int // the bytes that remain of the current part
}

func (p *patientWriter) extend() {
	p.left = deadlineBytes
	p.controller.SetWriteDeadline(time.Now().Add(writeTimeout)) // fails only in tests without a connection
}

func (p *patientWriter) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		if p.left == 0 {
			p.extend()
		}
		n := 0
		n, err = p.w.Write(b[written:min(written+p.left, len(b))])
		written += n
		p.left -= n
	}
	return written, err
}
