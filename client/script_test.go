package client_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
)

// A node responds to an attempt.
type node func(*http.Request) (*http.Response, error)

// refuse responds with an error.
func refuse(status int, code client.Code, outcome client.Outcome) node {
	return answer(status, fmt.Sprintf(`{"success":false,"error":{"code":%q,"message":"why","outcome":%q,`+
		`"context":{"requestId":"r1"},"details":[{"path":"p","message":"m"}]}}`, code, outcome))
}

// answer responds like tesd, with a body and with headers of the form "name: value".
func answer(status int, body string, headers ...string) node {
	return notTesd(status, body, append(headers, "Tes-Request-Id: r1")...)
}

// notTesd responds like another server.
func notTesd(status int, body string, headers ...string) node {
	return func(r *http.Request) (*http.Response, error) {
		h := http.Header{}
		for _, header := range headers {
			name, value, _ := strings.Cut(header, ": ")
			h.Set(name, value)
		}
		return &http.Response{StatusCode: status, Header: h, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
	}
}

// hang never responds.
func hang(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// dead refuses the connection. broken cuts it after the request was sent.
func dead(*http.Request) (*http.Response, error) {
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

func broken(*http.Request) (*http.Response, error) {
	return nil, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
}

var (
	done        = answer(200, `{"success":true,"revision":5}`)
	noLeader    = refuse(503, client.CodeNoLeader, client.OutcomeNotApplied)
	outOfTime   = refuse(504, client.CodeOutcomeUnknown, client.OutcomeUnknown)
	conflict    = refuse(409, client.CodeVersionConflict, client.OutcomeRejected)
	forbidden   = refuse(403, client.CodeForbidden, client.OutcomeRejected)
	noSuchRoute = refuse(404, client.CodeNotFound, client.OutcomeRejected)
	keyReused   = refuse(422, client.CodeIdempotencyKeyReused, client.OutcomeRejected)
	throttled   = answer(429, `{"error":{"code":"TOO_MANY_REQUESTS","outcome":"not_applied"}}`, "Retry-After: 3")
)

// An attempt is a request that a script received.
type attempt struct {
	Host string
	At   time.Duration // since the start
	Key  string
}

// A script lets each attempt reach the next of its nodes, and all further ones reach the last.
type script struct {
	mu       sync.Mutex // a job renews its lease while it commits
	nodes    []node
	attempts []attempt
	start    time.Time
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/livez" { // a probe is not an attempt
		return done(r)
	}
	s.mu.Lock()
	next := s.nodes[min(len(s.attempts), len(s.nodes)-1)]
	s.attempts = append(s.attempts, attempt{r.URL.Host, time.Since(s.start), r.Header.Get("Idempotency-Key")})
	s.mu.Unlock()
	return next(r)
}

// The numbers of endpoints that a scriptedClient can have.
const oneEndpoint, twoEndpoints, threeEndpoints = 1, 2, 3

// scriptedClient returns a client for the endpoints http://n1, http://n2 and so on. Its attempts meet the given nodes one after the other,
// whichever endpoint they go to, and the last node repeats.
func scriptedClient(t *testing.T, endpoints int, nodes ...node) (*client.Client, *script) {
	t.Helper()
	s := &script{nodes: nodes, start: time.Now()}
	h := &http.Client{Transport: s, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	c := newClient(t, []string{"http://n1", "http://n2", "http://n3"}[:endpoints], client.WithHTTPClient(h))
	return c, s
}
