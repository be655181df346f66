package releasetool

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/release/pipeline"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
)

// addPipelineFlags adds the flags with which "tesd init" writes a pipeline.
func addPipelineFlags(c *cobra.Command, o *pipeline.Options) {
	c.Flags().StringVar(&o.Kind, "ci", "", "also write a pipeline for this `system`: github, gitlab or gitea")
	c.Flags().StringVar(&o.Action, "action", "", "with --ci github or gitea, take the action from this copy of tesd's repository: `OWNER/NAME@REF`; on Gitea, its full URL")
}

func checkPipelineFlags(c *cobra.Command, o pipeline.Options) error {
	const action = `^(https?://)?[\w.:-]+(/[\w.-]+)+@[\w./+-]+$` // Gitea also accepts a URL
	switch given := c.Flags().Changed; {
	case given("action") && (!given("ci") || o.Kind == forge.GitLab):
		return cli.Usagef("--action needs --ci github or --ci gitea")
	case given("action") && !regexp.MustCompile(action).MatchString(o.Action):
		return cli.Usagef("--action is %q; want OWNER/NAME@REF, such as YOUR_ORG/tesd@main", o.Action)
	case !given("ci"):
		return nil
	case given("check"), given("schema"):
		return cli.Usagef("--ci cannot be combined with --check or --schema")
	case !slices.Contains([]string{forge.GitHub, forge.GitLab, forge.Gitea}, o.Kind):
		return cli.Usagef("--ci is %q; want github, gitlab or gitea", o.Kind)
	}
	return nil
}

// writePipeline writes the pipeline of a project, and says what else it needs.
func writePipeline(ctx context.Context, a *cli.App, project *plan.Project, o pipeline.Options) error {
	o.Version = cli.ReadBuild().Version
	o.Environ = a.Environ
	p, err := pipeline.New(ctx, project, o)
	if err != nil {
		return err
	}
	if written, err := p.Write(project.Workspace.Root()); err != nil {
		return err
	} else if !written {
		return a.Write(fmt.Appendf(nil, "\nCaution: %s stays as it is, but differs from the pipeline for these settings.\n"+
			"If you have changed the branches or the block \"publish\", it may lack triggers, permissions or secrets.\n"+
			"To get a new one, delete it and run this command again.\n", p.Path))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nThe pipeline is in %s. Before its first run, go through this checklist.\n", p.Path)
	for _, section := range p.Checklist {
		fmt.Fprintf(&b, "\n%s:\n", section.Place)
		for _, step := range section.Steps {
			fmt.Fprintf(&b, "  [ ] %s\n", strings.ReplaceAll(step, "\n", "\n      "))
		}
	}
	return a.Write([]byte(cli.Printable(b.String(), '\n')))
}
