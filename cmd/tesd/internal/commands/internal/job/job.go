// Package job runs the command of a release, and stops its whole process tree when the release is canceled.
//
// The command stays in the caller's process group, so that terminal prompts, job control and a SIGKILL to the group work
// as they do without tesd. Its processes are found by ancestry instead. On Linux and macOS, orphans are found too, by a
// marker in their environment.
package job

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/shell"
)

// DefaultGrace is how long a canceled command has to exit. GitHub Actions and Docker kill a job 10 s after the first
// signal, and the reservation must be abandoned before that.
const DefaultGrace = 8 * time.Second

// pollInterval is the time between two scans of the process table.
const pollInterval = 25 * time.Millisecond

// Options configure [Run].
type Options struct {
	Grace    time.Duration // between cancellation and SIGKILL; zero means DefaultGrace
	Handling func(bool)    // if not nil, called when Run starts and stops handling signals
}

// An Error reports that a command started but did not succeed.
type Error struct {
	Code int // the exit code, or 128 plus the signal as in a shell; never 0

	// Unsettled reports that the command was interrupted or left processes running. Its failure then does not show that
	// nothing was published.
	Unsettled bool

	message string
}

func (e *Error) Error() string { return e.message }

// ExitCode returns Code, as [exec.ExitError] does.
func (e *Error) ExitCode() int { return e.Code }

// Run starts cmd and waits for it. If it does not succeed, the error is an [*Error].
//
// SIGINT, SIGTERM, SIGHUP and SIGQUIT cancel the command unless they are ignored, as under nohup. So does the end of ctx.
// Run forwards the signal to every process of the command, and kills those that outlast the grace period. A canceled
// command fails even if it exits with 0, because a script may not notice that one of its steps was interrupted.
func Run(ctx context.Context, cmd *exec.Cmd, o Options) error {
	signals := make(chan os.Signal, 4)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	defer signal.Stop(signals)
	if o.Handling != nil {
		o.Handling(true)
		defer o.Handling(false)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	marker := "_TESD_JOB_" + rand.Text() + "=1" // the name is unique, so that a nested job keeps the outer marker
	cmd.Env = append(cmd.Environ(), marker)
	shell.AdaptBatchFile(cmd)
	if err := cmd.Start(); err != nil {
		return err
	}
	t := &tree{root: cmd.Process, marker: marker, exited: make(chan struct{})}
	var err error
	go func() {
		err = cmd.Wait()
		close(t.exited)
	}()

	var cause os.Signal
	select {
	case cause = <-signals:
	case <-ctx.Done():
		cause = syscall.SIGTERM
	case <-t.exited:
		if cmd.ProcessState == nil || cmd.ProcessState.Success() && len(signals) == 0 {
			return err
		}
		orphans := !t.empty()
		if len(signals) == 0 {
			return failure(cmd.ProcessState, orphans)
		}
		cause = <-signals // it was sent to the whole group, and the command reacted first
	}
	code := 128 + int(cause.(syscall.Signal))
	if t.stop(cause, signals, cmp.Or(o.Grace, DefaultGrace)) && cmd.ProcessState.ExitCode() > 0 {
		code = cmd.ProcessState.ExitCode()
	}
	return &Error{Code: code, Unsettled: true, message: fmt.Sprintf("canceled (signal: %v)", cause)}
}

// failure returns the error of a command that failed without being canceled.
func failure(state *os.ProcessState, orphans bool) *Error {
	e := &Error{Code: state.ExitCode(), message: state.String()}
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		e.Code = 128 + int(status.Signal())
	}
	e.Unsettled = orphans || 128 < e.Code && e.Code < 128+32 // a shell reports a killed step in the same way
	if orphans {
		e.message += "; some of its processes are still running"
	}
	return e
}
