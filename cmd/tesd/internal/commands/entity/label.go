package entity

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Label returns the command that changes some labels of an entity.
func Label(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "label ID KEY=VALUE|KEY- [KEY=VALUE|KEY-...] [flags]",
		Short: "Set or remove labels of an entity",
		Long: `Sets each label that is given as KEY=VALUE, and removes each one that is given
as KEY-. The entity's other labels and fields stay as they are, even if someone
changes them at the same time. The command is safe to repeat.

It needs the read and write permissions. If another write to the registry gets
in between, it tries again. After --timeout, it exits with code 4 and has
changed nothing.`,
		Example: `  tesd label billing owner=payments tier=1
  tesd label billing tier-`,
	}
	r := a.Remote(c)
	c.Flags().Lookup("timeout").Usage += ", and for trying again after other writes"
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteEntity())
	return a.Command(c, func(ctx context.Context, args []string) error {
		edit, err := parseLabelEdit(r, args[0], args[1:])
		if err != nil {
			return err
		}
		return cli.CallAndPrint(r, func(c *client.Client) (*client.EntityWriteResponse, error) {
			return edit.apply(ctx, c, r.Timeout)
		}, func(p *cli.Page, resp *client.EntityWriteResponse) {
			if len(resp.Changes) == 0 {
				p.Line("nothing was changed: the labels of %s are already as requested", edit.id)
			} else {
				p.Line("%s labeled", edit.id)
			}
			render.Labels(p, resp.Entity.Labels)
			p.Outcome(resp, "")
		})
	})
}

// A labelEdit is what "tesd label" does to an entity.
type labelEdit struct {
	id     string
	set    map[string]string
	remove []string
}

func parseLabelEdit(r *cli.Remote, id string, args []string) (labelEdit, error) {
	edit := labelEdit{id: id, set: make(map[string]string)}
	for _, arg := range args {
		key, value, sets := strings.Cut(arg, "=")
		if !sets && !strings.HasSuffix(arg, "-") {
			return edit, cli.Usagef("%q is neither KEY=VALUE nor KEY-", arg)
		}
		if !sets {
			key = strings.TrimSuffix(arg, "-")
		}
		if err := fsm.CheckLabelKey(key); err != nil {
			return edit, cli.Usagef("%v", err)
		}
		if _, isSet := edit.set[key]; isSet || slices.Contains(edit.remove, key) {
			return edit, cli.Usagef("the key %q is given more than once", key)
		}
		if sets {
			warnOfJoinedLabels(r, arg, "separate them with spaces")
			edit.set[key] = strings.TrimSpace(value)
		} else {
			edit.remove = append(edit.remove, key)
		}
	}
	e := fsm.Entity{ID: id, Labels: edit.set}
	e.SetDefaults(func(string) bool { return false })
	if problems := e.Check(); problems != nil {
		return edit, cli.Usagef("%s: %s", problems[0].Path, problems[0].Message)
	}
	return edit, nil
}

// apply reads the entity, and writes it back with the new labels unless the registry has changed in between. The timeout is checked
// only between attempts, because interrupting a write would leave its outcome unknown.
func (edit labelEdit) apply(ctx context.Context, c *client.Client, timeout time.Duration) (*client.EntityWriteResponse, error) {
	deadline := time.Now().Add(timeout)
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		current, err := c.Entity(ctx, edit.id)
		if err != nil {
			return nil, err
		}
		e := current.Entity
		e.Labels = make(map[string]string) // not nil, which would keep the stored ones
		maps.Copy(e.Labels, current.Entity.Labels)
		maps.Copy(e.Labels, edit.set)
		for _, key := range edit.remove {
			delete(e.Labels, key)
		}
		// Each call gets a random idempotency key. A repeated key would only return the refusal again.
		resp, err := c.Put(ctx, e, client.IfMatch(current.Revision))
		if !wire.HasCode(err, client.CodeRevisionMismatch) {
			return resp, cli.WithoutKeyAdvice("the change of the labels", err)
		}
		if time.Now().After(deadline) {
			return nil, cli.NewError(cli.ExitConflict, fmt.Sprintf(
				"the labels of %s were not changed, because other writes kept changing the registry for %v; try again, or raise --timeout", edit.id, timeout))
		}
		select {
		case <-time.After(rand.N(pause)):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
