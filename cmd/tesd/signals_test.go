//go:build unix

package main

import (
	"context"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestSignals checks that one SIGTERM ends a command that is blocked on its input or output. A SIGINT that was ignored
// at startup comes first, and must not be what ends it.
func TestSignals(t *testing.T) {
	t.Parallel()
	large := strings.Repeat(`{"id":"a","currentVersion":"1.0.0"},`, 5000) // more than a pipe holds, as is the output for it
	for _, c := range []struct {
		name, args, input string
		prints            bool
	}{
		{name: "reading", args: "validate -", input: large},
		{name: "reading a configuration", args: "serve --config -", input: large},
		{name: "writing", args: "validate -", input: "[" + strings.TrimSuffix(large, ",") + "]", prints: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			cmd := exec.CommandContext(ctx, "sh", "-c", "trap '' INT; exec "+commandName+" "+c.args)
			stdin, _ := cmd.StdinPipe()
			stdout, _ := cmd.StdoutPipe()
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			stdin.Write([]byte(c.input))
			if c.prints {
				stdin.Close()
				stdout.Read(make([]byte, 1))
			}
			cmd.Process.Signal(syscall.SIGINT)
			cmd.Process.Signal(syscall.SIGTERM)
			if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
				t.Errorf("tesd %s ended with %v, want SIGTERM", c.args, err)
			}
		})
	}
}

// TestInterruptedWatchFinishesCommand checks that a watch that gets SIGTERM lets its running command finish, and then
// exits with code 0.
func TestInterruptedWatchFinishesCommand(t *testing.T) {
	t.Parallel()

	// The command signals the watch, and then stays busy for a moment.
	const script = `kill $PPID; i=0; while [ $i -lt 50000 ]; do i=$((i+1)); done; echo finished`
	out, err := exec.CommandContext(t.Context(), commandName, "watch", "--since", "0", "--timeout", "30s", "--exec", script, "--endpoints", newWatched(t)).Output()
	if err != nil || string(out) != "finished\n" {
		t.Errorf("the watch printed %q and ended with %v, want one finished command and success", out, err)
	}
}
