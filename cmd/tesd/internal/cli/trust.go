package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
)

// Trust returns the command that lets CI jobs in without a secret.
func Trust(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:   "trust",
		Short: "Let CI jobs in without a secret",
		Long: `GitHub Actions, GitLab and others are OIDC issuers: they sign a token for each job, which says what
runs there. A trust lets the cluster accept these tokens. Receipts name the job as the actor.`,
		Example: `  tesd trust add github --issuer https://token.actions.githubusercontent.com \
    --claim repository=harbor/ui --claim ref=refs/heads/main --allow read --allow 'bump:@harbor/ui'
  tesd trust list`,
	}
	c.AddCommand(trustAdd(a), trustList(a), trustRemove(a))
	return c
}

func trustAdd(a *App) *cobra.Command {
	var req client.TrustRequest
	c := &cobra.Command{
		Use:   "add <NAME> [flags]",
		Short: "Accept the tokens of an issuer",
		Long: `Accepts the tokens of an issuer whose claims all match. Everybody can have an account at a public
issuer, so name your repository or your group. If several trusts accept a token, the first by name
counts. "tesd token create --help" explains --allow.`,
		Example: `  tesd trust add github --issuer https://token.actions.githubusercontent.com \
    --claim repository=harbor/ui --claim ref=refs/heads/main --allow read --allow 'bump:@harbor/ui'
  tesd trust add gitlab --issuer https://gitlab.com \
    --claim 'project_path=harbor/*' --claim ref_protected=true --allow read --allow bump`,
	}
	r := a.remoteCluster(c)
	registry := c.Flags().Lookup("registry")
	registry.Hidden, registry.Annotations, registry.Usage = false, nil, "limit the trust to registries that match this `glob` (default all)"
	c.Flags().StringVar(&req.Issuer, "issuer", "", "`URL` of the issuer, as in the claim iss of its tokens")
	c.Flags().StringVar(&req.Audience, "audience", defaultAudience, "`name` of the cluster that the tokens must be for, as in their claim aud")
	c.Flags().StringArrayVar(&req.Claims, "claim", nil, "`name=glob` of a claim that must match; can be repeated")
	c.Flags().StringArrayVar(&req.Allow, "allow", nil, "`verb` that the trust allows, alone or with a glob; can be repeated")
	completeFlag(c, "allow", completeVerb())
	return a.Command(c, func(ctx context.Context, args []string) error {
		req.Name, req.Registry = args[0], r.registryGlob("trust")
		for _, flag := range []string{"issuer", "claim", "allow"} {
			if !r.given(flag) {
				return Usagef("--%s is missing", flag)
			}
		}
		return show(r, func(c *client.Client) (*client.TrustsResponse, error) { return c.AddTrust(ctx, req) }, (*Page).trusts)
	})
}

func trustList(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:     "list [flags]",
		Short:   "List the trusts",
		Long:    "Lists the issuers whose tokens the cluster accepts, and what the jobs may do.",
		Example: "  tesd trust list",
	}
	r := a.remoteCluster(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return show(r, func(c *client.Client) (*client.TrustsResponse, error) { return c.Trusts(ctx) }, (*Page).trusts)
	})
}

func trustRemove(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:     "remove <NAME> [flags]",
		Short:   "Accept the tokens of an issuer no longer",
		Long:    "Makes the tokens useless that the trust has accepted: at once for changes, and within a second for reads and watches.",
		Example: "  tesd trust remove github",
	}
	r := a.remoteCluster(c)
	return a.Command(c, func(ctx context.Context, args []string) error {
		return show(r, func(c *client.Client) (*client.TrustsResponse, error) { return c.RemoveTrust(ctx, args[0]) }, (*Page).trusts)
	})
}

func (p *Page) trusts(list *client.TrustsResponse) {
	var rows [][]string
	for _, t := range list.Trusts {
		rows = append(rows, []string{
			t.Name, t.Issuer, t.Audience, strings.Join(t.Claims, " "), allowText(t.Allow), registryText(t.Registry),
			timeText(t.CreatedAt) + " by " + t.CreatedBy,
		})
	}
	p.Table([]string{"NAME", "ISSUER", "AUDIENCE", "CLAIMS", "ALLOWS", "REGISTRIES", "CREATED"}, rows, "CREATED", "AUDIENCE")
}
