package client

import (
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/tesd/tesd/internal/transport"
)

// requestIDHeader is in every response of tesd, and so distinguishes tesd from other servers.
const requestIDHeader = "Tes-Request-Id"

// The raft port of a node greets a client with a text that starts with raftPortGreeting.
const raftPortGreeting = "tesd:"

// isRaftPort reports whether a TLS handshake failed because the server is the raft port of a node.
func isRaftPort(err error) bool {
	record, ok := errors.AsType[tls.RecordHeaderError](err)
	return ok && string(record.RecordHeader[:]) == raftPortGreeting
}

// unzip returns a body as tesd sent it. A proxy may have compressed it without saying so.
func unzip(body []byte) []byte {
	if r, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		if plain, err := io.ReadAll(r); err == nil {
			return plain
		}
	}
	return body
}

// refusal returns the error for an unsuccessful response.
func (call *call) refusal(endpoint string, resp *http.Response, body []byte) *Error {
	if failed := call.foreignResponse(endpoint, resp, body); failed != nil {
		return failed
	}
	status := resp.StatusCode
	e := &Error{Status: status, Endpoint: endpoint, IdempotencyKey: call.key, Replayed: resp.Header.Get("Idempotency-Replayed") == "true"}
	var decoded ErrorResponse
	if err := json.Unmarshal(body, &decoded); err == nil && decoded.Error.Code != "" {
		reason := decoded.Error
		e.Code, e.Message, e.Outcome = reason.Code, reason.Message, reason.Outcome
		e.Context, e.Details, e.Validation = reason.Context, reason.Details, reason.Validation
		e.RequestID, e.IDs = reason.Context.RequestID, reason.IDs
	} else {
		e.Message = strings.TrimSpace(string(body[:min(len(body), 4<<10)]))
	}
	if e.Outcome == "" { // a proxy has replaced the body
		switch {
		case status == http.StatusTooManyRequests:
			e.Outcome = OutcomeNotApplied
		case status >= 500:
			e.Outcome = OutcomeUnknown
		default:
			e.Outcome = OutcomeRejected
		}
	}
	e.Outcome = call.outcome(e.Outcome)
	if seconds, err := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 31); err == nil {
		e.RetryAfter = time.Duration(seconds) * time.Second
	}
	switch status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		e.retry = e.Outcome != OutcomeRejected
	}
	return e
}

// foreignResponse returns an error if the response did not come from tesd, such as a proxy's error page. Its status does
// not reflect the cluster's state, so the caller must try another endpoint.
func (call *call) foreignResponse(endpoint string, resp *http.Response, body []byte) *Error {
	if resp.Header.Get(requestIDHeader) != "" {
		return nil
	}
	outcome := OutcomeNotApplied
	switch status := resp.StatusCode; {
	case status/100 == 2, status == http.StatusRequestTimeout, status >= 500:
		outcome = OutcomeUnknown // a gateway may have passed the request on
	}
	message := fmt.Sprintf("%s answered, not tesd: status %d without the header %s", kindOf(resp), resp.StatusCode, requestIDHeader)
	text := excerpt(body)
	if resp.StatusCode == http.StatusBadRequest && strings.Contains(text, "HTTPS") { // how Go and nginx reject plain HTTP on a TLS port
		message = transport.NeedsTLS
	} else if strings.HasPrefix(text, raftPortGreeting) {
		message = transport.IsRaftPort
	} else if text != "" {
		message += ": " + text
	}
	failed := call.failure(endpoint, message, outcome, nil)
	failed.retry, failed.absent = true, true
	switch resp.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		// A gateway may reach a node soon.
	default:
		failed.notTesd = true
	}
	return failed
}

// kindOf describes a response that is not from tesd.
func kindOf(resp *http.Response) string {
	kind, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	target, err := resp.Location()
	switch {
	case resp.StatusCode/100 == 3 && err == nil:
		return "a redirect to " + (&url.URL{Scheme: target.Scheme, Host: target.Host, Path: target.Path}).String()
	case kind == "text/html":
		return "a web page"
	case strings.HasSuffix(kind, "json"):
		return "another JSON service"
	}
	return "another server"
}

// excerpt returns the title of a web page, or the beginning of another text.
func excerpt(body []byte) string {
	text := string(body)
	if title := regexp.MustCompile(`(?is)<title[^>]*>(.*?)</title>`).FindStringSubmatch(text); title != nil {
		text = title[1]
	} else if strings.HasPrefix(strings.TrimSpace(text), "<") {
		return ""
	}
	text = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) || unicode.IsSpace(r) {
			return r
		}
		return -1
	}, text)
	text = strings.Join(strings.Fields(text), " ")
	if runes := []rune(text); len(runes) > 100 {
		text = string(runes[:100]) + "…"
	}
	return text
}
