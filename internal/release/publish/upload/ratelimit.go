package upload

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"time"
)

// rateLimited is how the package managers report the status 429. The number alone could be the size of a file.
const rateLimited = `(?i)\bE429\b|\b429:?\s+\(?Too\s+Many\s+Requests|(status|code:?|error)\s+429\b`

// defaultPause is the time until the next attempt if the index names none.
const defaultPause = time.Minute

// sendPatiently is like send, but waits while the index limits the rate.
func (b *Batch) sendPatiently(ctx context.Context, a *artifact, o Options) (sent bool, err error) {
	for {
		sent, err = b.send(ctx, a, o)
		if !failedWith(err, rateLimited) {
			return sent, err
		}
		pause := pauseAfter(err)
		if time.Now().Add(pause).After(b.waitDeadline(o.Wait)) {
			return sent, fmt.Errorf("%w\nThe index limits the rate of uploads, and waiting another %v would exceed --wait %v. "+
				"Run the command again later, or with a longer --wait", err, pause, o.Wait)
		}
		b.logf("the index limits the rate of uploads; trying %s again in %v", a.pkg, pause)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return sent, context.Cause(ctx)
		}
		o.Rerun = o.Rerun || len(a.files) > 1 // the index may have accepted the first file
	}
}

// waitDeadline returns when the batch stops waiting. The time runs from the first refusal of any package.
func (b *Batch) waitDeadline(wait time.Duration) time.Time {
	b.limitedOnce.Do(func() { b.limitedSince = time.Now() })
	return b.limitedSince.Add(wait)
}

// pauseAfter returns how long an index wants to be left alone. Cargo's registry names the time in its message.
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
