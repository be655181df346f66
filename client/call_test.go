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
	return c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch})
}

// TestOutcome checks the outcome, class and code of writes after several attempts.
func TestOutcome(t *testing.T) {
	tests := []struct {
		name     string
		nodes    []node
		want     client.Outcome // empty for success
		class    error
		code     client.Code
		attempts int // 0 if the call used all its time, -1 if it gave up before
	}{
		{"success", []node{done}, "", nil, "", 1},
		{"no leader, then success", []node{noLeader, dead, done}, "", nil, "", 3},
		{"timeout, then success", []node{outOfTime, done}, "", nil, "", 2},
		{"broken connection, then success", []node{broken, done}, "", nil, "", 2},
		{"throttled, then success", []node{throttled, done}, "", nil, "", 2},
		{"conflict", []node{conflict}, client.OutcomeRejected, client.ErrConflict, client.CodeVersionConflict, 1},
		{"forbidden", []node{forbidden}, client.OutcomeRejected, client.ErrNotAllowed, client.CodeForbidden, 1},
		{"never a leader", []node{noLeader}, client.OutcomeNotApplied, client.ErrUnavailable, client.CodeNoLeader, 0},
		{"never a connection", []node{dead}, client.OutcomeNotApplied, client.ErrUnavailable, "", -1},
		{"always a timeout", []node{outOfTime}, client.OutcomeUnknown, client.ErrUnknownOutcome, client.CodeOutcomeUnknown, 0},
		{"broken, then never a connection", []node{broken, dead}, client.OutcomeUnknown, client.ErrUnknownOutcome, "", 0},
		{"timeout, then never a leader", []node{outOfTime, noLeader}, client.OutcomeUnknown, client.ErrUnknownOutcome, client.CodeNoLeader, 0},
		{"hanging nodes", []node{hang}, client.OutcomeUnknown, client.ErrUnknownOutcome, "", 0},
		{"broken, settled by a conflict", []node{broken, conflict}, client.OutcomeRejected, client.ErrConflict, client.CodeVersionConflict, 2},
		{"broken, settled by the key", []node{broken, keyReused}, client.OutcomeRejected, client.ErrInvalid, client.CodeIdempotencyKeyReused, 2},
		{"broken, not settled by a refusal before the log", []node{broken, forbidden}, client.OutcomeUnknown, client.ErrUnknownOutcome, client.CodeForbidden, 2},
		{"broken, not settled by an unknown route", []node{broken, noSuchRoute}, client.OutcomeUnknown, client.ErrUnknownOutcome, client.CodeNotFound, 2},
		{"broken, not settled by the conflict of another server", []node{broken, answer(409, "?")}, client.OutcomeUnknown, client.ErrUnknownOutcome, "", 2},
		{"a defect", []node{refuse(500, client.CodeBumpFailed, client.OutcomeNotApplied)}, client.OutcomeNotApplied, nil, client.CodeBumpFailed, 1},
		{"a defect with an unknown outcome", []node{refuse(500, client.CodeInternal, client.OutcomeUnknown)}, client.OutcomeUnknown, client.ErrUnknownOutcome, client.CodeInternal, 1},
		{"a gateway's error, then success", []node{stranger(502, "bad gateway"), done}, "", nil, "", 2},
		{"a gateway's error, then never a leader", []node{stranger(502, "bad gateway"), noLeader}, client.OutcomeUnknown, client.ErrUnknownOutcome, client.CodeNoLeader, 0},
		{"always a gateway's error", []node{stranger(502, "bad gateway")}, client.OutcomeUnknown, client.ErrUnknownOutcome, "", -1},
		{"a replaced error", []node{answer(500, "oops")}, client.OutcomeUnknown, client.ErrUnknownOutcome, "", 1},
		{"a replaced response", []node{answer(200, "<html>")}, client.OutcomeUnknown, client.ErrUnknownOutcome, "", 3},
		{"a rejection with 503", []node{refuse(503, "ODD", client.OutcomeRejected)}, client.OutcomeRejected, client.ErrUnavailable, "ODD", 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := play(t, 3, test.nodes...)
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
				if ended := errors.Is(err, context.DeadlineExceeded); ended != (test.attempts == 0) {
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
				c, _ := play(t, 1, refuse(status, "SOME", client.OutcomeRejected))
				_, err := bump(t, c)
				checkClass(t, err, class)
			})
		}
	}
}

func TestErrorHasAllFields(t *testing.T) {
	c, _ := play(t, 1, conflict)
	_, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch}, client.IdempotencyKey("mine"))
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
	c, _ = play(t, 1, answer(500, " oops\n"))
	_, err = c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch}, client.IdempotencyKey("mine"))
	if got, want := err.Error(), `tesd at http://n1: status 500: oops (outcome unknown; idempotency key "mine")`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestErrorOfEndedCall checks what the errors of cancelled calls and of calls without time left contain.
func TestErrorOfEndedCall(t *testing.T) {
	busy := answer(503, `{"error":{"code":"NO_LEADER","message":"none","outcome":"not_applied"}}`, "Retry-After: 3")
	tests := []struct {
		name     string
		nodes    []node
		timeout  time.Duration
		after    time.Duration // when the caller cancels; 0 for never
		want     string
		ended    error
		cause    error // of the last attempt; nil if it got a response
		attempts int
	}{
		{
			"too little time for the wait", []node{busy}, 2 * time.Second, 0,
			"tesd at http://n2: NO_LEADER: none; gave up: context deadline exceeded", context.DeadlineExceeded, nil, 2,
		},
		{
			"cancelled in the wait", []node{answer(429, "slow", "Retry-After: 3")}, 4 * time.Second, time.Second,
			"tesd at http://n1: status 429: slow; gave up: context canceled", context.Canceled, nil, 1,
		},
		{
			"cancelled in the wait after no connection", []node{busy, dead}, 4 * time.Second, time.Second,
			"tesd at http://n1: NO_LEADER: none; http://n2: connection refused; gave up: context canceled", context.Canceled, nil, 2,
		},
		{
			"of a write that may have been applied", []node{outOfTime, throttled, throttled}, 4 * time.Second, 0,
			`tesd at http://n1: TOO_MANY_REQUESTS; gave up: context deadline exceeded (outcome unknown; idempotency key "k")`,
			context.DeadlineExceeded, nil, 3,
		},
		{
			"cancelled in an attempt", []node{dead, hang}, 4 * time.Second, time.Second,
			`tesd at http://n2: no response after 1s; http://n1: connection refused; gave up: context canceled (outcome unknown; idempotency key "k")`,
			context.Canceled, context.Canceled, 2,
		},
		{
			"the time is up in an attempt", []node{dead, hang}, 800 * time.Millisecond, 0,
			`tesd at http://n2: no response after 800ms; http://n1: connection refused; gave up: context deadline exceeded (outcome unknown; idempotency key "k")`,
			context.DeadlineExceeded, context.DeadlineExceeded, 2,
		},
		{
			"cancelled before", []node{done}, time.Second, -1,
			"tesd: context canceled", context.Canceled, nil, 0,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := play(t, 2, test.nodes...)
				ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
				defer cancel()
				if test.after < 0 {
					cancel()
				} else if test.after > 0 {
					defer time.AfterFunc(test.after, cancel).Stop()
				}
				_, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch}, client.IdempotencyKey("k"))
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

func TestReadsHaveNoUnknownOutcome(t *testing.T) {
	for i, n := range []node{broken, outOfTime, hang, answer(502, "")} {
		synctest.Test(t, func(t *testing.T) {
			c, s := play(t, 2, n)
			_, err := c.Entity(t.Context(), "a")
			checkClass(t, err, client.ErrUnavailable)
			_, err = c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, DryRun: true})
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

// TestCancelledBeforeConnection checks that the outcome of a write is known if it never had a connection.
func TestCancelledBeforeConnection(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c, err := client.New([]string{"http://127.0.0.1:1"}, client.WithHTTPClient(&http.Client{Jar: cancellingJar{cancel}}))
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Bump(ctx, client.BumpRequest{Scope: client.Patch, EntityID: "a"})
	checkClass(t, err, client.ErrUnavailable)
}

// TestPace checks that attempts go to the nodes and at the times that the package documentation says.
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
				c, s := play(t, 3, test.nodes...)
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

func TestBackoffGrowsToItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := play(t, 1, noLeader)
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

// TestNobodyListens checks how long a call lasts if all endpoints refuse the connection, and that its error names them.
func TestNobodyListens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := play(t, 3, dead)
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
		c, _ := play(t, 3, restart(1400*time.Millisecond))
		if _, err := bump(t, c); err != nil {
			t.Errorf("a new client does not survive a restart: %v", err)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		c, s := play(t, 3, done, restart(10*time.Second))
		for range 2 {
			if _, err := bump(t, c); err != nil {
				t.Errorf("after %v: a client that knows the cluster does not survive a longer one: %v", time.Since(s.start), err)
			}
		}
	})
}

// TestLargeBody checks that a call lasts as long as a large body is on its way, and that it is sent once.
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
		c, s := play(t, 3, slow)
		entities := []client.Entity{{ID: "a", Description: strings.Repeat("x", 20<<20)}}
		if _, err := c.Migrate(t.Context(), client.MigrateRequest{Source: "s", Entities: entities}); err != nil || len(s.attempts) != 1 {
			t.Errorf("got %v after %d attempts and %v", err, len(s.attempts), time.Since(s.start))
		}
	})
	synctest.Test(t, func(t *testing.T) { // a response takes time, too
		c, s := play(t, 3, func(r *http.Request) (*http.Response, error) {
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

func TestContextEndsCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := play(t, 3, hang)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(3*time.Second, cancel)
		_, err := c.Bump(ctx, client.BumpRequest{Scope: client.Patch})
		if took := time.Since(s.start); took != 3*time.Second || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v after %v", err, took)
		}
		checkClass(t, err, client.ErrUnknownOutcome)

		_, err = c.Bump(ctx, client.BumpRequest{Scope: client.Patch})
		if len(s.attempts) != 1 || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v after %d attempts", err, len(s.attempts))
		}
		checkClass(t, err, client.ErrUnavailable)
	})
}

func TestNodeLocalReadsAskOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := play(t, 3, dead)
		_, err := c.Health(t.Context())
		checkClass(t, err, client.ErrUnavailable)
		if len(s.attempts) != 3 || time.Since(s.start) != 0 {
			t.Errorf("got %d attempts in %v", len(s.attempts), time.Since(s.start))
		}
	})
}

var uuid = regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)

// TestFailover uses real connections to two dead endpoints and a live one.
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
	if !uuid.MatchString(seen[0]) || !uuid.MatchString(seen[1]) || seen[0] == seen[1] {
		t.Errorf("two writes have keys %q", seen)
	}
}

func TestNextCallStartsAtLastEndpoint(t *testing.T) {
	c, s := play(t, 3, dead, done, done, conflict, done)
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

// TestRealConnections tells apart, on real connections, what was never sent from what may have been.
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

func TestSlowCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reports []string
		nodes := hosts{"n1": noLeader, "n2": delayed(0, time.Hour), "n3": done}
		c := newClient(t, []string{"http://n1", "http://n2", "http://n3"}, client.WithHTTPClient(&http.Client{Transport: nodes}),
			client.WithSlowCall(2*time.Second, func(endpoint string, last *client.Error) {
				reports = append(reports, endpoint+" "+string(last.Code))
			}))
		for range 2 { // the second call starts at n3, and is fast
			if _, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch}); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		if len(reports) != 1 || reports[0] != "http://n2 NO_LEADER" {
			t.Errorf("got %q", reports)
		}
	})
}
