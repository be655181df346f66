package release

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
	"github.com/tesd/tesd/internal/version"
)

// fewPackages is up to how many packages the ledger is read for each. The registry may have far more entities than the
// checkout.
const fewPackages = 16

// readEntities returns the entities of the registry by id. It returns nil without a cluster or a registry.
func (c *checkout) readEntities(ctx context.Context) (map[string]plan.Entity, error) {
	if c.Client == nil {
		return nil, nil
	}
	entities := make(map[string]plan.Entity)
	for e, err := range c.Client.Entities(ctx, client.RegistryOptions{}) {
		if hasCode(err, client.CodeRegistryNotFound) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		entity := plan.Entity{Scheme: e.Scheme, CurrentVersion: e.CurrentVersion}
		if e.Group != nil {
			entity.Group = *e.Group
		}
		entities[e.ID] = entity
	}
	return entities, nil
}

// readLedgers returns the allocated versions of the packages of a snapshot, by id.
func (c *checkout) readLedgers(ctx context.Context, s *plan.Snapshot) (map[string]plan.Ledger, error) {
	if s.Entities == nil {
		return nil, nil
	}
	ledgers, schemes := make(map[string]plan.Ledger), make(map[string]version.Scheme)
	var queries []string
	for _, p := range s.Workspace.Packages {
		scheme, err := s.SchemeOf(p)
		if err != nil {
			return nil, err
		}
		ledgers[p.ID], schemes[p.ID], queries = make(plan.Ledger), scheme, append(queries, p.ID)
	}
	if len(queries) > fewPackages {
		queries = []string{""}
	}
	for _, id := range queries {
		for info, err := range c.Client.Releases(ctx, client.ReleasesOptions{EntityID: id, State: "all"}) {
			if hasCode(err, client.CodeEntityNotFound) {
				break
			} else if err != nil {
				return nil, err
			}
			if scheme := schemes[info.EntityID]; scheme != nil {
				a := newAllocation(info, scheme)
				ledgers[info.EntityID][a.Version.Key()] = a
			}
		}
	}
	return ledgers, nil
}

func newAllocation(info client.ReleaseInfo, scheme version.Scheme) *plan.Allocation {
	a := &plan.Allocation{
		Version: version.Adopt(scheme, info.Version), State: info.State, Ref: info.Ref, Actor: info.Actor,
		Revision: info.Revision, Reservation: info.Reservation, Described: info.Commit != "",
	}
	a.Time, _ = time.Parse(time.RFC3339, info.ReleaseTimestamp) // zero if unknown
	if command, _, _ := strings.Cut(info.Reason, summarySeparator); a.HasReservation() && a.Ref != "" && isPublish(command) {
		a.Command = plan.Command(command)
	}
	return a
}

func isPublish(reason string) bool { return strings.HasPrefix(reason, string(plan.BareCommand)) }

func hasCode(err error, code client.Code) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Code == code
}

// completeCommands finds the commands that the ledger does not show, because whoever ended the reservation gave another
// reason. Each takes a request, so it skips the versions that the tags of this branch have left behind.
func (c *checkout) completeCommands(ctx context.Context, pr *plan.Project) error {
	commands := make(map[uint64]plan.Command)
	for _, p := range pr.Packages {
		var tagged version.Version
		for _, tag := range p.Tags {
			if pr.History.Contains(tag.Commit) && !tag.Version.IsPrerelease() {
				tagged = tag.Version
			}
		}
		for _, a := range p.Ledger {
			if a.Command != "" || !a.HasReservation() || a.Ref == "" || a.Version.Compare(tagged) < 0 {
				continue
			}
			if _, ok := commands[a.Reservation]; !ok {
				command, err := c.readCommand(ctx, a)
				if err != nil {
					return err
				}
				commands[a.Reservation] = command
			}
			a.Command = commands[a.Reservation]
		}
	}
	return nil
}

// readCommand returns the command line of the run that reserved a version, or "" if that was not "tesd publish".
func (c *checkout) readCommand(ctx context.Context, a *plan.Allocation) (plan.Command, error) {
	page, err := c.Client.History(ctx, client.HistoryOptions{After: a.Reservation - 1, Limit: 1, All: true})
	switch {
	case hasCode(err, client.CodeRevisionCompacted) && a.Is(plan.Released):
		return plan.BareCommand, nil // the guess that releases nothing twice
	case hasCode(err, client.CodeRevisionCompacted):
		return "", nil
	case err != nil:
		return "", err
	case len(page.Events) > 0 && isPublish(page.Events[0].Reason):
		return plan.Command(page.Events[0].Reason), nil
	}
	return "", nil
}
