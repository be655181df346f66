package cli

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// Registry returns the command that administers a registry.
func Registry(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:     "registry",
		Short:   "Freeze, unfreeze or delete a registry",
		Long:    `These commands need the right admin. "tesd registries" lists the registries.`,
		Example: `  tesd registry freeze --reason "incident 4711"`,
	}
	c.AddCommand(registryFreeze(a), registryUnfreeze(a), registryDelete(a))
	return c
}

func registryFreeze(a *App) *cobra.Command {
	var req client.FreezeRequest
	c := &cobra.Command{
		Use:   "freeze [flags]",
		Short: "Refuse new bumps and reservations",
		Long: `Makes new bumps and reservations fail with exit code 4 and the reason. Running
releases can still commit or abandon, and "tesd record" still works.`,
		Example: `  tesd registry freeze --registry ui --reason "no releases until Monday"`,
	}
	r := a.remoteWrite(c)
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to show to callers that are refused")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return showWrite(r, func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.Freeze(ctx, req, key)
		}, registryWritten("froze"))
	})
}

func registryUnfreeze(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:     "unfreeze [flags]",
		Short:   "Allow bumps and reservations again",
		Long:    "Ends a freeze. Jobs that were refused can run again with the same idempotency key.",
		Example: "  tesd registry unfreeze --registry ui",
	}
	r := a.remoteWrite(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return showWrite(r, func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.Unfreeze(ctx, key)
		}, registryWritten("unfroze"))
	})
}

func registryDelete(a *App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "delete ID [flags]",
		Short: "Delete a registry permanently",
		Long: `Deletes a registry with its entities and history. Its id can never be used
again, so neither can its versions. The default registry cannot be deleted.`,
		Example: "  tesd registry delete staging --yes",
	}
	r := a.remoteWrite(c)
	hideFlags(c, "registry")
	c.Flags().BoolVar(&yes, "yes", false, "confirm the deletion")
	c.ValidArgsFunction = completeOne(r.completeRegistry())
	return a.Command(c, func(ctx context.Context, args []string) error {
		switch err := fsm.CheckRegistryID(args[0]); {
		case err != nil:
			return Usagef("%v", err)
		case r.registry != "" && r.registry != args[0]:
			return Usagef("--registry %s contradicts the argument %s", r.registry, args[0])
		case !yes:
			return Usagef("this deletes registry %s with its history, and its id can never be used again; confirm with --yes", args[0])
		}
		r.registry = args[0]
		return showWrite(r, func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.DeleteRegistry(ctx, args[0], key)
		}, registryWritten("deleted"))
	})
}

func registryWritten(verb string) func(*Page, *client.RegistryWriteResponse) {
	return func(p *Page, resp *client.RegistryWriteResponse) { p.line("%s registry %s", verb, resp.RegistryID) }
}
