package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
)

// pointHelp explains points in the help of the commands that take one.
const pointHelp = `A POINT is a revision (12), a time (2026-12-01, which means its start in UTC,
or RFC 3339), or a release (@harbor/ui@5.1.0).`

// Show returns the command that explains one transaction.
func Show(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:   "show POINT [flags]",
		Short: "Show who made a release, when and why",
		Long: `Shows one transaction: its actor, time, ref and reason, and each version below
the one that caused it. For a time, it shows the last transaction until then.

` + pointHelp,
		Example: `  tesd show @harbor/ui@5.1.0
  tesd show 12 -o json`,
	}
	r := a.remote(c)
	r.addStale(c)
	return a.Command(c, func(ctx context.Context, args []string) error {
		if err := checkPoints(args[0]); err != nil {
			return err
		}
		return show(r, func(c *client.Client) (*explained, error) { return r.explainPoint(ctx, c, args[0]) }, (*Page).explained)
	})
}

// explained is a transaction with its causes. A commit also has the ref and reason of its reservation.
type explained struct {
	client.Event
	Reservation uint64 `json:"reservation,omitzero"`
	Reverted    bool   `json:"reverted,omitzero"`
}

func (r *remote) explainPoint(ctx context.Context, c *client.Client, point string) (*explained, error) {
	page, err := c.History(ctx, client.HistoryOptions{Until: point, Last: 1}, r.freshness()...)
	if err != nil {
		return nil, err
	} else if len(page.Events) == 0 {
		return nil, &codeError{ExitNotFound, fmt.Sprintf("the history has no transaction at or before %s", point)}
	}
	e := &explained{Event: page.Events[0]}
	versions := eventVersions(e.Event)
	if !slices.Contains([]string{"bump", "batch", "reserve", "commit", "abandon"}, e.Kind) {
		return e, nil
	}
	// An event omits causes that are only links to parents, but the ledger has them.
	if slices.ContainsFunc(versions, func(c client.Change) bool { return c.Cause != "" }) {
		versions = versions[:1]
	}
	for i, change := range versions {
		o := client.ReleasesOptions{EntityID: change.EntityID, Version: optional(change.NewVersion), State: "all"}
		for v, err := range c.Releases(ctx, o, r.freshness()...) {
			if err != nil {
				return nil, err
			} else if v.Revision != e.Revision && v.Reservation != e.Revision {
				continue // the version was reused
			}
			versions[i].Cause, e.Reservation, e.Reverted = v.Cause, v.Reservation, e.Reverted || v.State == "reverted"
			if e.Kind == "commit" {
				e.Ref, e.Reason = cmp.Or(e.Ref, v.Ref), cmp.Or(e.Reason, v.Reason)
			}
		}
	}
	return e, nil
}

func (p *Page) explained(e *explained) {
	kind := e.Kind
	if e.Kind == "commit" && e.Reservation != 0 {
		kind += " of reservation " + number(e.Reservation)
	}
	if e.Reverted {
		kind += ", later reverted"
	}
	p.facts("revision", number(e.Revision), "kind", kind, "time", timeText(e.Timestamp), "actor", e.Actor,
		"ref", e.Ref, "reason", e.Reason, "transaction", e.TransactionID)
	p.gap()
	p.tree(nil, eventVersions(e.Event))
	p.notCurrent(e.Allocated, e.Changes)
}
