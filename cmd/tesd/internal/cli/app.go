// Package cli implements the commands that call a cluster, and the base on which all commands of tesd build. The commands
// that work on a checkout are in package releasetool.
//
// A command parses its flags, calls a package and prints the result. Its file is named GROUP_COMMAND.go:
//
//	access_*       login, logout, token, trust and audit
//	bump*          bump, batch and revert
//	cluster_*      status, node, key, cert, backup, journal and restore
//	entity_*       create, get, list, put, label, rename and delete
//	history*       history, versions, show, dependents, diff and watch
//	product_*      the contents of a product, for release, record, versions and diff
//	registry_*     apply, migrate, export, validate, registries and registry
//	reservation_*  reserve, commit, abandon, reservations and release, and the environment of a release's command
//	verify*        verify
//
// The base has these parts:
//
//	app*     [App] runs a command, with help, completion and signals; also "tesd version"
//	remote*  [Remote] has the flags, credentials and client for a cluster
//	output*  [App.Print] writes JSON or a [Page], and [Printable] makes untrusted text safe
//	error_*  exit codes, and the messages for errors
//	file_*   reading and replacing files
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/text/textfile"
)

// App is the process environment of a command.
type App struct {
	Environ []string // name=value pairs, as os.Environ returns them
	Dir     string   // where to look for tesd.yaml; empty for the working directory
	Stdin   io.Reader
	Stdout  io.Writer // for data
	Stderr  io.Writer // for everything else

	args    []string // the command line
	started bool     // the command line was valid, and the command has started

	suggest func(context.Context, *client.Error) string // see suggestID; nil until there is a client

	tokenOrigin    atomic.Value // the string from [Remote.describeToken], once there is a client
	namesNoCluster bool         // nothing has named endpoints, so the command calls [DefaultEndpoints]

	interrupted   <-chan struct{} // closed when the command's context is canceled
	telling       sync.Mutex      // slow calls are reported from other goroutines
	warned        sync.Map        // the messages of [App.warnOnce]
	misnamed      sync.Once       // see [App.WarnMisnamed]
	passesSignals atomic.Bool     // signals are forwarded to a child process, which decides what they mean
	graceful      atomic.Bool     // see [App.Graceful]
}

// Getenv returns the value of an environment variable, or "" if it is not set.
func (a *App) Getenv(name string) string {
	for _, pair := range slices.Backward(a.Environ) { // the last one wins, as in os/exec
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

// CheckValue returns an error for a path or name that is almost certainly a mistake. Such values come from files with
// Windows line endings, and from places where no shell expands ~ and variables or removes quotes.
func CheckValue(s string) error {
	switch {
	case strings.ContainsFunc(s, unicode.IsControl):
		return errors.New("contains a control character; check for Windows line endings")
	case strings.TrimFunc(s, func(r rune) bool { return r == ' ' || textfile.Hidden(r) }) != s:
		return errors.New("begins or ends with a space or an invisible character")
	case strings.HasPrefix(s, "~"), strings.HasPrefix(s, "$"):
		return fmt.Errorf("begins with %[1]c, which only a shell expands; use the full path, or ./%[1]c for a file with this name", s[0])
	case len(s) > 1 && strings.ContainsRune(`"'`, rune(s[0])) && s[0] == s[len(s)-1]:
		return errors.New("has quotes around it, which only a shell removes")
	}
	return nil
}

// Run runs the command below root that args name, and returns its exit code. Canceling ctx stops it gracefully.
func (a *App) Run(ctx context.Context, root *cobra.Command, args []string) int {
	a.args, a.interrupted = args, ctx.Done()
	root.SilenceErrors, root.SilenceUsage = true, true // exit prints errors
	root.SetArgs(append([]string{}, args...))          // cobra replaces nil with os.Args
	root.SetIn(a.Stdin)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp) // most values are not files
	a.setUpHelp(root)
	command, err := root.ExecuteContextC(ctx)
	if refused, ok := errors.AsType[*client.Error](err); ok && a.suggest != nil {
		refused.Message += a.suggest(ctx, refused)
	}
	return a.exit(command, err)
}

// checkFlags rejects empty strings. Otherwise an unset variable in a script would silently disable a filter, key or check.
func checkFlags(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if f.Value.Type() == "string" && f.Value.String() == "" && f.Name != "reason" { // a bump needs no reason
			err = Usagef("--%s is empty; give it a value or omit it", f.Name)
		}
	})
	return err
}

// warnOfRepeatedFlags warns of each flag that takes one value, but was given different ones. The flags keep only their last value, so
// it parses the command line again, which leaves them as they are.
func (a *App) warnOfRepeatedFlags(flags *pflag.FlagSet) {
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.AddFlagSet(flags)
	values := make(map[string][]string)
	_ = again.ParseAll(a.args, func(f *pflag.Flag, text string) error { // the same arguments have already been accepted
		if _, addsUp := f.Value.(pflag.SliceValue); addsUp {
			return nil
		}
		err := f.Value.Set(text) // so that 60s and 1m are the same value
		values[f.Name] = append(values[f.Name], cmp.Or(f.Value.String(), text))
		return err
	})
	for _, name := range slices.Sorted(maps.Keys(values)) {
		given := values[name]
		last := given[len(given)-1]
		if i := slices.IndexFunc(given, func(value string) bool { return value != last }); i >= 0 {
			a.Tell("tesd: warning: --%s takes one value, so %q replaces %q. Give the flag only once.\n", name, Printable(last), Printable(given[i]))
		}
	}
}

// Command sets the function that a command runs. Errors before that point, such as missing arguments, are usage errors.
func (a *App) Command(c *cobra.Command, do func(ctx context.Context, args []string) error) *cobra.Command {
	c.DisableFlagsInUseLine = true
	completeByName(c)
	c.Args = CheckArguments(c.Use)
	c.RunE = func(c *cobra.Command, args []string) error {
		a.started = true
		if err := checkFlags(c.Flags()); err != nil {
			return err
		}
		a.warnOfRepeatedFlags(c.Flags())
		return do(c.Context(), args)
	}
	return c
}

// CheckArguments returns a check that the arguments match a usage line and are not empty. [NAME] and <NAME | --flag> are
// optional, and [NAME...] can be repeated.
func CheckArguments(use string) cobra.PositionalArgs {
	names := regexp.MustCompile(`<.*?>|\[.*?\]|\S+`).FindAllString(use, -1)[1:] // after that of the command
	names = slices.DeleteFunc(names, func(name string) bool { return name == "[flags]" })
	return func(c *cobra.Command, args []string) error {
		names := names
		if last := len(names) - 1; last >= 0 && strings.HasSuffix(names[last], "...]") {
			names = append(names[:last:last], slices.Repeat(names[last:], max(1, len(args)-last))...)
		}
		if len(args) > len(names) {
			return fmt.Errorf("unexpected argument %q%s", args[len(names)], suggestForEntity(c, args))
		}
		if i := slices.Index(args, ""); i >= 0 { // a script may pass a variable that is not set
			return fmt.Errorf("%s is empty", strings.Trim(names[i], "[.]"))
		}
		for _, name := range names[len(args):] {
			if name[0] != '[' && !strings.Contains(name, "--") {
				return fmt.Errorf("%s is missing", name)
			}
		}
		return nil
	}
}

// SplitAtDash returns the arguments before and after "--".
func SplitAtDash(c *cobra.Command, args []string) (before, after []string) {
	if dash := c.ArgsLenAtDash(); dash >= 0 {
		return args[:dash], args[dash:]
	}
	return args, nil
}
