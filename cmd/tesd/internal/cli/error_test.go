package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/text/phrase"
)

// TestExitCodes checks the exit code for each kind of error, also when it is wrapped.
//
// An interruption says nothing about the cluster, so it is a plain failure, unless it leaves the outcome of a write unknown.
func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		name string
		err  error
		want int
	}{
		{"none", nil, ExitDone},
		{"usage", Usagef("x"), ExitUsage},
		{"an error of no known kind", errors.New("x"), ExitFailed},
		{"interrupted", context.Canceled, ExitFailed},
		{"interrupted before it was sent", errors.Join(client.ErrUnavailable, context.Canceled), ExitFailed},
		{"interrupted in flight", errors.Join(client.ErrUnknownOutcome, context.Canceled), ExitUnknown},
		{"an error with its own code", &codeError{ExitUnavailable, "x"}, ExitUnavailable},
		// "tesd diff" uses ExitUsage instead of ExitFailed, because its code 1 means that there is a difference.
		{"diff failed", WithFailureCode(errors.New("x"), ExitUsage), ExitUsage},
		{"diff was interrupted", WithFailureCode(context.Canceled, ExitUsage), ExitUsage},
		{"nothing to compare with", WithFailureCode(&client.Error{Status: 404, Outcome: client.OutcomeRejected}, ExitUsage), ExitNotFound},
		{"the cluster is unavailable", fmt.Errorf("x: %w", client.ErrUnavailable), ExitUnavailable},
		{"a gap in the history counts as not found", fmt.Errorf("x: %w", &client.GapError{}), ExitNotFound},
		{"key reused", &client.Error{Status: 422, Code: client.CodeIdempotencyKeyReused, Outcome: client.OutcomeRejected}, ExitConflict},
		{"not allowed", client.ErrNotAllowed, ExitNotAllowed},
		{"verification", &client.VerificationError{}, ExitVerification},
		{"divergence", fmt.Errorf("running the node: %w", cluster.ErrDiverged), ExitDiverged},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := ExitCode(c.err); got != c.want {
				t.Errorf("exit code %d, want %d", got, c.want)
			}
		})
	}
}

// TestUnknownRouteSuggestsOldNode checks that a 404 for an unknown route suggests that the node runs an older release,
// and that another 404 does not.
func TestUnknownRouteSuggestsOldNode(t *testing.T) {
	for operation, want := range map[string]bool{"route": true, "removeNode": false} {
		e := &client.Error{Status: 404, Code: client.CodeNotFound, Endpoint: "http://127.0.0.1:1", Outcome: client.OutcomeRejected}
		e.Context.Operation = operation
		if text := refusalText(e); strings.Contains(text, "older release") != want {
			t.Errorf("operation %s:\n%s", operation, text)
		}
	}
}

// TestAdviceToWorkOffline checks that --offline is suggested only if the command has that flag, no cluster is named,
// and no node has responded. The commands only pretend to call, because a real cluster may be listening at the default
// endpoints.
func TestAdviceToWorkOffline(t *testing.T) {
	for _, c := range []struct {
		name      string
		flag      string // that the command has
		endpoints string
		status    int // of the response; 0 if no node has responded
		want      bool
	}{
		{name: "no cluster is named", flag: "offline", want: true},
		{name: "the named cluster is down", flag: "offline", endpoints: "http://127.0.0.1:1", want: false},
		{name: "a default node has no leader", flag: "offline", status: 503, want: false},
		{name: "the command needs a cluster", flag: "dry-run", want: false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var stderr strings.Builder
			a := &App{Dir: t.TempDir(), Environ: []string{"HOME=" + t.TempDir(), "TESD_ENDPOINTS=" + c.endpoints}, Stderr: &stderr}
			command := &cobra.Command{Use: "plan"}
			command.Flags().Bool(c.flag, false, "")
			endpoint := a.Remote(command).Endpoints()[0]
			a.started = true
			a.exit(command, &client.Error{Status: c.status, Endpoint: endpoint, Outcome: client.OutcomeNotApplied})
			if strings.Contains(stderr.String(), "pass --offline") != c.want {
				t.Errorf("%s:\n%s", c.name, &stderr)
			}
		})
	}
}

// TestShellQuote checks that a word is quoted only if a shell would otherwise change it.
func TestShellQuote(t *testing.T) {
	for text, want := range map[string]string{"": "''", "a-b_1": "a-b_1", "a b": "'a b'", "it's": `'it'\''s'`, "$x": "'$x'"} {
		if got := phrase.ShellQuote(text); got != want {
			t.Errorf("%q is quoted as %s, want %s", text, got, want)
		}
	}
}

// TestNoAdviceToStartARunningCluster checks that a node which responds with another protocol or certificate does not count as absent.
func TestNoAdviceToStartARunningCluster(t *testing.T) {
	plain, secure := httptest.NewServer(nil), httptest.NewUnstartedServer(nil)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	for want, endpoint := range map[string]string{
		"the server uses TLS":         strings.Replace(secure.URL, "https:", "http:", 1),
		"the server does not use TLS": strings.Replace(plain.URL, "http:", "https:", 1),
		"not for localhost":           strings.Replace(secure.URL, "127.0.0.1", "localhost", 1),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c, err := client.New([]string{endpoint}, client.WithHTTPClient(secure.Client()))
			if err != nil {
				t.Fatal(err)
			}
			_, err = c.Ready(t.Context())
			failed, ok := errors.AsType[*client.Error](err)
			if !ok {
				t.Fatalf("got %v, want an error of the client", err)
			}
			if text := refusalText(failed); !strings.Contains(text, want) || strings.Contains(text, "No node responded") {
				t.Errorf("got %q, want %q without further advice", text, want)
			}
		})
	}
}
