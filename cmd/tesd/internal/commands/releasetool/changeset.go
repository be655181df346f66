package releasetool

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/text/phrase"
)

const changesetHelp = `Writes a new file into .changeset, and prints its path. The file gives each
package a scope, which is major, minor, patch or none, and has a summary for the
changelogs. Commit it with your change. If the repository has only one package,
the scope alone is enough.

Without arguments, on a terminal, it asks for the scope of each package that has
changed since the default branch and has no changeset yet, and for the summary.

It needs no cluster. Changesets can read the file too.`

// changesetOptions holds the flags of "tesd changeset".
type changesetOptions struct {
	summary string
	empty   bool
	format  string
}

// Changeset returns the command that writes a changeset.
func Changeset(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "changeset [PACKAGE=SCOPE...] [flags]",
		Short: "Describe a change for the next release",
		Long:  changesetHelp,
		Example: `  tesd changeset
  tesd changeset ui=minor core=patch -m "Add a dark theme."
  tesd changeset --empty`,
		ValidArgsFunction: completeChangeset(a),
	}
	var o changesetOptions
	c.Flags().StringVarP(&o.summary, "message", "m", "", "the summary for the changelogs, as Markdown `text`")
	c.Flags().BoolVar(&o.empty, "empty", false, "name no package, which tells \"tesd plan --check\" that no release is needed")
	cli.AddFormat(c, &o.format)
	return a.Command(c, func(ctx context.Context, args []string) error {
		return checkoutError(o.run(ctx, a, args))
	})
}

func (o changesetOptions) run(ctx context.Context, a *cli.App, args []string) error {
	options := checkoutOptions(a, publish.Options{}, args)
	w, err := checkout.OpenChangesets(ctx, options.Options)
	if err != nil {
		return err
	}
	args, summary := options.Args, strings.TrimFunc(o.summary, isBlank)
	stdin, _ := a.Stdin.(*os.File)
	switch {
	case o.empty && len(args) > 0:
		return cli.Usagef("--empty takes no packages")
	case o.empty || len(args) > 0:
	case cli.Terminal(stdin) == nil || cli.Terminal(a.Stderr) == nil:
		return cli.Usagef("name the packages and their scopes, or pass --empty if no release is needed")
	default:
		if args, summary, err = askForChangeset(ctx, a, w, summary); err != nil {
			return err
		}
	}
	lines, err := w.ParseArguments(args)
	if err != nil {
		return err
	}
	if summary == "" && !o.empty {
		return cli.Usagef("the summary is missing; pass it with -m TEXT")
	}
	file, err := w.Write(lines, summary)
	if err != nil {
		return err
	}
	result := struct {
		Path string `json:"path"`
	}{relativeTo(options.Dir, file)}
	return a.Print(o.format, result, func(page *cli.Page) { page.Line("%s", result.Path) })
}

// isBlank reports whether a character leaves no mark in a changelog.
func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }

// relativeTo returns the way from a folder to a file, whose path must be absolute and without
// symbolic links. If there is none, it returns that path.
func relativeTo(dir, file string) string {
	dir, _ = filepath.Abs(dir)
	dir, _ = filepath.EvalSymlinks(dir)
	relative, _ := filepath.Rel(dir, file)
	return cmp.Or(relative, file)
}

// askForChangeset asks for the arguments, and for the summary unless it is given.
func askForChangeset(ctx context.Context, a *cli.App, w *checkout.ChangesetWriter, summary string) (args []string, _ string, _ error) {
	offered, err := w.Undescribed(ctx)
	switch {
	case ctx.Err() != nil:
		return nil, "", ctx.Err()
	case err != nil:
		a.TellWarning("cannot tell which packages have changed: " + err.Error())
	case len(offered) == 0:
		a.Tell("No changed package lacks a changeset.\n")
	default:
		a.Tell("Changed without a changeset: %s\n", cli.Printable(phrase.List(offered)))
	}
	if len(offered) == 0 {
		offered = releasedPackages(w)
		a.Tell("Choose from all packages: %s\n", cli.Printable(phrase.List(offered)))
	}
	const scopeHint = "Answer major, minor, patch or none, or press Enter to skip a package."
	a.Tell("%s\n", scopeHint)
	in := bufio.NewReader(a.Stdin)
	for _, id := range offered {
		scope, err := ask(a, in, id, scopeHint, isScopeAnswer)
		if err != nil {
			return nil, "", err
		}
		if scope != "" {
			args = append(args, id+"="+scope)
		}
	}
	if args == nil {
		return nil, "", errors.New(`no package was chosen. If no release is needed, run "tesd changeset --empty"`)
	}
	if summary == "" {
		summary, err = ask(a, in, "Summary", "Type one line of text, without tabs or arrow keys.", isSummaryAnswer)
		return args, summary, err
	}
	return args, summary, nil
}

func isScopeAnswer(s string) bool { return s == "" || slices.Contains(changesetScopes(), s) }

// isSummaryAnswer rejects control characters, which an arrow key leaves in the line.
func isSummaryAnswer(s string) bool { return s != "" && !strings.ContainsFunc(s, unicode.IsControl) }

// ask repeats a question, with a hint, until its answer is valid.
func ask(a *cli.App, in *bufio.Reader, question, hint string, isValid func(string) bool) (string, error) {
	for {
		a.Tell("%s: ", cli.Printable(question))
		line, err := a.Interruptible(func() ([]byte, error) { return in.ReadBytes('\n') })
		if err != nil {
			a.Tell("\n")
			if errors.Is(err, io.EOF) {
				err = errors.New("the input has ended, so no changeset was written")
			}
			return "", err
		}
		if answer := strings.TrimSpace(string(line)); isValid(answer) {
			return answer, nil
		}
		a.Tell("%s\n", hint)
	}
}

func changesetScopes() []string {
	return []string{intent.Patch.String(), intent.Minor.String(), intent.Major.String(), intent.None.String()}
}

func releasedPackages(w *checkout.ChangesetWriter) (ids []string) {
	for _, p := range w.Project.Packages {
		if !p.Excluded {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// completeChangeset completes a package up to its equals sign, and then the scope.
func completeChangeset(a *cli.App) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, typed string) (found []cobra.Completion, _ cobra.ShellCompDirective) {
		directive := cobra.ShellCompDirectiveNoFileComp
		options := checkoutOptions(a, publish.Options{}, nil).Options
		options.Logf = func(string, ...any) {}
		if name, _, hasName := strings.Cut(typed, "="); hasName {
			for _, scope := range changesetScopes() {
				found = append(found, name+"="+scope)
			}
		} else if w, err := checkout.OpenChangesets(c.Context(), options); err == nil {
			directive |= cobra.ShellCompDirectiveNoSpace
			for _, id := range releasedPackages(w) {
				if !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, id+"=") }) {
					found = append(found, cli.Printable(id)+"=")
				}
			}
		}
		return slices.DeleteFunc(found, func(s cobra.Completion) bool { return !strings.HasPrefix(s, typed) }), directive
	}
}
