package releasetool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/bump"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/text/phrase"
)

// addPlanFlags adds the flags that plan and publish share.
func addPlanFlags(c *cobra.Command, o *publish.Options) {
	c.Flags().StringVar(&o.Preid, "preid", "", "make every version a pre-release with this `name`, such as rc, and keep the changesets")
	c.Flags().BoolVar(&o.NextFree, "next-free", false, "if another commit has a wanted version, take the next free one instead of failing")
	c.Flags().StringArrayVar(&o.UncheckedDependencies, "unchecked-dependency", nil,
		"do not check whether users can install this `MEMBER` where a released package requires it ($TESD_UNCHECKED_DEPENDENCY)")
}

func addTakeOverFlag(c *cobra.Command, takeOver *bool) {
	c.Flags().BoolVar(takeOver, "take-over", false, "make this repository the owner of packages that another one has released in this registry")
}

// checkoutOptions completes o for the checkout in the working directory.
func checkoutOptions(a *cli.App, o publish.Options, args []string) publish.Options {
	o.Dir = cmp.Or(a.Dir, ".")
	o.Environ = a.Environ
	o.Args = planArguments(args)
	o.Now = time.Now()
	o.Progress = a.Progress()
	var said sync.Map // a run that loses a race plans again
	o.Logf = func(format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		if _, repeated := said.LoadOrStore(text, true); !repeated {
			a.Tell("tesd: %s\n", cli.Printable(text, '\n', '\t'))
		}
	}
	return o
}

// planArguments rewrites "SCOPE PACKAGE", which bump and release accept, as "PACKAGE=SCOPE".
func planArguments(args []string) []string {
	if len(args) != 2 || strings.Contains(args[0]+args[1], "=") {
		return args
	}
	if !bump.IsScopeOrVersion(args[0]) || bump.IsScopeOrVersion(args[1]) {
		return args
	}
	return []string{args[1] + "=" + args[0]}
}

// connectForPlan gives o its client. A plan changes no registry, so a doubtful choice of the registry is only a warning.
func connectForPlan(ctx context.Context, r *cli.Remote, o *publish.Options) (err error) {
	if o.Client, err = r.Client(); err != nil {
		return err
	}
	err = checkRegistry(ctx, r, o.Options)
	if _, isDoubt := errors.AsType[*plan.ConflictError](err); isDoubt {
		o.Logf("warning: %v", err)
		return nil
	}
	return checkoutError(err)
}

// checkRegistry returns an error if nothing names a registry, although the settings of the default branch do. That happens
// to a hotfix from an old tag, which the default registry would record without the knowledge of the other branches.
func checkRegistry(ctx context.Context, r *cli.Remote, o checkout.Options) error {
	if r.RegistryID() != "" {
		return nil
	}
	branch, registry, err := checkout.RegistryOfDefaultBranch(ctx, o)
	if err != nil || registry == "" {
		return err
	}
	return plan.Conflictf("this branch names no registry, but %s on %s names %s.\nAdd \"registry: %[3]s\" to %[1]s on this branch, or pass --registry %[4]s.",
		config.FileName, branch, registry, phrase.ShellQuote(registry))
}
