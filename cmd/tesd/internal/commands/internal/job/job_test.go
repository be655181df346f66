//go:build linux || darwin

package job_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/job"
)

func pipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Close()
		w.Close()
	})
	return r, w
}

// shell returns a command in whose script "sh -c $UPLOAD" prints a line and blocks until the test ends.
func shell(t *testing.T, script string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", script)
	cmd.Env = append(os.Environ(), "UPLOAD=echo started; read line <&3")
	blocked, _ := pipe(t)
	cmd.ExtraFiles = []*os.File{blocked}
	return cmd
}

// TestCancelStopsEveryProcess checks that canceling a job ends all its descendants, and never counts as success.
// $UPLOAD prints a line, which triggers the cancellation, and then blocks. Code 143 stands for SIGTERM.
func TestCancelStopsEveryProcess(t *testing.T) {
	for name, c := range map[string]struct {
		script, output string
		code           int
		grace          time.Duration
	}{
		"child":             {script: `sh -c "$UPLOAD"; echo next step`, code: 143},
		"orphan":            {script: `(sh -c 'read line <&3' &); sh -c "$UPLOAD"`, code: 143},
		"empty environment": {script: `env -i /bin/sh -c "$UPLOAD"; echo next step`, code: 143},
		"ignores SIGTERM":   {script: `trap '' TERM; sh -c "$UPLOAD"; echo next step`, code: 143, grace: time.Millisecond},
		"cleans up":         {script: `trap 'echo clean; exit 3' TERM; sh -c "$UPLOAD"`, output: "clean\n", code: 3},
		"claims success":    {script: `trap 'exit 0' TERM; sh -c "$UPLOAD"`, code: 143},
	} {
		t.Run(name, func(t *testing.T) {
			r, w := pipe(t)
			cmd, out := shell(t, c.script), bufio.NewReader(r)
			cmd.Stdout = w
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				out.ReadString('\n')
				cancel()
			}()
			err := job.Run(ctx, cmd, job.Options{Grace: c.grace})
			if e, ok := errors.AsType[*job.Error](err); !ok || e.Code != c.code || !e.Unsettled {
				t.Errorf("Run returned %#v, want an unsettled error with code %d", err, c.code)
			}
			w.Close()
			r.SetReadDeadline(time.Now().Add(10 * time.Second)) // a survivor keeps the pipe open
			if rest, err := io.ReadAll(out); err != nil || string(rest) != c.output {
				t.Errorf("output after the cancellation: %q, %v; want %q", rest, err, c.output)
			}
		})
	}
}

// TestFailure checks that a failed job has its exit code. It is unsettled, so that its effect is uncertain, if a signal
// ended it or it left a process behind.
func TestFailure(t *testing.T) {
	for script, want := range map[string]job.Error{
		`exit 42`:                  {Code: 42},
		`exit 255`:                 {Code: 255},
		`kill -9 $$`:               {Code: 137, Unsettled: true},
		`sh -c 'kill $$' || exit`:  {Code: 143, Unsettled: true},
		`sh -c "$UPLOAD" & exit 1`: {Code: 1, Unsettled: true},
	} {
		err := job.Run(t.Context(), shell(t, script), job.Options{})
		if e, ok := errors.AsType[*job.Error](err); !ok || e.Code != want.Code || e.Unsettled != want.Unsettled {
			t.Errorf("%s: Run returned %#v, want %#v", script, err, want)
		}
	}
}
