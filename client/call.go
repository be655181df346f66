package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/transport"
)

// A call is one request to the cluster, however many attempts it takes.
type call struct {
	method string // empty means GET
	path   string // escaped; follows the endpoint
	query  url.Values
	header http.Header
	body   []byte // nil for none

	authorizedAt time.Time // when the call got its token

	key         string // the idempotency key of a write to a registry
	clusterWide bool   // a cluster-wide write, such as a membership change, which has no key; see change
	once        bool   // asks each endpoint at most once
	polls       bool   // the caller asks again at once, so even the last endpoint is left if it stalls

	decode     func(body []byte) error    // reads the body of a success
	stream     func(body io.Reader) error // streams the body instead, which rules out further attempts
	onProgress func()                     // called for each 256 KiB of a body

	onRefusal func(*Error) // may change a refusal before the call acts on it; may be nil
}

// notDryRun is the dryRun argument of write for requests that cannot be dry runs.
const notDryRun = false

// write sends req to a route of the client's registry, without a body if req is nil. It uses an idempotency
// key unless the write is a dry run, which counts as a read. replayed returns the address of a response's Replayed field.
func write[Resp any](ctx context.Context, c *Client, method, route string, req any, dryRun bool, options []WriteOption, replayed func(*Resp) *bool) (*Resp, error) {
	call := call{method: method, path: c.path(route), header: http.Header{}}
	if err := call.encode(req); err != nil {
		return nil, err
	}
	for _, option := range options {
		option(&call)
	}
	ignoresKey := dryRun && call.key != ""
	switch {
	case call.header.Get("If-None-Match") != "" && method != http.MethodPut:
		return nil, invalid("CreateOnly applies only to Put")
	case dryRun:
		call.key = ""
	case call.key == "":
		call.key = uuid.NewV4().String()
	case !isKey(call.key):
		return nil, invalid(fmt.Sprintf("idempotency key %q is not 1 to 255 printable ASCII characters", call.key))
	}
	resp, header, err := do[Resp](ctx, c, call)
	if err != nil {
		return nil, err
	}
	*replayed(resp) = header.Get("Idempotency-Replayed") == "true"
	readMissingContents(resp, header)
	if ignoresKey {
		warnOfIgnoredKey(resp)
	}
	return resp, nil
}

// warnOfIgnoredKey extends the warning in the response to a dry run. The server cannot, because it has not seen the key.
func warnOfIgnoredKey(resp any) {
	var warning *string
	switch r := resp.(type) {
	case *BumpResponse:
		warning = &r.Warning
	case *ReserveResponse:
		warning = &r.Warning
	case *BatchResponse:
		warning = &r.Warning
	case *ApplyResponse:
		warning = &r.Warning
	default:
		return
	}
	if *warning != "" {
		*warning += "; "
	}
	*warning += phrase.DryRunIgnoresKey
}

// encode makes req the body of the call, unless it is nil.
func (call *call) encode(req any) (err error) {
	if req == nil {
		return nil
	}
	if call.body, err = json.Marshal(req); err != nil {
		return fmt.Errorf("encoding request: %w", err)
	}
	call.header.Set("Content-Type", "application/json")
	return nil
}

// isKey reports whether key is 1 to 255 printable ASCII characters. It may contain spaces, but not at its ends,
// where HTTP would drop them.
func isKey(key string) bool {
	unprintable := func(r rune) bool { return r < ' ' || r > '~' }
	return 1 <= len(key) && len(key) <= 255 && strings.Trim(key, " ") == key && !strings.ContainsFunc(key, unprintable)
}

// do makes a call and decodes the response.
func do[Resp any](ctx context.Context, c *Client, call call) (resp *Resp, header http.Header, err error) {
	call.decode = func(body []byte) error {
		if len(body) == 0 {
			return errors.New("it is empty")
		}
		resp = new(Resp) // discard whatever an earlier attempt decoded
		return json.Unmarshal(body, resp)
	}
	if header, err = c.send(ctx, call); err != nil {
		return nil, nil, err
	}
	return resp, header, nil
}

// failure returns the error for an attempt that got no response from tesd. outcome applies to a write; see [call.outcome].
func (call *call) failure(endpoint, message string, outcome Outcome, err error) *Error {
	return &Error{Endpoint: endpoint, Message: message, Outcome: call.outcome(outcome), IdempotencyKey: call.key, err: err}
}

// outcome adjusts a write's outcome for this call: the outcome of a read is never unknown.
func (call *call) outcome(ofWrite Outcome) Outcome {
	if call.key == "" && !call.clusterWide && ofWrite == OutcomeUnknown {
		return OutcomeNotApplied
	}
	return ofWrite
}

const (
	// Bounds of the exponential backoff between rounds over the endpoints.
	backoffBase  = 10 * time.Millisecond
	backoffLimit = time.Second

	// restartTime is how long a client that has never reached tesd waits for it. A cluster may be restarting, but more
	// likely there is none at these endpoints.
	restartTime = 1500 * time.Millisecond

	// An attempt gets half of the remaining time, within these bounds. A leaderless node responds after 2
	// s; timing out before that would leave a write's outcome unknown.
	minAttempt = 2500 * time.Millisecond
	maxAttempt = 30 * time.Second

	largeBody = 256 << 10 // bytes
)

// send makes attempts until one settles the call or the time is up. It returns the headers of the response.
//
// It tries the endpoints in turn, starting with the one that last responded, and backs off after each full round. The section
// "Retries" of the package documentation lists the rules.
func (c *Client) send(ctx context.Context, call call) (http.Header, error) {
	var (
		end        = time.Now().Add(c.timeout)
		first      = int(c.preferred.Load())
		t          = tally{call: &call, last: make([]*Error, len(c.endpoints)), at: first}
		isWrite    = call.key != "" || call.clusterWide
		wait       time.Duration // the pause before the next attempt
		waited     time.Duration // the sum of all pauses so far
		retryAfter time.Duration // the longest wait that a server has asked for in this round
	)
	progress, stop := c.watchSlow(&call, first)
	defer stop()
	timeLeft := func() time.Duration {
		if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
			return time.Until(deadline)
		}
		return time.Until(end)
	}
	for n := 1; ; n++ {
		if ctx.Err() == nil && timeLeft() <= wait { // no attempt could follow
			return nil, t.gaveUp(context.DeadlineExceeded)
		} else if err := pause(ctx, wait); err != nil {
			return nil, t.gaveUp(err)
		}
		waited += wait
		t.at = (first + n - 1) % len(c.endpoints)
		failed := t.last[t.at]
		if failed == nil || !failed.notTesd { // an endpoint that turned out not to be tesd is not asked again
			left, start := timeLeft(), time.Now()
			limit := min(max(left/2, minAttempt), maxAttempt, left)
			progress(t.at, nil)
			var header http.Header
			header, failed = c.attempt(ctx, c.endpoints[t.at], &call, limit, n < len(c.endpoints))
			if failed == nil {
				c.preferred.Store(int64(t.at))
				return header, nil
			}
			end = end.Add(max(0, time.Since(start)-limit)) // extra time spent on a large body does not count
			t.add(failed, limit < minAttempt)
			progress(t.at, failed)
		}
		// A cluster-wide write has no idempotency key, so it is not repeated once it may have reached a node.
		unsafeToRepeat := call.clusterWide && failed.Outcome == OutcomeUnknown && !failed.absent
		if !failed.retry || unsafeToRepeat {
			if failed.Status != 0 { // tesd responded
				c.preferred.Store(int64(t.at))
			}
			if t.unknown {
				failed.Outcome = OutcomeUnknown
			}
			return nil, failed
		}
		wait = 0
		retryAfter = max(retryAfter, failed.RetryAfter)
		if n%len(c.endpoints) == 0 || failed.Status == http.StatusTooManyRequests {
			wait = max(backoff(n/len(c.endpoints)), retryAfter)
			retryAfter = 0
		}
		switch {
		case n < len(c.endpoints): // some endpoints have not been tried yet
		case call.once || t.every(func(e *Error) bool { return e.notTesd }):
			return nil, t.gaveUp(nil)
		case !c.reached.Load() && t.every(func(e *Error) bool { return e.absent }): // there is probably no cluster here
			if waited >= restartTime {
				return nil, t.gaveUp(nil)
			}
			wait = min(wait, restartTime-waited)
		case isWrite && !t.unknown && timeLeft() < minAttempt && !t.every(func(e *Error) bool { return e.Status == 0 }):
			// So far the write is known not to be applied. Another attempt might be cut off and make its outcome unknown.
			return nil, t.gaveUp(context.DeadlineExceeded)
		}
	}
}

// watchSlow implements [WithSlowCall]. progress records the current endpoint and any failure there.
// stop waits for a report in progress, so that none follows the end of the call.
func (c *Client) watchSlow(call *call, first int) (progress func(endpoint int, failed *Error), stop func()) {
	if c.slow == nil || call.stream != nil {
		return func(int, *Error) {}, func() {}
	}
	var at atomic.Int64
	var last atomic.Pointer[Error]
	at.Store(int64(first))
	reported := make(chan struct{})
	timer := time.AfterFunc(c.slowAfter, func() {
		defer close(reported)
		c.slow(c.endpoints[at.Load()], last.Load())
	})
	progress = func(endpoint int, failed *Error) {
		at.Store(int64(endpoint))
		if failed != nil {
			last.Store(new(*failed)) // a copy, because send modifies it
		}
	}
	return progress, func() {
		if !timer.Stop() {
			<-reported
		}
	}
}

// pause waits for d. It fails at once if the deadline comes before that, because no attempt could follow.
func pause(ctx context.Context, d time.Duration) error {
	if deadline, ok := ctx.Deadline(); ok && ctx.Err() == nil && time.Until(deadline) <= d {
		return context.DeadlineExceeded
	}
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// backoff returns the delay after a number of failed rounds, with full jitter.
func backoff(rounds int) time.Duration {
	doublings := min(max(rounds-1, 0), 7) // the seventh exceeds the limit
	return mathrand.N(min(backoffBase<<doublings, backoffLimit))
}

// A tally records the failed attempts of a call.
type tally struct {
	call    *call
	last    []*Error // how each endpoint failed; nil if it was not asked
	at      int      // the index of the latest attempt's endpoint
	unknown bool     // an attempt may have been applied, and no later one has settled it
}

// add records a failed attempt. short means that the attempt had less than minAttempt. If such an attempt got no
// response from tesd, the endpoint's earlier error is more informative and is kept.
func (t *tally) add(failed *Error, short bool) {
	if t.last[t.at] == nil || failed.Status != 0 || !short {
		t.last[t.at] = failed
	}
	if failed.Outcome == OutcomeUnknown || t.call.isSettledBy(failed) {
		t.unknown = failed.Outcome == OutcomeUnknown
	}
}

// every reports whether every endpoint has failed with an error that satisfies match.
func (t *tally) every(match func(*Error) bool) bool {
	return !slices.ContainsFunc(t.last, func(e *Error) bool { return e == nil || !match(e) })
}

// gaveUp returns the most informative error of an unsettled call: a response from tesd if there is one,
// then one from another server. why is the context error that ended the call, if any.
func (t *tally) gaveUp(why error) *Error {
	rank := func(e *Error) int {
		switch {
		case e.Status != 0: // tesd responded
			return 2
		case e.err == nil: // another server responded
			return 1
		}
		return 0
	}
	var best *Error
	for i := range t.last { // from the latest attempt back
		e := t.last[(t.at-i+len(t.last))%len(t.last)]
		if e != nil && (best == nil || rank(e) > rank(best)) {
			best = e
		}
	}
	if best == nil { // the call ended before its first attempt
		return t.call.failure("", why.Error(), OutcomeNotApplied, why)
	}
	best.ended = why
	if t.unknown {
		best.Outcome = OutcomeUnknown
	}
	named := []string{best.Endpoint}
	for _, e := range t.last {
		if e != nil && e.Status == 0 && !slices.Contains(named, e.Endpoint) {
			named = append(named, e.Endpoint)
			best.Others = append(best.Others, e)
		}
	}
	return best
}

// isSettledBy reports whether a refusal also determines the outcome of the call's earlier attempts. That takes a refusal which
// the cluster gives only after it has looked up the key, and at a time when the key's result could still be there.
func (call *call) isSettledBy(e *Error) bool {
	if e.Outcome != OutcomeRejected {
		return false
	}
	switch e.Code {
	case CodeEntityNotFound, CodeRevisionNotFound, CodeLineNotFound, CodeVersionConflict, CodeVersionTaken, CodeVersionOverflow,
		CodeNotPrerelease, CodeHasChildren, CodeEntityExists, CodeReverted, CodeReservationEnded, CodeReservationShared,
		CodePlanOutdated, CodeLeaseLost, CodeTreeMismatch, CodeRevisionMismatch, CodeIdempotencyKeyReused:
		return call.key != ""
	case CodeRegistryNotFound: // the key of a reservation is deleted with its registry, and can then store a later refusal
		return e.Replayed && !strings.HasSuffix(call.path, "/reservations")
	}
	return e.Replayed
}

// attempt makes one request and reads the response. limit is extended while a large body makes progress.
// If the call has untried endpoints, the attempt ends as soon as this one stalls.
func (c *Client) attempt(ctx context.Context, endpoint string, call *call, limit time.Duration, untried bool) (http.Header, *Error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	abort := func() { cancel(context.DeadlineExceeded) }
	late := time.AfterFunc(limit, abort)
	defer late.Stop()
	// After a large body the cluster needs time, too: a server takes up to 10 s, and 2 s more for each MiB.
	patience := c.timeout + time.Duration(len(call.body)>>20)*2*time.Second
	call.onProgress = func() { late.Reset(patience) }
	start := time.Now()
	var resp *http.Response
	var failed *Error
	switch {
	case untried || call.polls && len(c.endpoints) > 1:
		resp, failed = c.openOrSkip(ctx, endpoint, call, abort)
	case call.once: // this is the last attempt
		resp, failed = c.open(ctx, endpoint, call)
	default:
		resp, failed = c.open(c.onStalledLookup(ctx, endpoint, abort), endpoint, call)
	}
	if failed != nil {
		return nil, failed
	}
	defer resp.Body.Close()
	if call.stream != nil {
		late.Stop() // a download may take any time, as long as it makes progress
		if err := call.stream(&stallGuard{body: resp.Body, abort: late, limit: max(c.timeout, maxAttempt)}); err != nil {
			return nil, call.failure(endpoint, err.Error(), OutcomeUnknown, err)
		}
		return resp.Header, nil
	}
	body, err := io.ReadAll(&meter{ReadCloser: resp.Body, onProgress: call.onProgress})
	if err != nil {
		return nil, call.broken(ctx, endpoint, start, fmt.Errorf("reading the response: %w", err), OutcomeUnknown)
	}
	if err := call.decode(unzip(body)); err != nil {
		failed := call.failure(endpoint, "reading the response: "+err.Error(), OutcomeUnknown, err)
		failed.retry, failed.absent, failed.notTesd = true, true, true // treat it as a response from another server
		return nil, failed
	}
	return resp.Header, nil
}

// open sends a call to one endpoint, once, and returns a successful response whose body has not been read.
// If tesd does not respond, the error names the proxy that the call went through, because the proxy may be the cause.
func (c *Client) open(ctx context.Context, endpoint string, call *call) (*http.Response, *Error) {
	resp, failed := c.exchange(ctx, endpoint, call)
	if failed != nil && failed.Status == 0 && failed.Endpoint != "" {
		if proxy := transport.Proxy(c.http, endpoint); proxy != "" {
			failed.Message += " (through the proxy " + proxy + ")"
		}
	}
	return resp, failed
}

// exchange sends one HTTP request, and returns the response if it is a success from tesd. Otherwise the error says whether the
// request may have been applied, and whether another attempt may succeed.
func (c *Client) exchange(ctx context.Context, endpoint string, call *call) (*http.Response, *Error) {
	// A request that never got a connection was not sent. Only net/http's transport is known to trace
	// connections; with others, only a failed dial proves it.
	var tracesConns atomic.Bool
	var conns atomic.Int32
	tracesConns.Store(transport.Of(c.http) != nil)
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { tracesConns.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { conns.Add(1) },
	})
	start := time.Now()
	if err := c.authorize(ctx, call); err != nil {
		failed := call.failure("", err.Error(), OutcomeNotApplied, err)
		failed.retry = ctx.Err() != nil // the token source used up this attempt, but the call may have time left
		return nil, failed
	}
	req, err := call.request(traced, endpoint)
	if err != nil { // not expected, because New has checked the endpoint
		return nil, call.failure(endpoint, err.Error(), OutcomeRejected, err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		dial, ok := errors.AsType[*net.OpError](err)
		dialFailed := ok && dial.Op == "dial"
		neverSent := (tracesConns.Load() && conns.Load() == 0) || (!tracesConns.Load() && dialFailed)
		if neverSent {
			failed := call.broken(ctx, endpoint, start, err, OutcomeNotApplied)
			timeout, ok := errors.AsType[net.Error](err)
			failed.absent = ctx.Err() == nil && !(ok && timeout.Timeout()) // a timeout does not prove that no node is there
			return nil, failed
		}
		c.reached.Store(true) // something accepted the connection, and it was probably tesd
		return nil, call.broken(ctx, endpoint, start, err, OutcomeUnknown)
	}
	bodyLimit := int64(4 << 10) // the response of a server other than tesd may never end
	fromTesd := resp.Header.Get(requestIDHeader) != ""
	if fromTesd {
		c.reached.Store(true)
		if err := c.checkCluster(ctx, endpoint, resp); err != nil {
			resp.Body.Close()
			return nil, call.failure(endpoint, err.Error(), OutcomeUnknown, err)
		}
		if resp.StatusCode/100 == 2 {
			if revision, err := strconv.ParseUint(resp.Header.Get("Tes-Revision"), 10, 64); err == nil {
				c.received.Store(&position{resp.Header.Get("Tes-Cluster"), revision})
			}
			return resp, nil
		}
		bodyLimit = math.MaxInt64
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, bodyLimit))
	if err != nil && fromTesd {
		return nil, call.broken(ctx, endpoint, start, err, OutcomeUnknown)
	}
	failed := call.refusal(endpoint, resp, unzip(body))
	if wasResent(resp, conns.Load()) && !call.isSettledBy(failed) {
		failed.Outcome = call.outcome(OutcomeUnknown)
	}
	c.explainToken(failed)
	if call.onRefusal != nil {
		call.onRefusal(failed)
	}
	return nil, failed
}

// wasResent reports whether a request took more connections than its redirects explain. If a reused
// connection breaks, net/http silently sends the request again, and a caller's transport may retry
// too. The response then describes only the last copy, but an earlier one may have been applied.
func wasResent(resp *http.Response, conns int32) bool {
	for resp.Request != nil && resp.Request.Response != nil {
		resp = resp.Request.Response
		conns--
	}
	return conns > 1
}

// A meter calls onProgress after each 256 KiB of a body, so that a transfer that makes progress gets more time.
type meter struct {
	io.ReadCloser
	onProgress func()
	read       int
}

// Read reads from the body.
func (m *meter) Read(b []byte) (int, error) {
	n, err := m.ReadCloser.Read(b)
	m.read += n
	if m.read >= largeBody {
		m.read = 0
		m.onProgress()
	}
	return n, err
}

// request makes the HTTP request for one endpoint.
func (call *call) request(ctx context.Context, endpoint string) (*http.Request, error) {
	target := endpoint + call.path
	if len(call.query) > 0 {
		target += "?" + call.query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, call.method, target, nil)
	if err != nil {
		return nil, err
	}
	if call.body != nil {
		onProgress := call.onProgress // a copy, because the next attempt replaces the field
		req.ContentLength = int64(len(call.body))
		req.GetBody = func() (io.ReadCloser, error) {
			return &meter{ReadCloser: io.NopCloser(bytes.NewReader(call.body)), onProgress: onProgress}, nil
		}
		req.Body, _ = req.GetBody()
	}
	maps.Copy(req.Header, call.header)
	if call.key != "" {
		req.Header.Set("Idempotency-Key", call.key)
	}
	return req, nil
}

// certificateFault describes a certificate verification error, or returns "" for other errors.
func certificateFault(err error) string {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "its certificate is from an authority that this client does not trust"
	} else if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		names := slices.Clone(wrong.Certificate.DNSNames)
		for _, ip := range wrong.Certificate.IPAddresses {
			names = append(names, ip.String())
		}
		return fmt.Sprintf("its certificate is valid for %s, not for %s", cmp.Or(strings.Join(names, ", "), "no host"), wrong.Host)
	} else if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		const form = "2006-01-02 15:04 MST"
		return fmt.Sprintf("its certificate is valid from %s to %s, and now it is %s",
			invalid.Cert.NotBefore.Format(form), invalid.Cert.NotAfter.Format(form), time.Now().UTC().Format(form))
	}
	return ""
}

// broken returns the error of an attempt that got no complete response.
func (call *call) broken(ctx context.Context, endpoint string, start time.Time, err error, outcome Outcome) *Error {
	message := err.Error()
	if inner, ok := errors.AsType[*url.Error](err); ok {
		message = inner.Err.Error() // without the URL, since Error names the endpoint itself
	}
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		message = strings.TrimPrefix(dial.Err.Error(), "connect: ") // without the address
	} else if ok && dial.Op == "proxyconnect" {
		message = "the proxy cannot be reached: " + dial.Err.Error()
	}
	switch {
	case ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))):
		message, err = fmt.Sprintf("no response after %v", time.Since(start).Round(time.Millisecond)), context.Cause(ctx)
	case isRaftPort(err):
		message = transport.IsRaftPort
	case errors.Is(err, http.ErrSchemeMismatch):
		message = "the server does not use TLS; use an http:// endpoint"
	default:
		message = cmp.Or(certificateFault(err), message)
	}
	failed := call.failure(endpoint, message, outcome, err)
	failed.retry = true
	return failed
}
