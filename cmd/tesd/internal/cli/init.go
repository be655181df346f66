package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/pipeline"
	"github.com/tesd/tesd/internal/release/publish"
)

// Init returns the command that writes the settings of a checkout.
func Init(a *App) *cobra.Command {
	var (
		check, schema bool
		ci            pipeline.Options
	)
	c := &cobra.Command{
		Use:   "init [flags]",
		Short: "Write the settings of this checkout to tesd.yaml",
		Long: `Learns from the manifests and the git history how this repository releases, and writes that
to tesd.yaml with the evidence for each setting. Review the file and commit it: from then on,
tesd follows the file and guesses nothing.

It needs no cluster and no network. It keeps the values and comments of an existing file, and
converts the settings of release-please, release-plz and Lerna. To decline a setting, comment
it out.

With --ci, it also writes a pipeline that checks pull requests and releases, and lists the
secrets that the pipeline needs.`,
		Example: `  tesd init
  tesd init --ci github --action acme/tesd@main --pull-request
  tesd init --check
  tesd init --schema > tesd.schema.json`,
	}
	c.Flags().BoolVar(&check, "check", false, "write nothing, and exit with 1 if the checkout has something that tesd.yaml does not cover")
	c.Flags().BoolVar(&schema, "schema", false, "print a JSON Schema of tesd.yaml")
	addPipelineFlags(c, &ci)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		if err := checkPipelineFlags(c, ci); err != nil {
			return err
		}
		if check && schema {
			return Usagef("--check and --schema cannot be combined")
		}
		if schema {
			return a.Print("json", config.Schema(), nil)
		}
		proposal, err := checkout.Propose(ctx, a.checkoutOptions(publish.Options{}, nil, nil).Options)
		if err != nil {
			return checkoutError(err)
		}
		if check {
			return a.checkSettings(proposal)
		}
		if err := proposal.Write(); err != nil {
			return err
		}
		if err := a.write([]byte(printable(describeProposal(proposal), '\n'))); err != nil || ci.Kind == "" {
			return err
		}
		return a.writePipeline(proposal.Project, ci)
	})
}

// checkSettings returns an error that lists the settings which tesd.yaml lacks. Weak ones do not count.
func (a *App) checkSettings(p *checkout.Proposal) error {
	missing := listSettings(p.Settings, false)
	if missing == "" {
		return a.write([]byte(config.FileName + " covers this checkout.\n"))
	}
	return fmt.Errorf("%s lacks these settings:\n%sRun \"tesd init\" to add them. To decline one, comment it out afterwards", config.FileName, missing)
}

func describeProposal(p *checkout.Proposal) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Found %s: %s\n", count(len(p.Project.Packages), "package", "packages"), phrase.List(p.Project.Packages))
	if len(p.Settings) == 0 {
		b.WriteString(config.FileName + " is up to date.\n")
		return b.String()
	}
	for _, part := range [][2]string{
		{"Added to " + config.FileName, listSettings(p.Settings, false)},
		{"Added as comments, for you to decide", listSettings(p.Settings, true)},
		{"Not converted", indented(p.Unconverted)},
		{"Caution", indented(p.Caveats)},
	} {
		if part[1] != "" {
			fmt.Fprintf(&b, "\n%s:\n%s", part[0], part[1])
		}
	}
	b.WriteString("\nReview the file, check the result with \"tesd plan --offline\", and commit it.\n")
	return b.String()
}

// listSettings returns a line for each weak setting, or for each of the others.
func listSettings(settings []config.Setting, weak bool) string {
	var lines []string
	for _, s := range settings {
		if s.Weak == weak {
			lines = append(lines, s.String())
		}
	}
	return indented(lines)
}

func indented(lines []string) string {
	if lines == nil {
		return ""
	}
	return "  " + strings.Join(lines, "\n  ") + "\n"
}
