package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// gracePeriod is how long an interrupted command has to report its outcome before the signal terminates the process.
const gracePeriod = 2 * time.Second

// Main is [App.Run] for a process: it also handles SIGINT and SIGTERM. The first signal cancels the command's context,
// and the second terminates the process.
func (a *App) Main(root *cobra.Command, args []string) int {
	ctx, cancel := context.WithCancel(context.Background())
	signals, received := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM) // the Go runtime does not preserve an ignored SIGTERM
	if !signal.Ignored(os.Interrupt) {      // as it is for a background job of a script
		signal.Notify(signals, os.Interrupt)
	}
	go func() {
		first := <-signals
		for a.passesSignals.Load() {
			first = <-signals
		}
		signal.Stop(signals)
		received <- first
		cancel()
		a.Progress().Stop()
		time.Sleep(gracePeriod)
		if !a.graceful.Load() { // it is computing, or blocked on a pipe
			raise(first)
			os.Exit(ExitFailed)
		}
	}()
	code := a.Run(ctx, root, args)
	select {
	case first := <-received:
		// A shell leaves a loop on Ctrl-C only if the command died from the signal. After SIGTERM, a meaningful exit
		// code is kept: 0 for a node that was stopped, 7 for a write that may have been applied.
		if first == os.Interrupt || code == ExitFailed || code == ExitUsage {
			raise(first)
		}
	default:
	}
	return code
}

// Graceful declares that the command may now have to clean up after an interruption, so the process waits for it beyond
// the grace period. The command must return once its context is canceled.
func (a *App) Graceful() { a.graceful.Store(true) }

// PassSignals declares whether a child process gets the signals and decides what they mean.
func (a *App) PassSignals(passes bool) { a.passesSignals.Store(passes) }

// raise terminates the process with a signal. It returns where that is not possible, as on Windows.
func raise(s os.Signal) {
	signal.Reset(s)
	if self, err := os.FindProcess(os.Getpid()); err == nil && self.Signal(s) == nil {
		time.Sleep(time.Second) // delivery is asynchronous
	}
}

// Interruptible runs a read that may block indefinitely, and abandons it when the command is interrupted.
func (a *App) Interruptible(read func() ([]byte, error)) ([]byte, error) {
	var text []byte
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return text, err
	case <-a.interrupted:
		return nil, context.Canceled
	}
}
