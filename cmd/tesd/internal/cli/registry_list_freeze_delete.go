package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// Registries returns the command that lists the registries.
func Registries(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:   "registries [flags]",
		Short: "List the registries of the cluster",
		Long: `Lists the registries of the cluster. Other commands select one with --registry.
A registry is created the first time you run apply, put or migrate on it.

SIZE is an estimate of how much memory a registry uses on each node. This memory
counts against state-limit.`,
		Example: `  tesd registries
  tesd registries -o json`,
	}
	r := a.remoteCluster(c)
	r.AddStale(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return CallAndPrint(r, func(c *client.Client) (*client.RegistriesResponse, error) { return c.Registries(ctx, r.Freshness()...) }, (*Page).registries)
	})
}

func (p *Page) registries(resp *client.RegistriesResponse) {
	header := []string{"REGISTRY", "REVISION", "ENTITIES", "LIFECYCLE", "SIZE"}
	var rows [][]string
	for _, r := range resp.Registries {
		size := "-" // older nodes report none
		if r.StateBytes > 0 {
			size = humanize.IBytes(uint64(r.StateBytes))
		}
		row := []string{r.RegistryID, number(r.Revision), strconv.Itoa(r.Entities), lifecycleText(r.Lifecycle), size}
		if r.Frozen {
			header, row = append(header[:len(row)], "FROZEN"), append(row, cmp.Or(r.FrozenReason, "yes"))
		}
		rows = append(rows, row)
	}
	p.Table(header, rows, "LIFECYCLE")
}

// lifecycleText returns a lifecycle for people. The API calls a registry without recent transactions TERMINATED, although
// nothing has ended.
func lifecycleText(lifecycle string) string {
	if lifecycle == "TERMINATED" {
		return "idle"
	}
	return lifecycle
}

// Registry returns the command that administers a registry.
func Registry(a *App) *cobra.Command {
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

func registryFreeze(a *App) *cobra.Command {
	var req client.FreezeRequest
	c := &cobra.Command{
		Use:   "freeze [flags]",
		Short: "Refuse new bumps and reservations",
		Long: `Makes new bumps and reservations fail with exit code 4 and the reason that you
give. Releases that are already running can still commit or abandon, and
"tesd record" still works.`,
		Example: `  tesd registry freeze --registry ui --reason "no releases until Monday"`,
	}
	r := a.RemoteWrite(c)
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to show to callers that are refused")
	r.addAllRegistries(c, "freeze every registry that is not frozen yet")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		freeze := func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.Freeze(ctx, req, key)
		}
		if r.allRegistries {
			return r.setAllFrozen(ctx, true, freeze)
		}
		if req.Reason != cluster.RestoredReason {
			freeze = r.warnIfGuardEnds(ctx, freeze)
		}
		return WriteAndPrint(r, freeze, registryWritten("froze"))
	})
}

func registryUnfreeze(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:     "unfreeze [flags]",
		Short:   "Allow bumps and reservations again",
		Long:    "Lifts a freeze. Refused jobs can be rerun with the same idempotency key.",
		Example: "  tesd registry unfreeze --registry ui\n  tesd registry unfreeze -A",
	}
	r := a.RemoteWrite(c)
	r.addAllRegistries(c, "unfreeze every frozen registry")
	return a.Command(c, func(ctx context.Context, _ []string) error {
		unfreeze := func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.Unfreeze(ctx, key)
		}
		if r.allRegistries {
			return r.setAllFrozen(ctx, false, unfreeze)
		}
		return WriteAndPrint(r, r.warnIfGuardEnds(ctx, unfreeze), registryWritten("unfroze"))
	})
}

// A freezeWrite freezes or unfreezes the registry of a client.
type freezeWrite = func(*client.Client, client.WriteOption) (*client.RegistryWriteResponse, error)

// warnIfGuardEnds wraps a write, so that it warns if it lifts or replaces the freeze that [restoreGuard] looks for.
func (r *Remote) warnIfGuardEnds(ctx context.Context, send freezeWrite) freezeWrite {
	return func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
		guard, err := restoreGuard(ctx, c)
		if errors.Is(err, client.ErrUnavailable) { // the write would wait just as long again
			return nil, err
		}
		resp, err := send(c, key)
		if err == nil && resp.RegistryID == guard && !resp.Replayed {
			r.Tell("tesd: warning: new registries no longer start frozen, because this command ended the restore's freeze of the default registry. " +
				"If a registry was missing from the backup, create it and record its versions before its pipeline runs.\n")
		}
		return resp, err
	}
}

// restoreGuard returns the id of the default registry if it still has the freeze of a restore, which also freezes new registries.
// Otherwise it returns "".
func restoreGuard(ctx context.Context, c *client.Client) (string, error) {
	all, err := c.Registries(ctx)
	if err != nil {
		return "", err
	}
	restored := make(map[string]bool)
	for _, r := range all.Registries {
		if r.FrozenReason == cluster.RestoredReason {
			restored[r.RegistryID] = true
		}
	}
	if len(restored) == 0 {
		return "", nil
	}
	defaultRegistry, err := c.InRegistry("").Registry(ctx, client.RegistryOptions{Limit: 1})
	if err != nil || !restored[defaultRegistry.RegistryID] {
		return "", err
	}
	return defaultRegistry.RegistryID, nil
}

// registriesWritten is the result of freezing or unfreezing all registries.
type registriesWritten struct {
	Registries []*client.RegistryWriteResponse `json:"registries"`
}

// setAllFrozen sends a freeze or an unfreeze to each registry that is not in that state yet. It stops at the first error,
// and reports the registries that it has changed by then.
func (r *Remote) setAllFrozen(ctx context.Context, frozen bool, send freezeWrite) error {
	if r.key != "" {
		return Usagef("--all-registries cannot be combined with --idempotency-key; the command is safe to repeat without a key")
	}
	c, err := r.Client()
	if err != nil {
		return err
	}
	all, err := c.Registries(ctx)
	if err != nil {
		return err
	}
	done := registriesWritten{[]*client.RegistryWriteResponse{}}
	var failed error
	for _, registry := range all.Registries {
		if registry.Frozen == frozen {
			continue
		}
		c, err := r.clientOf(registry.RegistryID)
		if err != nil {
			return err
		}
		resp, err := send(c, client.IdempotencyKey(""))
		if err != nil {
			failed = fmt.Errorf("registry %s: %w", registry.RegistryID, err)
			break
		}
		done.Registries = append(done.Registries, resp)
	}
	verb, nothingToDo := "unfroze", "No registry is frozen."
	if frozen {
		verb, nothingToDo = "froze", "All registries are already frozen."
	}
	return cmp.Or(failed, r.Print(r.Format, done, func(p *Page) {
		for _, resp := range done.Registries {
			registryWritten(verb)(p, resp)
		}
		if len(done.Registries) == 0 && failed == nil {
			p.Line("%s", nothingToDo)
		}
	}))
}

func registryDelete(a *App) *cobra.Command {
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
	hideFlags(c, "registry")
	c.Flags().BoolVar(&yes, "yes", false, "confirm the deletion")
	c.ValidArgsFunction = completeOne(r.completeRegistry())
	return a.Command(c, func(ctx context.Context, args []string) error {
		switch err := fsm.CheckRegistryID(args[0]); {
		case err != nil:
			return Usagef("%v", err)
		case r.registry != "" && r.registry != args[0]:
			return Usagef("--registry %s conflicts with the argument %s", r.registry, args[0])
		case !yes:
			return Usagef("this deletes registry %s and its history, and its id can never be used again; confirm with --yes", args[0])
		}
		r.registry = args[0]
		return WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.RegistryWriteResponse, error) {
			return c.DeleteRegistry(ctx, args[0], key)
		}, registryWritten("deleted"))
	})
}

func registryWritten(verb string) func(*Page, *client.RegistryWriteResponse) {
	return func(p *Page, resp *client.RegistryWriteResponse) { p.Line("%s registry %s", verb, resp.RegistryID) }
}
