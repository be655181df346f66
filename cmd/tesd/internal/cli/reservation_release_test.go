package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
)

// TestCommitWithUnknownOutcome does not run the command, because "tesd release" tries to commit for ten minutes.
func TestCommitWithUnknownOutcome(t *testing.T) {
	var stderr strings.Builder
	app := &App{started: true}
	app.Stderr = &stderr
	r := &releaser{Remote: &Remote{App: app}}
	r.connection = func() (connection, error) { return connection{}, nil }
	r.spec.Change.NewVersion = new("1.2.0")
	r.spec.Reserved = &client.ReserveResponse{Reservation: 7}

	err := r.explainCommit(&client.Error{Status: 503, Message: "no response in time", Outcome: client.OutcomeUnknown, IdempotencyKey: "random"})
	if code := app.exit(&cobra.Command{}, err); code != ExitUnknown {
		t.Errorf("the exit code is %d, want %d", code, ExitUnknown)
	}
	if got := stderr.String(); !strings.Contains(got, "To finish the release: tesd commit 7") || strings.Contains(got, "--idempotency-key") {
		t.Errorf("the advice must be to commit, and not to repeat the release with a key:\n%s", got)
	}
}
