package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/job"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/shell"
)

// addPlanFlags adds the flags that plan and publish share.
func addPlanFlags(c *cobra.Command, o *publish.Options) {
	c.Flags().StringVar(&o.Preid, "preid", "", "make every version a pre-release with this `name`, such as rc, and keep the changesets")
	c.Flags().BoolVar(&o.NextFree, "next-free", false, "if another commit has a wanted version, take the next free one instead of failing")
}

func addTakeOverFlag(c *cobra.Command, takeOver *bool) {
	c.Flags().BoolVar(takeOver, "take-over", false, "make this repository the owner of packages that another one has released in this registry")
}

// checkoutOptions completes o for the checkout in the working directory.
func (a *App) checkoutOptions(o publish.Options, c *client.Client, args []string) publish.Options {
	o.Dir, o.Environ, o.Client, o.Args, o.Now = cmp.Or(a.Dir, "."), a.Environ, c, planArguments(args), time.Now()
	var said sync.Map // a run that loses a race plans again
	o.Logf = func(format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		if _, repeated := said.LoadOrStore(text, true); !repeated {
			a.tell("tesd: %s\n", printable(text, '\n', '\t'))
		}
	}
	return o
}

// planArguments rewrites "SCOPE PACKAGE", which bump and release accept, as "PACKAGE=SCOPE".
func planArguments(args []string) []string {
	if len(args) != 2 || strings.Contains(args[0]+args[1], "=") {
		return args
	}
	isScopeOrVersion := func(arg string) bool { return slices.Contains(scopes(), arg) || looksLikeVersion(arg) }
	if !isScopeOrVersion(args[0]) || isScopeOrVersion(args[1]) {
		return args
	}
	return []string{args[1] + "=" + args[0]}
}

// checkoutError gives the errors of package release their exit codes.
func checkoutError(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok {
		e.IdempotencyKey = "" // a rerun needs none, so the message must not ask for it
	}
	if _, ok := errors.AsType[*plan.ConflictError](err); ok {
		return &codeError{ExitConflict, err.Error()}
	}
	if e, ok := errors.AsType[*plan.UsageError](err); ok && e.NotFound {
		return &codeError{ExitNotFound, err.Error()}
	} else if ok {
		return Usagef("%v", err)
	}
	return err
}

// prepareCommand returns the command for "prepare" in tesd.yaml. Its output must not mix with that of tesd.
func (a *App) prepareCommand(dir, script string) *exec.Cmd {
	cmd := shell.Command(script, "-e")
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, publish.WithoutForgeToken(a.Environ), a.Stderr, a.Stderr
	return cmd
}

// prepareUnreserved runs "prepare" for versions that have no reservation.
func (a *App) prepareUnreserved(ctx context.Context, dir, script string, env []string) error {
	cmd := a.prepareCommand(dir, script)
	cmd.Env = slices.Concat(cmd.Env, env)
	if err := job.Run(ctx, cmd, job.Options{Handling: a.passesSignals.Store}); err != nil {
		return fmt.Errorf("prepare of tesd.yaml failed: %w", err)
	}
	return nil
}
