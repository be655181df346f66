package upload

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"time"
)

// defaultPause is the time until the next attempt if the index names none.
const defaultPause = time.Minute

// patiently sends a request about a package to its index, and repeats it while the index limits the rate.
func (b *Batch) patiently(ctx context.Context, a *artifact, request func() error) error {
	for {
		err := request()
		if !a.reports(err, http.StatusTooManyRequests) {
			return err
		}
		pause := pauseAfter(err)
		if time.Now().Add(pause).After(b.waitDeadline()) {
			return fmt.Errorf("%w\nThe index limits the rate of requests, and waiting another %v would exceed --wait %v. "+
				"Run the command again later, or with a longer --wait", err, pause, b.Wait)
		}
		b.logf("the index limits the rate of requests; trying %s again in %v", a.pkg, pause)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// sendPatiently is like send, but waits while the index limits the rate.
func (b *Batch) sendPatiently(ctx context.Context, a *artifact, o Options) (sent bool, err error) {
	err = b.patiently(ctx, a, func() error {
		sent, err = b.send(ctx, a, o)
		o.Rerun = o.Rerun || len(a.files) > 1 // the index may have accepted the first file
		return err
	})
	return sent, a.explainDenial(err)
}

// waitDeadline returns when the batch stops waiting. The time runs from the first refusal of any package.
func (b *Batch) waitDeadline() time.Time {
	b.limitedOnce.Do(func() { b.limitedSince = time.Now() })
	return b.limitedSince.Add(b.Wait)
}

// pauseAfter returns how long to wait after an index has reported a rate limit. Cargo's registry
// names the time, as in "Please try again after Fri, 02 Jan 2026 15:04:05 GMT".
func pauseAfter(refusal error) time.Duration {
	match := regexp.MustCompile(`try again after (\w+, .+? GMT)`).FindStringSubmatch(refusal.Error())
	if match == nil {
		return defaultPause
	}
	next, err := http.ParseTime(match[1])
	if err != nil {
		return defaultPause
	}
	return max(time.Until(next), 0).Truncate(time.Second) + time.Second
}
