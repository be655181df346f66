package forge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// unannouncedPause is the first pause after a rate limit that does not say when it ends. GitHub asks for a minute, and may
// ban a client that tries again sooner.
const unannouncedPause = time.Minute

// maxDoublings limits the growth of the pauses of one request.
const maxDoublings = 6

// maxLag is how long a forge may take to notice a push. Users of GitLab have seen half a minute.
const maxLag = time.Minute

// isRateLimit reports whether a response refuses a request only for now. GitHub also uses the status 403 for that.
func isRateLimit(resp *http.Response, body []byte) bool {
	if resp.StatusCode != http.StatusForbidden {
		return resp.StatusCode == http.StatusTooManyRequests
	}
	_, isAnnounced := announcedPause(resp.Header)
	return isAnnounced || bytes.Contains(bytes.ToLower(body), []byte("rate limit"))
}

// limitPause returns how long to wait for a rate limit, if a request has already waited for a number of earlier ones. The
// pause grows even if the forge asks for none, as it seems to when the clocks differ.
func limitPause(header http.Header, earlier int) time.Duration {
	doublings := min(earlier, maxDoublings)
	if pause, ok := announcedPause(header); ok {
		return max(pause, time.Second<<doublings)
	}
	return unannouncedPause << doublings
}

// announcedPause returns the time until the end of a rate limit, if one of these headers has it:
//
//	Retry-After: 60
//	Retry-After: Fri, 02 Jan 2026 00:00:00 GMT
//	X-RateLimit-Reset: 1767312000 (only with X-RateLimit-Remaining: 0)
func announcedPause(header http.Header) (time.Duration, bool) {
	retryAfter := header.Get("Retry-After")
	if seconds, err := strconv.ParseInt(retryAfter, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second, true
	}
	if end, err := http.ParseTime(retryAfter); err == nil {
		return time.Until(end), true
	}
	reset, err := strconv.ParseInt(header.Get("X-RateLimit-Reset"), 10, 64)
	if err != nil || header.Get("X-RateLimit-Remaining") != "0" {
		return 0, false
	}
	return time.Until(time.Unix(reset, 0)), true
}

// awaitLimit waits for a rate limit. If that would take too long, it returns the forge's refusal at once.
func (a *api) awaitLimit(ctx context.Context, pause time.Duration, refusal error) error {
	if pause > a.patience {
		return fmt.Errorf("%w; %s limits the rate of requests, and a pause of %v would exceed --wait", refusal, a.root.Host, pause.Round(time.Second))
	}
	a.patience -= pause
	a.logf("%s limits the rate of requests; waiting for %v", a.root.Host, pause.Round(time.Second))
	return a.sleep(ctx, pause)
}

func (a *api) Await(ctx context.Context, task string, try func() (lags bool, err error)) error {
	left := min(maxLag, a.patience)
	for pause := firstBackoff; ; pause *= 2 {
		lags, err := try()
		if !lags || left <= 0 {
			return err
		}
		if pause == firstBackoff {
			a.logf("waiting up to %v for %s to %s", left.Round(time.Second), a.root.Host, task)
		}
		if err := a.sleep(ctx, min(pause, left)); err != nil {
			return err
		}
		left -= pause
	}
}

// postPull opens a pull request. It tries again while the refusal has all the words with which the
// forge says that it does not know the branch. For example, GitLab answers
// {"message":{"source_branch":["does not exist"]}}.
func (a *api) postPull(ctx context.Context, path string, body object, result any, words ...string) error {
	return a.Await(ctx, "see the new branch", func() (bool, error) {
		err := a.call(ctx, http.MethodPost, path, body, result)
		refusal, ok := errors.AsType[*statusError](err)
		if !ok {
			return false, err
		}
		isMissing := func(word string) bool { return !strings.Contains(refusal.message, word) }
		refusal.isLag = !slices.ContainsFunc(words, isMissing)
		return refusal.isLag, err
	})
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
