package clienttest_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// shortTimeout is less than a server without a leader asks clients to wait, but enough for all requests.
const shortTimeout = 900 * time.Millisecond

// TestFailNext checks that FailNext gives a write and a read the status, code and outcome that a cluster would. The failed bump is
// never applied, so the one after Heal takes the shop from 1.4.2 to 1.5.0.
func TestFailNext(t *testing.T) {
	const bumping = `{"scope":"minor","entityId":"` + shop + `"}`
	const succeeds = "none" // the failure concerns only writes
	tests := []struct {
		code    client.Code
		status  int
		write   client.Code    // the code of a bump, if it differs
		outcome client.Outcome // of the bump
		read    client.Code    // the code of a read, if it differs
	}{
		{code: client.CodeNoLeader, status: 503, outcome: client.OutcomeNotApplied},
		{code: client.CodeNotReady, status: 503, outcome: client.OutcomeNotApplied},
		{code: client.CodeShuttingDown, status: 503, outcome: client.OutcomeNotApplied},
		{code: client.CodeStorageFull, status: 503, outcome: client.OutcomeNotApplied, read: succeeds},
		{code: client.CodeStateFull, status: 507, outcome: client.OutcomeNotApplied, read: succeeds},
		{code: client.CodeTooManyRequests, status: 429, outcome: client.OutcomeNotApplied},
		{code: client.CodeUnauthenticated, status: 401, outcome: client.OutcomeRejected},
		{code: client.CodeForbidden, status: 403, outcome: client.OutcomeRejected},
		{code: client.CodeOutcomeUnknown, status: 504, outcome: client.OutcomeUnknown, read: succeeds},
		{code: client.CodeInternal, status: 500, write: client.CodeBumpFailed, outcome: client.OutcomeUnknown},
		{code: client.CodeBumpFailed, status: 500, outcome: client.OutcomeUnknown, read: client.CodeInternal},
	}
	for _, test := range tests {
		t.Run(string(test.code), func(t *testing.T) {
			srv := startShop(t)
			srv.FailNext(2, test.code)
			status, body := send(t, "POST", srv.URL+"/version/bump", bumping)
			if status != test.status || body.Code != cmp.Or(test.write, test.code) || body.Outcome != test.outcome {
				t.Errorf("the bump returned %d %+v", status, body)
			}
			status, body = send(t, "GET", srv.URL+"/version/registry", "")
			want := cmp.Or(test.read, test.code)
			if want == succeeds && status != 200 || want != succeeds && (status != test.status || body.Code != want) {
				t.Errorf("the read returned %d %+v", status, body)
			}
			srv.Heal()
			if status, body = send(t, "POST", srv.URL+"/version/bump", bumping); status != 200 || srv.Version(shop) != "1.5.0" {
				t.Errorf("after Heal the bump returned %d %+v", status, body)
			}
		})
	}
}

// send sends one request and returns the status and the error of the response.
func send(t *testing.T, method, url, body string) (status int, failure client.ErrorBody) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var decoded client.ErrorResponse
	if err := json.NewDecoder(resp.Body).Decode(&decoded); err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, decoded.Error
}

// TestOtherRequestsDoNotCount checks that a planned failure is not used up by a malformed request or by one about the
// node, so that it hits the dry run after them.
func TestOtherRequestsDoNotCount(t *testing.T) {
	srv := startShop(t)
	srv.FailNext(1, client.CodeForbidden)
	c := srv.Client()
	if _, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: "huge"}); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("a malformed bump returned %v", err)
	}
	if _, err := c.Health(t.Context()); err != nil {
		t.Errorf("health returned %v", err)
	}
	if _, err := c.BumpAll(t.Context(), client.BumpRequest{Scope: client.Patch, DryRun: true}); !errors.Is(err, client.ErrNotAllowed) {
		t.Errorf("a dry run returned %v", err)
	}
}

// TestClientRetries checks that a client gets past one or two failures, and that the write is applied once. The server starts at
// revision 1, so the bump must make revision 2, and the next one 3.
func TestClientRetries(t *testing.T) {
	tests := []struct {
		name     string
		fail     func(*clienttest.Server)
		replayed bool
	}{
		{name: "no leader, twice", fail: func(srv *clienttest.Server) { srv.FailNext(2, client.CodeNoLeader) }, replayed: false},
		{
			name:     "unknown and not applied",
			fail:     func(srv *clienttest.Server) { srv.FailNext(1, client.CodeOutcomeUnknown) },
			replayed: false,
		},
		{name: "unknown and applied", fail: func(srv *clienttest.Server) { srv.LoseAnswers(1) }, replayed: true},
		{name: "unknown and applied, twice", fail: func(srv *clienttest.Server) { srv.LoseAnswers(2) }, replayed: true},
		{
			name: "applied, then no leader",
			fail: func(srv *clienttest.Server) {
				srv.LoseAnswers(1)
				srv.FailNext(1, client.CodeNoLeader)
			},
			replayed: true,
		},
		{name: "nothing", fail: func(srv *clienttest.Server) { srv.FailNext(0, client.CodeNoLeader) }, replayed: false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			srv := startShop(t)
			test.fail(srv)
			resp, err := bumpShopMinor(t, srv.Client(client.WithTimeout(shortTimeout)))
			if err != nil || resp.Revision != 2 || resp.Replayed != test.replayed {
				t.Errorf("the bump returned %+v, %v", resp, err)
			}
			if resp, err := bumpShopMinor(t, srv.Client()); err != nil || resp.Revision != 3 {
				t.Errorf("the next one returned %+v, %v", resp, err)
			}
		})
	}
}

// TestAlways checks that a failure that is planned with Always outlasts the client's retries, so that the shop stays at 1.4.2.
func TestAlways(t *testing.T) {
	srv := startShop(t)
	srv.FailNext(clienttest.Always, client.CodeNoLeader)
	if _, err := bumpShopMinor(t, srv.Client(client.WithTimeout(shortTimeout))); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("the bump returned %v", err)
	}
	if got := srv.Version(shop); got != "1.4.2" {
		t.Errorf("the shop is at %s", got)
	}
}

// TestUnknownOutcome checks that after an unknown outcome, repeating the write with the error's key leads to exactly one bump,
// whether or not the first was applied. That bump takes the shop from 1.4.2 to 1.5.0.
func TestUnknownOutcome(t *testing.T) {
	for _, applied := range []bool{true, false} {
		srv := startShop(t)
		if applied {
			srv.LoseAnswers(1)
		} else {
			srv.FailNext(1, client.CodeOutcomeUnknown)
		}
		srv.FailNext(clienttest.Always, client.CodeNoLeader) // so that the client's own retries settle nothing
		_, err := bumpShopMinor(t, srv.Client(client.WithTimeout(shortTimeout)))
		got, ok := errors.AsType[*client.Error](err)
		if !ok || !errors.Is(err, client.ErrUnknownOutcome) {
			t.Fatalf("applied %t: the bump returned %v", applied, err)
		}
		if moved := srv.Version(shop) != "1.4.2"; moved != applied {
			t.Errorf("applied %t: the shop is at %s", applied, srv.Version(shop))
		}
		srv.Heal()
		resp, err := bumpShopMinor(t, srv.Client(), client.IdempotencyKey(got.IdempotencyKey))
		if err != nil || resp.Replayed != applied || srv.Version(shop) != "1.5.0" {
			t.Errorf("applied %t: the repeat returned %+v, %v", applied, resp, err)
		}
	}
}

// TestFailuresComeInOrder checks that planned failures occur in the order in which they were planned. A read skips those that
// concern only writes, so the first read gets FORBIDDEN and leaves the lost answer to the bump.
func TestFailuresComeInOrder(t *testing.T) {
	srv := startShop(t)
	srv.LoseAnswers(1)
	srv.FailNext(1, client.CodeForbidden)
	srv.FailNext(1, client.CodeUnauthenticated)
	c := srv.Client()
	check := func(want client.Code, err error) {
		t.Helper()
		if got, ok := errors.AsType[*client.Error](err); !ok || got.Code != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	_, err := c.Entity(t.Context(), shop)
	check(client.CodeForbidden, err)
	_, err = bumpShopMinor(t, c) // the first response is lost, and the second attempt is refused
	check(client.CodeUnauthenticated, err)
	if !errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("the outcome is known: %v", err)
	}
	if _, err := c.Entity(t.Context(), shop); err != nil {
		t.Error(err)
	}
}

// TestSeedDoesNotFail checks that Seed leaves the failures to the requests of the test.
func TestSeedDoesNotFail(t *testing.T) {
	srv := clienttest.New(t)
	srv.FailNext(1, client.CodeForbidden)
	srv.Seed(entities()...)
	c := srv.Client()
	if _, err := bumpShopMinor(t, c); !errors.Is(err, client.ErrNotAllowed) {
		t.Errorf("the first bump returned %v", err)
	}
	if _, err := bumpShopMinor(t, c); err != nil {
		t.Error(err)
	}
}
