package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/tesd/tesd/client"
)

func bump(t *testing.T, c *client.Client) (*client.BumpResponse, error) {
	return c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch})
}

// TestOutcome checks what a write reports after several attempts. Once an attempt may have been applied, the outcome is unknown
// until a success or a stored refusal settles it. All attempts have the same idempotency key.
//
// A stored refusal, such as a conflict, comes after the cluster has looked up the key, and so proves that no earlier attempt was
// applied.
//
// A dead node refuses the connection, so nothing was sent. An attempt may have been applied if the connection is broken after
// sending, if the node hangs or answers 504 (outOfTime), or if a proxy has replaced the response with a 5xx or a 200.
//
// The client retries after no response, and after a 429, 502, 503 or 504 that is not a rejection. It gives up early if it has never
// reached tesd, since there is then probably no cluster at its three endpoints.
func TestOutcome(t *testing.T) {
	const untilTimeout, givesUpEarly = 0, -1
	tests := []struct {
		name     string
		nodes    []node         // what each attempt meets; the last one repeats
		want     client.Outcome // empty for success
		class    error
		code     client.Code
		attempts int // a count, untilTimeout or givesUpEarly
	}{
		{name: "success", nodes: []node{done}, want: "", attempts: 1},
		{name: "no leader, then success", nodes: []node{noLeader, dead, done}, want: "", attempts: 3},
		{name: "timeout, then success", nodes: []node{outOfTime, done}, want: "", attempts: 2},
		{name: "broken connection, then success", nodes: []node{broken, done}, want: "", attempts: 2},
		{name: "throttled, then success", nodes: []node{throttled, done}, want: "", attempts: 2},
		{
			name: "conflict", nodes: []node{conflict}, want: client.OutcomeRejected, class: client.ErrConflict,
			code: client.CodeVersionConflict, attempts: 1,
		},
		{
			name: "forbidden", nodes: []node{forbidden}, want: client.OutcomeRejected, class: client.ErrNotAllowed,
			code: client.CodeForbidden, attempts: 1,
		},
		{
			name: "never a leader", nodes: []node{noLeader}, want: client.OutcomeNotApplied,
			class: client.ErrUnavailable, code: client.CodeNoLeader, attempts: untilTimeout,
		},
		{
			name: "never a connection", nodes: []node{dead}, want: client.OutcomeNotApplied,
			class: client.ErrUnavailable, attempts: givesUpEarly,
		},
		{
			name: "always a timeout", nodes: []node{outOfTime}, want: client.OutcomeUnknown,
			class: client.ErrUnknownOutcome, code: client.CodeOutcomeUnknown, attempts: untilTimeout,
		},
		{
			name: "broken, then never a connection", nodes: []node{broken, dead}, want: client.OutcomeUnknown,
			class: client.ErrUnknownOutcome, attempts: untilTimeout,
		},
		{
			name: "timeout, then never a leader", nodes: []node{outOfTime, noLeader}, want: client.OutcomeUnknown,
			class: client.ErrUnknownOutcome, code: client.CodeNoLeader, attempts: untilTimeout,
		},
		{name: "hanging nodes", nodes: []node{hang}, want: client.OutcomeUnknown, class: client.ErrUnknownOutcome, attempts: untilTimeout},
		{
			name: "broken, settled by a conflict", nodes: []node{broken, conflict}, want: client.OutcomeRejected,
			class: client.ErrConflict, code: client.CodeVersionConflict, attempts: 2,
		},
		{
			name: "broken, settled by the key", nodes: []node{broken, keyReused}, want: client.OutcomeRejected,
			class: client.ErrInvalid, code: client.CodeIdempotencyKeyReused, attempts: 2,
		},
		{
			name: "broken, not settled by a refusal before the log", nodes: []node{broken, forbidden},
			want: client.OutcomeUnknown, class: client.ErrUnknownOutcome, code: client.CodeForbidden, attempts: 2,
		},
		{
			name:  "broken, not settled by a registry that may have been deleted",
			nodes: []node{broken, refuse(404, client.CodeRegistryNotFound, client.OutcomeRejected)},
			want:  client.OutcomeUnknown, class: client.ErrUnknownOutcome, code: client.CodeRegistryNotFound, attempts: 2,
		},
		{
			name:  "broken, not settled by a validation that precedes the lookup",
			nodes: []node{broken, refuse(422, client.CodeRegistryInvalid, client.OutcomeRejected)},
			want:  client.OutcomeUnknown, class: client.ErrUnknownOutcome, code: client.CodeRegistryInvalid, attempts: 2,
		},
		{
			name: "broken, not settled by an unknown code", nodes: []node{broken, refuse(409, "NEW", client.OutcomeRejected)},
			want: client.OutcomeUnknown, class: client.ErrUnknownOutcome, code: "NEW", attempts: 2,
		},
		{
			name:  "broken, settled by the stored refusal",
			nodes: []node{broken, answer(404, `{"error":{"code":"REGISTRY_NOT_FOUND","outcome":"rejected"}}`, "Idempotency-Replayed: true")},
			want:  client.OutcomeRejected, class: client.ErrNotFound, code: client.CodeRegistryNotFound, attempts: 2,
		},
		{
			name: "broken, not settled by an unknown route", nodes: []node{broken, noSuchRoute},
			want: client.OutcomeUnknown, class: client.ErrUnknownOutcome, code: client.CodeNotFound, attempts: 2,
		},
		{
			name: "broken, not settled by the conflict of another server", nodes: []node{broken, answer(409, "?")},
			want: client.OutcomeUnknown, class: client.ErrUnknownOutcome, attempts: 2,
		},
		{
			name: "a 500 is not retried", nodes: []node{refuse(500, client.CodeBumpFailed, client.OutcomeNotApplied)},
			want: client.OutcomeNotApplied, code: client.CodeBumpFailed, attempts: 1,
		},
		{
			name:  "a 500 with an unknown outcome is not retried",
			nodes: []node{refuse(500, client.CodeInternal, client.OutcomeUnknown)}, want: client.OutcomeUnknown,
			class: client.ErrUnknownOutcome, code: client.CodeInternal, attempts: 1,
		},
		{name: "a gateway's error, then success", nodes: []node{notTesd(502, "bad gateway"), done}, want: "", attempts: 2},
		{
			name: "a gateway's error, then never a leader", nodes: []node{notTesd(502, "bad gateway"), noLeader},
			want: client.OutcomeUnknown, class: client.ErrUnknownOutcome, code: client.CodeNoLeader, attempts: untilTimeout,
		},
		{
			name: "always a gateway's error", nodes: []node{notTesd(502, "bad gateway")}, want: client.OutcomeUnknown,
			class: client.ErrUnknownOutcome, attempts: givesUpEarly,
		},
		{
			name: "a 500 whose body a proxy replaced", nodes: []node{answer(500, "oops")}, want: client.OutcomeUnknown,
			class: client.ErrUnknownOutcome, attempts: 1,
		},
		{
			name:  "an unreadable 200 rules out each endpoint in turn",
			nodes: []node{answer(200, "<html>")}, want: client.OutcomeUnknown,
			class: client.ErrUnknownOutcome, attempts: 3,
		},
		{
			name: "a rejection with 503", nodes: []node{refuse(503, "ODD", client.OutcomeRejected)},
			want: client.OutcomeRejected, class: client.ErrUnavailable, code: "ODD", attempts: 1,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := scriptedClient(t, threeEndpoints, test.nodes...)
				_, err := bump(t, c)
				if took := time.Since(s.start); took > client.DefaultTimeout {
					t.Errorf("took %v, longer than %v", took, client.DefaultTimeout)
				}
				for _, a := range s.attempts {
					if a.Key == "" || a.Key != s.attempts[0].Key {
						t.Errorf("attempts have keys %q and %q", s.attempts[0].Key, a.Key)
					}
				}
				if test.attempts > 0 && len(s.attempts) != test.attempts {
					t.Errorf("got %d attempts, want %d", len(s.attempts), test.attempts)
				}
				if test.want == "" {
					if err != nil {
						t.Fatal(err)
					}
					return
				}
				got, ok := errors.AsType[*client.Error](err)
				if !ok {
					t.Fatalf("got %v, want a *client.Error", err)
				}
				if got.Outcome != test.want || got.Code != test.code {
					t.Errorf("got %q, %q, want %q, %q", got.Outcome, got.Code, test.want, test.code)
				}
				if got.IdempotencyKey != s.attempts[0].Key {
					t.Errorf("error has key %q, attempts had %q", got.IdempotencyKey, s.attempts[0].Key)
				}
				checkClass(t, err, test.class)
				if ended := errors.Is(err, context.DeadlineExceeded); ended != (test.attempts == untilTimeout) {
					t.Errorf("the error contains an exceeded deadline: %t", ended)
				}
			})
		})
	}
}

// checkClass checks that err has one class and no other.
func checkClass(t *testing.T, err, want error) {
	t.Helper()
	for _, class := range []error{
		client.ErrInvalid, client.ErrNotAllowed, client.ErrNotFound, client.ErrConflict,
		client.ErrUnavailable, client.ErrUnknownOutcome,
	} {
		if is := errors.Is(err, class); is != (class == want) {
			t.Errorf("error %q is %q: %t", err, class, is)
		}
	}
}

// TestErrorClasses checks which sentinel error each HTTP status matches.
func TestErrorClasses(t *testing.T) {
	classes := map[error][]int{
		client.ErrInvalid:     {400, 405, 413, 415, 422},
		client.ErrNotAllowed:  {401, 403},
		client.ErrNotFound:    {404, 410},
		client.ErrConflict:    {409, 412},
		client.ErrUnavailable: {429, 502, 503, 504},
	}
	for class, statuses := range classes {
		for _, status := range statuses {
			synctest.Test(t, func(t *testing.T) {
				c, _ := scriptedClient(t, oneEndpoint, refuse(status, "SOME", client.OutcomeRejected))
				_, err := bump(t, c)
				checkClass(t, err, class)
			})
		}
	}
}

// TestErrorHasAllFields checks that an Error has everything that the refusal said, and also the endpoint and the
// idempotency key.
func TestErrorHasAllFields(t *testing.T) {
	// Each scripted refusal has the message "why", the request id r1, and one detail with the path p and the message m.
	c, _ := scriptedClient(t, oneEndpoint, conflict)
	_, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}, client.IdempotencyKey("mine"))
	got, ok := errors.AsType[*client.Error](err)
	if !ok {
		t.Fatalf("got %v, want a *client.Error", err)
	}
	want := &client.Error{
		Status: 409, Code: client.CodeVersionConflict, Message: "why", Outcome: client.OutcomeRejected,
		Context: client.ErrorContext{RequestID: "r1"}, Details: []client.Detail{{Path: "p", Message: "m"}},
		Endpoint: "http://n1", RequestID: "r1", IdempotencyKey: "mine",
	}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(client.Error{})); diff != "" {
		t.Errorf("error (-want +got):\n%s", diff)
	}
	if got, want := err.Error(), "tesd at http://n1: VERSION_CONFLICT: why"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	// If the outcome is unknown, the text names the key for a retry.
	c, _ = scriptedClient(t, oneEndpoint, answer(500, " oops\n"))
	_, err = c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}, client.IdempotencyKey("mine"))
	if got, want := err.Error(), `tesd at http://n1: status 500: oops (outcome unknown; idempotency key "mine")`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestErrorOfEndedCall checks that the error of a call that is canceled or runs out of time says what tesd responded last, which
// endpoints did not respond, and why the call ended. Both busy and throttled ask the client to wait for three seconds.
//
// The attempts alternate between n1 and n2, and each meets the next of nodes, of which the last repeats. After a 503, the client
// waits only once it has tried both, but after a 429 it waits at once. It gives up if a wait would outlast the timeout.
func TestErrorOfEndedCall(t *testing.T) {
	busy := answer(503, `{"error":{"code":"NO_LEADER","message":"none","outcome":"not_applied"}}`, "Retry-After: 3")
	tests := []struct {
		name     string
		nodes    []node
		timeout  time.Duration
		after    time.Duration // when the caller cancels; 0 for never, -1 for before the call
		want     string
		ended    error
		cause    error // of the last attempt; nil if it got a response
		attempts int
	}{
		{
			name: "too little time for the wait", nodes: []node{busy}, timeout: 2 * time.Second,
			want:  "tesd at http://n2: NO_LEADER: none; gave up: context deadline exceeded",
			ended: context.DeadlineExceeded, attempts: 2,
		},
		{
			name: "cancelled in the wait", nodes: []node{answer(429, "slow", "Retry-After: 3")},
			timeout: 4 * time.Second, after: time.Second,
			want: "tesd at http://n1: status 429: slow; gave up: context canceled", ended: context.Canceled,
			attempts: 1,
		},
		{
			name: "cancelled in the wait after no connection", nodes: []node{busy, dead}, timeout: 4 * time.Second,
			after: time.Second,
			want:  "tesd at http://n1: NO_LEADER: none; http://n2: connection refused; gave up: context canceled",
			ended: context.Canceled, attempts: 2,
		},
		{
			name: "of a write that may have been applied", nodes: []node{outOfTime, throttled, throttled},
			timeout: 4 * time.Second,
			want:    `tesd at http://n1: TOO_MANY_REQUESTS; gave up: context deadline exceeded (outcome unknown; idempotency key "k")`,
			ended:   context.DeadlineExceeded, attempts: 3,
		},
		{
			name: "cancelled in an attempt", nodes: []node{dead, hang}, timeout: 4 * time.Second, after: time.Second,
			want:  `tesd at http://n2: no response after 1s; http://n1: connection refused; gave up: context canceled (outcome unknown; idempotency key "k")`,
			ended: context.Canceled, cause: context.Canceled, attempts: 2,
		},
		{
			name: "the time is up in an attempt", nodes: []node{dead, hang}, timeout: 800 * time.Millisecond,
			want:  `tesd at http://n2: no response after 800ms; http://n1: connection refused; gave up: context deadline exceeded (outcome unknown; idempotency key "k")`,
			ended: context.DeadlineExceeded, cause: context.DeadlineExceeded, attempts: 2,
		},
		{
			name: "cancelled before", nodes: []node{done}, timeout: time.Second, after: -1,
			want: "tesd: context canceled", ended: context.Canceled, attempts: 0,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := scriptedClient(t, twoEndpoints, test.nodes...)
				ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
				defer cancel()
				if test.after < 0 {
					cancel()
				} else if test.after > 0 {
					defer time.AfterFunc(test.after, cancel).Stop()
				}
				_, err := c.BumpAll(ctx, client.BumpRequest{Scope: client.Patch}, client.IdempotencyKey("k"))
				got, ok := errors.AsType[*client.Error](err)
				if !ok || got.Error() != test.want {
					t.Errorf("got  %v\nwant %s", err, test.want)
				}
				if !errors.Is(err, test.ended) {
					t.Errorf("the error does not contain %v", test.ended)
				}
				if test.cause != nil && !errors.Is(err, test.cause) {
					t.Errorf("the error does not contain %v", test.cause)
				}
				if len(s.attempts) != test.attempts {
					t.Errorf("got %d attempts, want %d", len(s.attempts), test.attempts)
				}
			})
		})
	}
}

// TestReadsHaveNoUnknownOutcome checks that a failed read or dry run is merely unavailable, where a write would have an
// unknown outcome. Neither sends an idempotency key.
func TestReadsHaveNoUnknownOutcome(t *testing.T) {
	for i, n := range []node{broken, outOfTime, hang, answer(502, "")} {
		synctest.Test(t, func(t *testing.T) {
			c, s := scriptedClient(t, twoEndpoints, n)
			_, err := c.Entity(t.Context(), "a")
			checkClass(t, err, client.ErrUnavailable)
			_, err = c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch, DryRun: true})
			checkClass(t, err, client.ErrUnavailable)
			for _, a := range s.attempts {
				if a.Key != "" {
					t.Errorf("%d: a read has key %q", i, a.Key)
				}
			}
		})
	}
}

// A cancellingJar cancels a call after its request exists and before the request has a connection.
type cancellingJar struct{ cancel func() }

func (j cancellingJar) Cookies(*url.URL) []*http.Cookie { j.cancel(); return nil }

func (cancellingJar) SetCookies(*url.URL, []*http.Cookie) {}

// TestCancelledBeforeConnection checks that the outcome of a write is known if it never had a connection. The cookie jar cancels
// the call when the request is ready, just before it would connect.
func TestCancelledBeforeConnection(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c, err := client.New([]string{"http://127.0.0.1:1"}, client.WithHTTPClient(&http.Client{Jar: cancellingJar{cancel}}))
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "a"})
	checkClass(t, err, client.ErrUnavailable)
}

// TestPace checks when and where a call makes its attempts. It tries the next node at once, but obeys Retry-After: immediately for
// a 429, and after trying all nodes for a 503. A call has 15 seconds, and an attempt gets half of what is left. throttled is a 429
// that asks for three seconds.
func TestPace(t *testing.T) {
	tests := []struct {
		name  string
		nodes []node
		want  []attempt
	}{
		{"the next node at once", []node{dead, noLeader, done}, []attempt{{Host: "n1"}, {Host: "n2"}, {Host: "n3"}}},
		{
			"a hanging node gets half of the time", []node{hang, hang, done},
			[]attempt{{Host: "n1"}, {Host: "n2", At: 7500 * time.Millisecond}, {Host: "n3", At: 11250 * time.Millisecond}},
		},
		{"Retry-After of a 429", []node{throttled, done}, []attempt{{Host: "n1"}, {Host: "n2", At: 3 * time.Second}}},
		{
			"Retry-After of a 503, after the round", []node{answer(503, "", "Retry-After: 2"), dead, dead, done},
			[]attempt{{Host: "n1"}, {Host: "n2"}, {Host: "n3"}, {Host: "n1", At: 2 * time.Second}},
		},
		{"Retry-After beyond the end of the call", []node{answer(429, "", "Retry-After: 16"), done}, []attempt{{Host: "n1"}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := scriptedClient(t, threeEndpoints, test.nodes...)
				bump(t, c)
				for i := range s.attempts {
					s.attempts[i].Key = ""
				}
				if diff := cmp.Diff(test.want, s.attempts); diff != "" {
					t.Errorf("attempts (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// TestBackoffGrowsToItsLimit checks that the pauses between attempts stay below a bound that doubles from 10 ms to one
// second, and that the client tries until its timeout.
func TestBackoffGrowsToItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := scriptedClient(t, oneEndpoint, noLeader)
		c.Entity(t.Context(), "a")
		for i := 1; i < len(s.attempts); i++ {
			wait, limit := s.attempts[i].At-s.attempts[i-1].At, min(10*time.Millisecond<<min(i-1, 10), time.Second)
			if wait >= limit {
				t.Errorf("wait %d is %v, want less than %v", i, wait, limit)
			}
		}
		if took := time.Since(s.start); took < client.DefaultTimeout-time.Second {
			t.Errorf("gave up after %v", took)
		}
	})
}

// TestNobodyListens checks that a new client gives up after 1.5 seconds if all endpoints refuse the connection, and names each
// once in its error. It survives a shorter outage. A client that has reached the cluster before assumes a restart, and waits
// longer.
func TestNobodyListens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := scriptedClient(t, threeEndpoints, dead)
		_, err := c.Entity(t.Context(), "a")
		checkClass(t, err, client.ErrUnavailable)
		if took := time.Since(s.start); took < 1500*time.Millisecond || took > 1600*time.Millisecond {
			t.Errorf("gave up after %v", took)
		}
		for _, endpoint := range []string{"http://n1", "http://n2", "http://n3"} {
			if n := strings.Count(err.Error(), endpoint); n != 1 {
				t.Errorf("the error names %s %d times: %v", endpoint, n, err)
			}
		}
	})
	restart := func(d time.Duration) node { // nobody listens for so long
		start := time.Now()
		return func(r *http.Request) (*http.Response, error) {
			if time.Since(start) < d {
				return dead(r)
			}
			return done(r)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c, _ := scriptedClient(t, threeEndpoints, restart(1400*time.Millisecond))
		if _, err := bump(t, c); err != nil {
			t.Errorf("a new client does not survive a restart: %v", err)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		c, s := scriptedClient(t, threeEndpoints, done, restart(10*time.Second))
		for range 2 {
			if _, err := bump(t, c); err != nil {
				t.Errorf("after %v: a client that knows the cluster does not survive a longer one: %v", time.Since(s.start), err)
			}
		}
	})
}

// TestLargeBody checks that a call outlasts its timeout of 15 seconds, without a second attempt, as long as a large request or
// response keeps moving.
func TestLargeBody(t *testing.T) {
	slow := func(r *http.Request) (*http.Response, error) {
		for part := make([]byte, 1<<20); ; { // 1 MiB/s
			<-time.After(time.Second)
			if _, err := io.ReadFull(r.Body, part); err != nil {
				break
			}
		}
		select {
		case <-time.After(12 * time.Second): // the cluster needs that long to commit it
			return done(r)
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c, s := scriptedClient(t, threeEndpoints, slow)
		entities := []client.Entity{{ID: "a", Description: strings.Repeat("x", 20<<20)}}
		if _, err := c.Migrate(t.Context(), client.MigrateRequest{Source: "s", Entities: entities}); err != nil || len(s.attempts) != 1 {
			t.Errorf("got %v after %d attempts and %v", err, len(s.attempts), time.Since(s.start))
		}
	})
	synctest.Test(t, func(t *testing.T) { // a response takes time, too
		c, s := scriptedClient(t, threeEndpoints, func(r *http.Request) (*http.Response, error) {
			resp, err := done(r)
			resp.Body = io.NopCloser(io.MultiReader(&trickle{parts: 30}, resp.Body))
			return resp, err
		})
		if _, err := c.Registry(t.Context(), client.RegistryOptions{}); err != nil || len(s.attempts) != 1 {
			t.Errorf("got %v after %d attempts and %v", err, len(s.attempts), time.Since(s.start))
		}
	})
}

// A trickle returns 1 MiB of spaces each second.
type trickle struct{ parts int }

func (t *trickle) Read(b []byte) (int, error) {
	if t.parts == 0 {
		return 0, io.EOF
	}
	t.parts--
	<-time.After(time.Second)
	return copy(b, strings.Repeat(" ", 1<<20)), nil
}

// TestContextEndsCall checks that canceling a write ends it at once, with an unknown outcome.
func TestContextEndsCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := scriptedClient(t, threeEndpoints, hang)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(3*time.Second, cancel)
		_, err := c.BumpAll(ctx, client.BumpRequest{Scope: client.Patch})
		if took := time.Since(s.start); took != 3*time.Second || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v after %v", err, took)
		}
		checkClass(t, err, client.ErrUnknownOutcome)

		// With a context that is already canceled, nothing is sent, so the outcome is certain.
		_, err = c.BumpAll(ctx, client.BumpRequest{Scope: client.Patch})
		if len(s.attempts) != 1 || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v after %d attempts", err, len(s.attempts))
		}
		checkClass(t, err, client.ErrUnavailable)
	})
}

// TestNodeLocalReadsAskOnce checks that Health tries each of three dead endpoints once, and does not wait to retry.
func TestNodeLocalReadsAskOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := scriptedClient(t, threeEndpoints, dead)
		_, err := c.Health(t.Context())
		checkClass(t, err, client.ErrUnavailable)
		if len(s.attempts) != 3 || time.Since(s.start) != 0 {
			t.Errorf("got %d attempts in %v", len(s.attempts), time.Since(s.start))
		}
	})
}

var uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)

// TestFailover checks that a write gets past two dead endpoints to a live one over real connections, and that each
// write has its own UUID as its key.
func TestFailover(t *testing.T) {
	keys := make(chan string, 10)
	live := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		w.Header().Set("Idempotency-Replayed", "true")
		w.Header().Set("Tes-Request-Id", "r1")
		io.WriteString(w, `{"revision":5}`)
	}))
	defer live.Close()
	gone := httptest.NewServer(nil)
	gone.Close()

	c := newClient(t, []string{gone.URL, gone.URL, live.URL})
	var seen []string
	for range 2 {
		resp, err := bump(t, c)
		if err != nil {
			t.Fatal(err)
		}
		if resp.Revision != 5 || !resp.Replayed {
			t.Errorf("got revision %d, replayed %t", resp.Revision, resp.Replayed)
		}
		seen = append(seen, <-keys)
	}
	if !uuidPattern.MatchString(seen[0]) || !uuidPattern.MatchString(seen[1]) || seen[0] == seen[1] {
		t.Errorf("two writes have keys %q", seen)
	}
}

// TestNextCallStartsAtLastEndpoint checks that once n1 has failed, the client stays with n2, even after a refusal.
func TestNextCallStartsAtLastEndpoint(t *testing.T) {
	c, s := scriptedClient(t, threeEndpoints, dead, done, done, conflict, done) // what each attempt meets
	for range 4 {
		bump(t, c)
	}
	var hosts []string
	for _, a := range s.attempts {
		hosts = append(hosts, a.Host)
	}
	if diff := cmp.Diff([]string{"n1", "n2", "n2", "n2", "n2"}, hosts); diff != "" {
		t.Errorf("hosts (-want +got):\n%s", diff)
	}
}

// TestRealConnections checks that the outcome of a write is unknown if a real connection breaks after the request was sent. If the
// TLS handshake fails, nothing was sent, so the cluster is merely unavailable.
func TestRealConnections(t *testing.T) {
	plain := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		panic(http.ErrAbortHandler) // cuts the connection
	}))
	defer plain.Close()
	short := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "100")
		w.Header().Set("Tes-Request-Id", "r1")
		io.WriteString(w, `{"revision":5}`)
	}))
	defer short.Close()
	tests := []struct {
		name, endpoint string
		want           error
	}{
		{"cut before the answer", plain.URL, client.ErrUnknownOutcome},
		{"cut within the answer", short.URL, client.ErrUnknownOutcome},
		{"no TLS", strings.Replace(plain.URL, "http:", "https:", 1), client.ErrUnavailable},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := newClient(t, []string{test.endpoint}, client.WithTimeout(200*time.Millisecond))
			_, err := bump(t, c)
			checkClass(t, err, test.want)
		})
	}
}

// TestSlowCall checks that a call that takes over two seconds is reported once, with the endpoint that it waits for and
// the last error.
func TestSlowCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reports []string

		// n2 answers probes at once, so the client keeps waiting for its response, which would take an hour.
		nodes := hosts{"n1": noLeader, "n2": delayed(0, time.Hour), "n3": done}
		c := newClient(t, []string{"http://n1", "http://n2", "http://n3"}, client.WithHTTPClient(&http.Client{Transport: nodes}),
			client.WithSlowCall(2*time.Second, func(endpoint string, last *client.Error) {
				reports = append(reports, endpoint+" "+string(last.Code))
			}))
		for range 2 { // the second call starts at n3, and is fast
			if _, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch}); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		if len(reports) != 1 || reports[0] != "http://n2 NO_LEADER" {
			t.Errorf("got %q", reports)
		}
	})
}
