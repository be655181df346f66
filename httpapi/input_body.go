package httpapi

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/wire"
)

// Body size limits, in bytes.
const (
	maxBody     = 1 << 20
	maxListBody = 8 << 20 // enough for 10,000 targets or recorded versions
)

// body decodes the JSON body of a request. If T has no required fields, the body may be absent.
func body[T any](in *input) *T {
	v := new(T)
	in.decode(v, maxBody)
	return v
}

// largeBody is like body with a higher limit, for a request that counts against the quota of large requests.
func largeBody[T any](in *input, limit int64) *T {
	if in.describing == nil && in.err == nil {
		in.err = in.c.enterLarge()
	}
	v := new(T)
	in.decode(v, limit)
	return v
}

// listBody is like body for a request that is usually small. If its Content-Length exceeds maxBody, it counts as a large
// request and may have up to maxListBody bytes.
func listBody[T any](in *input) *T {
	if in.c.r.ContentLength > maxBody {
		return largeBody[T](in, maxListBody)
	}
	return body[T](in)
}

func tooLarge(limit int64) error {
	return &failure{code: client.CodePayloadTooLarge, message: fmt.Sprintf("the body exceeds the limit of %d bytes", limit), fromRequest: true}
}

// decode reads a JSON body of up to limit bytes into v. While the OpenAPI document is generated, it only records the type of v.
func (in *input) decode(v any, limit int64) {
	t := reflect.TypeOf(v).Elem()
	switch {
	case in.describing != nil:
		in.describing.Body = t
	case in.err != nil: // the request has already failed, so the body stays unread
	case in.c.r.ContentLength == 0 && !wire.HasRequiredFields(t):
		in.err = in.c.checkOrigin() // any web page can send this without a CORS preflight
	default:
		var text []byte
		text, in.err = in.c.readBody(limit)
		if in.err == nil && !in.c.s.reader.Read(text, v, &in.Faults) {
			in.err = invalidRequest(&in.Faults)
		}
	}
}

// rejectBody adds a validation error if the request has a body.
func (in *input) rejectBody() {
	if in.c.r.ContentLength != 0 {
		in.Add("", "must be empty")
	}
}

// checkContentType refuses a body that is not declared as JSON in UTF-8.
func checkContentType(h http.Header) error {
	unsupported := func(message string) error {
		return &failure{code: client.CodeUnsupportedMediaType, message: message}
	}
	values := h["Content-Type"]
	if len(values) != 1 {
		return unsupported("a body needs one Content-Type: application/json")
	}
	if len(h["Content-Encoding"]) > 0 {
		return unsupported("a body must not have a Content-Encoding")
	}
	media, params, err := mime.ParseMediaType(values[0])
	charset, given := params["charset"]
	switch {
	case err != nil || media != "application/json":
		return unsupported("a body needs the Content-Type application/json")
	case given && !strings.EqualFold(charset, "utf-8"):
		return unsupported("a body needs the charset utf-8")
	}
	return nil
}

// readBody returns the body of a write. The client must declare it as JSON.
func (c *call) readBody(limit int64) ([]byte, error) {
	if err := checkContentType(c.r.Header); err != nil {
		return nil, err
	}
	if c.r.ContentLength > limit {
		return nil, tooLarge(limit)
	}
	controller := http.NewResponseController(c.w)
	in := &patientReader{r: c.r.Body, controller: controller}
	c.bodyRead = true
	var body []byte
	var err error
	if n := c.r.ContentLength; n >= 0 && n <= smallBody {
		body = make([]byte, n)
		_, err = io.ReadFull(in, body)
	} else {
		body, err = c.readWithinMemory(http.MaxBytesReader(c.w, in, limit))
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		c.bodyRead = false // the rest is still coming
		return nil, tooLarge(limit)
	} else if refusal, ok := errors.AsType[*failure](err); ok {
		return nil, refusal
	} else if err != nil {
		// The deadline stays: net/http reads the rest of the body up to it, and closes the connection.
		return nil, &failure{code: client.CodeInvalidRequest, message: "the body was truncated or timed out", fromRequest: true}
	}
	controller.SetReadDeadline(time.Time{})
	c.bodyBytes = len(body)
	return body, nil
}

// prepareDiscard decides whether to discard the unread body of a refused request. It must precede the response.
//
// net/http discards a small body itself, but closes the connection on a large one. A client that sends its whole body before it
// reads, such as Python's urllib, then sees a broken pipe instead of the status. Only a caller that may use the route is worth the traffic.
func (c *call) prepareDiscard() {
	mayBeLarge := c.r.ContentLength < 0 || c.r.ContentLength > smallBody
	isComing := !c.bodyRead && c.r.Header.Get("Expect") == "" // a client that expects 100 Continue reads first
	c.discarding = c.admittedTo != open && isComing && mayBeLarge && c.r.ProtoMajor == 1
	if c.discarding {
		http.NewResponseController(c.w).EnableFullDuplex() // fails only in tests without a connection
		c.w.Header().Set("Connection", "close")            // the body may exceed the limits of discardBody
	}
}

// discardBody sends the response, so that a client that is already reading can stop. It then discards up to the largest body of any
// route, until the read deadline that [call.write] has set.
func (c *call) discardBody() {
	if c.discarding && http.NewResponseController(c.w).Flush() == nil {
		io.CopyN(io.Discard, c.r.Body, wire.MaxMigrateBody) // the connection is closed whatever the result
	}
}

// patientReader reads a body. The client may be slow, but must send the next part within requestTimeout.
type patientReader struct {
	r          io.ReadCloser
	controller *http.ResponseController
	left       int // the bytes that remain of the current part
}

func (p *patientReader) Read(b []byte) (int, error) {
	if p.left == 0 {
		p.left = deadlineBytes
		p.controller.SetReadDeadline(time.Now().Add(requestTimeout)) // fails only in tests without a connection
	}
	n, err := p.r.Read(b[:min(len(b), p.left)])
	p.left -= n
	return n, err
}

func (p *patientReader) Close() error { return p.r.Close() }
