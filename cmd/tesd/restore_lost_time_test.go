package main

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// moment returns a time in a millisecond of its own.
func moment() string {
	now := <-time.After(2 * time.Millisecond)
	<-time.After(2 * time.Millisecond)
	return now.UTC().Format(time.RFC3339Nano)
}

// wantNotices runs commands, and checks how many restores each one mentions on standard error.
func (o *outage) wantNotices(want int, commands ...string) {
	o.t.Helper()
	for _, command := range commands {
		var stderr strings.Builder
		code := run(o.t.Context(), strings.Fields(command), o.env, nil, io.Discard, &stderr)
		if got := strings.Count(stderr.String(), "was restored or rolled back"); got != want || code != cli.ExitDone {
			o.t.Errorf("tesd %s exits with %d and has %d notices, want %d:\n%s", command, code, got, want, &stderr)
		}
	}
}

// backUpContinuously follows the node until the backup has all writes so far.
func (o *outage) backUpContinuously() {
	o.backup = filepath.Join(o.t.TempDir(), "continuous")
	ctx, stop := context.WithCancel(o.t.Context())
	ended := make(chan int)
	go func() {
		ended <- run(ctx, []string{"backup", "--follow", o.backup}, o.env, nil, io.Discard, io.Discard)
	}()
	for run(ctx, []string{"backup", "--check", o.backup}, nil, nil, io.Discard, io.Discard) != cli.ExitDone {
		select {
		case code := <-ended:
			o.t.Fatalf("the backup process exits with %d", code)
		case <-time.After(50 * time.Millisecond):
		}
	}
	stop()
	<-ended
}

// TestAnswersAboutLostTime checks that each answer about the time that a restore has lost says so, and
// that no other one does. The first restore is of a file, and the second of a continuous backup.
func TestAnswersAboutLostTime(t *testing.T) {
	o := startBeforeOutage(t)
	about := func(time string) []string {
		return []string{"list --at " + time, "get app --at " + time, "show " + time, "diff " + time + " " + time, "history --since " + time + " --until " + time}
	}
	early := moment()
	o.want(cli.ExitDone, "bump patch app") // 1.0.1, in revision 2
	o.want(cli.ExitDone, "backup "+o.backup)
	o.want(cli.ExitDone, "bump minor app")
	lost := moment()
	o.restore()
	o.want(cli.ExitDone, "registry unfreeze -A")
	after := moment()

	for range 2 { // before the next write, and after it
		o.wantNotices(1, about(lost)...)
		o.wantNotices(1, "history", "history app --last 2", "diff "+after+" "+early, "versions --since "+early)
		o.wantNotices(0, about(early)...)
		o.wantNotices(0, about(after)...)
		o.wantNotices(0, "history --until 2", "history --since "+after, "diff 1 2", "list --at 2", "versions --since "+after)
		o.want(cli.ExitDone, "bump major app")
	}
	o.wantNotices(1, "diff app@1.0.1 app@2.0.0")
	o.wantNotices(0, "diff app@2.0.0 app@3.0.0", "history --last 1")

	// A new registry may have existed in the lost time, but its own history is whole.
	o.want(cli.ExitDone, "create tool 1.0.0 --registry later")
	o.wantNotices(1, "list --registry later --at "+lost)
	o.wantNotices(0, "history --registry later")

	o.backUpContinuously()
	o.want(cli.ExitDone, "bump minor app")
	lostAgain := moment()
	o.restore()
	o.wantNotices(1, about(lost)...)
	o.wantNotices(1, about(lostAgain)...)
	o.wantNotices(0, about(after)...)
	o.wantNotices(2, "history", "diff "+early+" "+lostAgain)
}
