// Package registry implements the commands for whole registries and their files: apply, migrate,
// export, validate, registries and registry.
package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
)

// Registry returns the command that administers a registry.
func Registry(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "registry",
		Short: "Freeze, unfreeze or delete a registry",
		Long: `These commands require the admin permission. Use "tesd registries" to list the
registries.`,
		Example: `  tesd registry freeze --reason "incident 4711"`,
	}
	c.AddCommand(registryFreeze(a), registryUnfreeze(a), registryDelete(a))
	return c
}

func registryFreeze(a *cli.App) *cobra.Command {
	var req client.FreezeRequest
	c := &cobra.Command{
		Use:   "freeze [flags]",
		Short: "Refuse new bumps and reservations",
		Long: `Makes new bumps and reservations fail with exit code 4 and the reason that you
give. Releases that are already running can still commit or abandon, and
"tesd record" still works.

With -A, it sets the general freeze, as a restore does. That lies above a
registry's own freeze, which is still there after "tesd registry unfreeze -A".`,
		Example: `  tesd registry freeze --registry ui --reason "no releases until Monday"`,
	}
	r := a.RemoteWrite(c)
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to show to callers that are refused")
	r.AddAllRegistries(c, "set the general freeze of every registry that lacks it")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		if r.AllRegistries {
			return setAllFrozen(ctx, r, true, req.Reason)
		}
		freeze := func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.Freeze(ctx, req, key)
		}
		return cli.WriteAndPrint(r, warnIfGuardEnds(ctx, r, freeze), registryWritten("froze"))
	})
}

func registryUnfreeze(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "unfreeze [flags]",
		Short: "Allow bumps and reservations again",
		Long: `Lifts any freeze of a registry. Refused jobs can be rerun with the same
idempotency key.

With -A, it lifts only the general freeze, which a restore or "tesd registry
freeze -A" has set. A registry that also has a freeze of its own stays frozen.`,
		Example: "  tesd registry unfreeze --registry ui\n  tesd registry unfreeze -A",
	}
	r := a.RemoteWrite(c)
	r.AddAllRegistries(c, "lift the general freeze of every registry")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		if r.AllRegistries {
			return setAllFrozen(ctx, r, false, "")
		}
		unfreeze := func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.Unfreeze(ctx, key)
		}
		return cli.WriteAndPrint(r, warnIfGuardEnds(ctx, r, unfreeze), registryWritten("unfroze"))
	})
}

// A freezeWrite freezes or unfreezes the registry of a client.
type freezeWrite = func(*client.Client, client.WriteOption) (*client.RegistryWriteResponse, error)

// warnIfGuardEnds wraps a write, so that it warns if it lifts or replaces the freeze that [guardsNewRegistries] looks for.
func warnIfGuardEnds(ctx context.Context, r *cli.Remote, send freezeWrite) freezeWrite {
	return func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
		guarded, err := guardsNewRegistries(ctx, c)
		if errors.Is(err, client.ErrUnavailable) { // the write would wait just as long again
			return nil, err
		}
		resp, err := send(c, key)
		if err != nil || !guarded {
			return resp, err
		}
		if stillGuarded, err := guardsNewRegistries(ctx, c); err == nil && !stillGuarded {
			r.Tell("tesd: warning: new registries no longer start frozen, because this command ended the restore's freeze of the default registry. " +
				"If a registry was missing from the backup, create it and record its versions before its pipeline runs.\n")
		}
		return resp, nil
	}
}

// guardsNewRegistries reports whether the default registry still has the freeze of a restore, which
// also freezes new registries.
func guardsNewRegistries(ctx context.Context, c *client.Client) (bool, error) {
	defaultRegistry, err := c.InRegistry("").Registry(ctx, client.RegistryOptions{Limit: 1})
	if err != nil {
		return false, err
	}
	return cluster.IsRestoreReason(defaultRegistry.FrozenReason), nil
}

// registriesWritten is the result of freezing or unfreezing all registries.
type registriesWritten struct {
	Registries []*client.RegistryWriteResponse `json:"registries"`

	// StillFrozen lists the registries that an unfreeze has left with a freeze of their own.
	StillFrozen []string `json:"stillFrozen,omitzero"`
}

// setAllFrozen sets or lifts the general freeze of each registry that is not in that state yet. It
// stops at the first error, and reports the registries that it has changed by then.
func setAllFrozen(ctx context.Context, r *cli.Remote, frozen bool, reason string) error {
	if r.IdempotencyKey != "" {
		return cli.Usagef("--all-registries cannot be combined with --idempotency-key; the command is safe to repeat without a key")
	}
	c, err := r.Client()
	if err != nil {
		return err
	}
	all, err := c.Registries(ctx)
	if err != nil {
		return err
	}
	done := registriesWritten{Registries: []*client.RegistryWriteResponse{}}
	var failed error
	for _, registry := range all.Registries {
		if hasGeneral := registry.Frozen && !registry.OwnFreeze; hasGeneral == frozen {
			continue
		}
		one := c.InRegistry(registry.RegistryID)
		var resp *client.RegistryWriteResponse
		if frozen {
			resp, err = one.Freeze(ctx, client.FreezeRequest{Reason: reason, General: true})
		} else {
			resp, err = one.UnfreezeGeneral(ctx)
		}
		if err != nil {
			failed = fmt.Errorf("registry %s: %w", registry.RegistryID, err)
			break
		}
		done.Registries = append(done.Registries, resp)
	}
	if !frozen && failed == nil {
		done.StillFrozen, failed = ownFreezes(ctx, c)
	}
	verb, nothingToDo := "unfroze", "No registry is frozen."
	if frozen {
		verb, nothingToDo = "froze", "All registries are already frozen."
	}
	return cmp.Or(failed, r.Print(r.Format, done, func(p *cli.Page) {
		for _, resp := range done.Registries {
			if !slices.Contains(done.StillFrozen, resp.RegistryID) {
				registryWritten(verb)(p, resp)
			}
		}
		for _, id := range done.StillFrozen {
			p.Line("Registry %s keeps its own freeze. To lift that too: tesd registry unfreeze --registry %[1]s", id)
		}
		if len(done.Registries)+len(done.StillFrozen) == 0 && failed == nil {
			p.Line("%s", nothingToDo)
		}
	}))
}

// ownFreezes returns the ids of the registries that only their own freeze keeps frozen.
func ownFreezes(ctx context.Context, c *client.Client) (ids []string, err error) {
	all, err := c.Registries(ctx)
	if err != nil {
		return nil, err
	}
	for _, registry := range all.Registries {
		if registry.OwnFreeze {
			ids = append(ids, registry.RegistryID)
		}
	}
	return ids, nil
}

func registryDelete(a *cli.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "delete ID [flags]",
		Short: "Delete a registry permanently",
		Long: `Deletes a registry, including its entities and history. The default registry
cannot be deleted.

Warning: the registry's id can never be used again. This ensures that its
versions are never handed out twice. If you delete a registry by mistake, only a
restore can bring it back. With a continuous backup, use "tesd restore --only".`,
		Example: "  tesd registry delete staging --yes",
	}
	r := a.RemoteWrite(c)
	cli.HideFlags(c, "registry")
	c.Flags().BoolVar(&yes, "yes", false, "confirm the deletion")
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteRegistry())
	return a.Command(c, func(ctx context.Context, args []string) error {
		switch err := fsm.CheckRegistryID(args[0]); {
		case err != nil:
			return cli.Usagef("%v", err)
		case r.RegistryFlag != "" && r.RegistryFlag != args[0]:
			return cli.Usagef("--registry %s conflicts with the argument %s", r.RegistryFlag, args[0])
		case !yes:
			return cli.Usagef("this deletes registry %s and its history, and its id can never be used again; confirm with --yes", args[0])
		}
		r.RegistryFlag = args[0]
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.DeleteRegistry(ctx, args[0], key)
		}, registryWritten("deleted"))
	})
}

func registryWritten(verb string) func(*cli.Page, *client.RegistryWriteResponse) {
	return func(p *cli.Page, resp *client.RegistryWriteResponse) { p.Line("%s registry %s", verb, resp.RegistryID) }
}
