package forge

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	requestTimeout = 30 * time.Second
	maxAttempts    = 4                      // while the server fails
	firstBackoff   = 500 * time.Millisecond // doubles with each attempt
	maxResponse    = 32 << 20
	maxMessage     = 300 // bytes of a forge's error message
	maxPullPages   = 20  // of pull requests, latest first
)

// An api sends the requests of one forge.
type api struct {
	root   *url.URL
	token  string
	header http.Header
	logf   func(format string, args ...any)
	sleep  func(context.Context, time.Duration) error

	patience time.Duration // how much longer all requests together may wait for rate limits
}

// object is the body of a request.
type object = map[string]any

// A statusError is an unsuccessful response.
type statusError struct {
	status  int
	message string
	isLimit bool // it reports a rate limit, for which GitHub also uses the status 403
	isLag   bool // the forge has not noticed a push yet
}

func (e *statusError) Error() string { return e.message }

func hasStatus(err error, status int) bool {
	e, ok := errors.AsType[*statusError](err)
	return ok && e.status == status
}

// Remedy says what to do about a failed write to a forge. Forges also answer 404 to a token that lacks a permission.
func Remedy(err error) string {
	if e, ok := errors.AsType[*statusError](err); ok && !e.isLimit && !e.isLag {
		switch e.status {
		case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound:
			return "set " + TokenVariable + " to a token that may do that"
		case http.StatusBadRequest, http.StatusUnprocessableEntity:
			return "correct what the forge objects to"
		}
	}
	return "run the command again"
}

// A request is a call of the API.
type request struct {
	method string
	path   string // escaped
	body   object
	once   bool // a failure of the server is final, because a second request could create a second object
}

// call sends a request to a path, which must be escaped, and decodes the response into result.
func (a *api) call(ctx context.Context, method, path string, body object, result any) error {
	_, err := a.exchange(ctx, request{method: method, path: path, body: body}, result)
	return err
}

// exchange is like call, and also returns the header of the response. It waits for rate limits, and repeats a request after
// a failure of the server. That is safe because forges refuse a second release of a tag and a second pull request of a branch.
func (a *api) exchange(ctx context.Context, r request, result any) (header http.Header, err error) {
	defer func() {
		if route, _, _ := strings.Cut(r.path, "?"); err != nil {
			err = fmt.Errorf("%s %s%s: %w", r.method, a.root, route, err)
		}
	}()
	var limits, failures int // so far
	for {
		resp, text, err := a.send(ctx, r.method, r.path, r.body)
		switch {
		case err != nil:
			return nil, err
		case resp.StatusCode/100 == 2:
			if json.Unmarshal(text, result) != nil {
				return nil, fmt.Errorf("the response (%s) is not what the forge's API sends", resp.Header.Get("Content-Type"))
			}
			return resp.Header, nil
		case isRateLimit(resp, text):
			err = a.awaitLimit(ctx, limitPause(resp.Header, limits), a.refusal(resp, text))
			limits++
		case resp.StatusCode >= http.StatusInternalServerError && !r.once && failures+1 < maxAttempts:
			err = a.sleep(ctx, firstBackoff<<failures)
			failures++
		default:
			err = a.refusal(resp, text)
		}
		if err != nil {
			return nil, err
		}
	}
}

// send makes one request and reads the whole response.
func (a *api) send(ctx context.Context, method, path string, body object) (*http.Response, []byte, error) {
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return nil, nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, a.root.String()+path, &content)
	if err != nil {
		return nil, nil, err
	}
	req.Header = a.header.Clone()
	req.Header.Set("User-Agent", "tesd")
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	client := http.Client{Timeout: requestTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if e, ok := errors.AsType[*url.Error](err); ok && e.Timeout() {
		return nil, nil, fmt.Errorf("no answer within %v", requestTimeout)
	} else if ok {
		return nil, nil, e.Err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	if len(text) > maxResponse {
		return nil, nil, fmt.Errorf("the response is larger than %d MiB", maxResponse>>20)
	}
	return resp, text, err
}

// refusal describes an unsuccessful response. It quotes only JSON, because an error page is of no use in a log.
func (a *api) refusal(resp *http.Response, text []byte) error {
	message := resp.Status
	var detail bytes.Buffer
	if json.Compact(&detail, text) == nil {
		quoted := strings.ReplaceAll(detail.String(), a.token, "***")
		if len(quoted) > maxMessage {
			quoted = cutBytes(quoted, maxMessage) + "…"
		}
		message += ": " + quoted
	}
	switch {
	case resp.StatusCode == http.StatusUnauthorized:
		message += "; the token is not valid"
	case resp.StatusCode/100 == 3:
		message += `; the token is never sent across a redirect, so update the remote if the repository has moved`
	}
	return &statusError{status: resp.StatusCode, message: message, isLimit: isRateLimit(resp, text)}
}

// exists reports whether a path can be read.
func (a *api) exists(ctx context.Context, path string) (bool, error) {
	err := a.call(ctx, http.MethodGet, path, nil, &struct{}{})
	if hasStatus(err, http.StatusNotFound) {
		return false, nil
	}
	return err == nil, err
}

// find returns the first element of a paged list that matches, or nil. It counts the pages itself, and never sends the token
// to the address in a Link header.
func find[T any](ctx context.Context, a *api, path string, query url.Values, maxPages int, matches func(*T) bool) (*T, error) {
	for page := 1; page <= maxPages; page++ {
		query.Set("page", strconv.Itoa(page))
		var items []*T
		header, err := a.exchange(ctx, request{method: http.MethodGet, path: path + "?" + query.Encode()}, &items)
		if err != nil {
			return nil, err
		}
		for _, item := range items {
			if item != nil && matches(item) {
				return item, nil
			}
		}
		hasNext := strings.Contains(strings.Join(header.Values("Link"), ","), `rel="next"`) || header.Get("X-Next-Page") != ""
		if !hasNext {
			break
		}
	}
	return nil, nil
}
