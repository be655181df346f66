package git

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// ErrRefused means that a push is not allowed, so that a rerun would fail too. The remote has rejected the ref, the hook
// pre-push has vetoed the push, or the credentials are missing or denied. Any other failure may be an outage.
var ErrRefused = errors.New("the push was refused")

var (
	// rejectedRef matches the line of "git push --porcelain" for a ref that the remote has seen and declined.
	rejectedRef = lazyregexp.New(`(?m)^!\t\S+\t\[(remote )?rejected\]`)

	// deniedCredentials matches what git, curl, ssh and the forges say to a user who may not push. No exit code shows that.
	deniedCredentials = lazyregexp.New(`(?i)(HTTP|returned error:) 40[13]\b|authentication failed|could not read (username|password)|` +
		`unable to get password|permission denied( \(|, please| for writing)|permission to \S+ denied|access denied|` +
		`not (allowed|authorized) to (push|upload|write)|marked as read only|not have write access|write access .* not granted`)

	// reportLine matches the lines in which git reports on a push after it has connected.
	reportLine = lazyregexp.New(`(?m)^(!\t|remote: |fatal: |error: RPC ).*`)

	// serverError matches the words with which a rejection blames a failure of the server, and not a rule.
	serverError = lazyregexp.New(`(?i)(HTTP|status|error):? \(?(5\d\d|408|429)\b|internal (server |API )?(error|unreachable)|bad gateway|` +
		`(service|temporarily) unavailable|gateway time|timed out|rate limit|too many requests|try again later|` +
		`could not resolve|failed to connect|connection (was )?(reset|refused)|empty reply|no space left|` +
		`unpacker error|unable to migrate|missing necessary objects|cannot lock|failed to (lock|write|update ref)|\(fail(ed|ure)\)`)
)

// pushAndClassify is like push, but its error matches [ErrRefused] if the failure is a known kind
// of refusal. For example, git reports a rejected ref as:
//
//	!\trefs/tags/v1:refs/tags/v1\t[remote rejected] (pre-receive hook declined)
func (r *Repo) pushAndClassify(ctx context.Context, refspecs ...string) error {
	trace, err := os.CreateTemp(r.GitDir, "tesd-push-trace-")
	if err != nil {
		return err
	}
	trace.Close()
	defer os.Remove(trace.Name())

	traced := r.withHooks("pre-push").inEnglish().with("GIT_TRACE2_EVENT=" + trace.Name())
	out, err := traced.run(ctx, "", append([]string{"push", "--quiet", "--porcelain", "--no-follow-tags", r.remote}, refspecs...)...)
	if err == nil {
		return nil
	}
	isRejected := rejectedRef.MatchString(out)
	if out = plainText(strings.TrimSuffix(out, "Done")); out != "" {
		err = fmt.Errorf("%w\n%s", err, out)
	}
	events, _ := os.ReadFile(trace.Name()) // without them, a veto counts as an outage
	hookCode, hasHook := prePushExit(string(events))
	if hookCode != 0 {
		return fmt.Errorf("%w by the hook pre-push: %w", ErrRefused, err)
	}
	report := strings.TrimPrefix(err.Error(), "git push: ")
	if hasHook { // it may print anything, such as the names of tests
		report = strings.Join(reportLine.FindAllString(report, -1), "\n")
	}
	isDenied := isRejected || deniedCredentials.MatchString(report)
	if isDenied && !serverError.MatchString(report) {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return err
}

// prePushExit returns the exit code of the hook pre-push in git's trace of a push. Nothing else
// tells a veto from a connection that breaks after the hook, because git can end both with the same
// exit code and message. If git runs several such hooks, the first failure counts. The events look
// like this, without their other fields:
//
//	{"event":"child_start","sid":"...","child_id":1,"hook_name":"pre-push"}
//	{"event":"child_exit","sid":"...","child_id":1,"code":0}
func prePushExit(events string) (code int, hasRun bool) {
	type child struct {
		Parent string `json:"sid"` // the hook may run git too
		Number int    `json:"child_id"`
	}
	isHook := make(map[child]bool)
	for line := range strings.Lines(events) {
		var event struct {
			child
			Kind string `json:"event"`
			Hook string `json:"hook_name"`
			Code int    `json:"code"`
		}
		if json.Unmarshal([]byte(line), &event) != nil {
			continue
		}
		if event.Hook == "pre-push" {
			isHook[event.child] = true
		}
		if event.Kind == "child_exit" && isHook[event.child] {
			code, hasRun = cmp.Or(code, event.Code), true
		}
	}
	return code, hasRun
}
