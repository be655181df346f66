package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
)

// Reservations returns the command that lists reservations.
func Reservations(a *App) *cobra.Command {
	var (
		all    bool
		entity string
	)
	c := &cobra.Command{
		Use:   "reservations [flags]",
		Short: "List open reservations and failed releases",
		Long: `Lists the reservations that are neither committed nor abandoned, oldest first,
along with failed "tesd publish" releases. Use "tesd show RESERVATION" to see
the state of each package.

To finish a failed release, run "tesd publish" again. Otherwise, the release
stays on the list until it reaches one of these states, which only --all shows:

  superseded  a later release from the same branch replaced it
  overtaken   each version was recorded, or a higher one was released later
  abandoned   someone ran "tesd abandon"
  freed       its versions can be allocated again

For any other open reservation whose job has died, run "tesd commit" if the
version was published, or "tesd abandon" if it was not.`,
		Example: `  tesd reservations
  tesd reservations -A
  tesd reservations --all --entity component:booking-service -o json`,
	}
	r := a.Remote(c)
	r.AddStale(c)
	c.Flags().BoolVar(&all, "all", false, "include reservations that have ended")
	r.addAllRegistries(c, "list reservations in all registries that your token can read")
	c.Flags().StringVar(&entity, "entity", "", "only reservations that include a version of this `entity`")
	completeFlag(c, "entity", r.CompleteEntity())
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return CallAndPrint(r, func(c *client.Client) (*client.ReservationsResponse, error) {
			if all {
				return r.listReservations(ctx, c, entity, "all")
			}
			list, err := r.listReservations(ctx, c, entity, client.StateUnfinished)
			if errors.Is(err, client.ErrInvalid) { // older nodes lack that filter
				return r.listReservations(ctx, c, entity, client.StateOpen)
			}
			return list, err
		}, func(p *Page, list *client.ReservationsResponse) {
			p.reservations(list.Reservations, entity, r.allRegistries)
		})
	})
}

// reservations writes a table that names one version of each reservation, preferably that of entity or else the one
// that has failed.
func (p *Page) reservations(list []client.Reservation, entity string, withRegistry bool) {
	header := []string{"REGISTRY", "RESERVATION", "STATE", "SINCE", "ACTOR", "VERSIONS", "PROGRESS"}
	first, end := 1, len(header)-1 // of the columns to show
	if withRegistry {
		first = 0
	}
	var rows [][]string
	for _, v := range list {
		progress := progressText(&v)
		if progress != "" {
			end = len(header)
		}
		versions := changesText(v.Reserved, cmp.Or(entity, failedEntity(&v)))
		row := []string{v.RegistryID, number(v.Reservation), stateText(&v), p.time(v.Since), v.Actor, versions, progress}
		rows = append(rows, row[first:end])
	}
	p.Table(header[first:end], rows, "ACTOR")
}

func (r *Remote) listReservations(ctx context.Context, c *client.Client, entity, state string) (*client.ReservationsResponse, error) {
	list := &client.ReservationsResponse{Reservations: []client.Reservation{}}
	reservations := c.Reservations(ctx, client.ReservationOptions{EntityID: entity, State: state}, r.Freshness()...)
	if r.allRegistries {
		reservations = c.AllReservations(ctx, client.AllReservationsOptions{EntityID: entity, State: state}, r.Freshness()...)
	}
	for found, err := range reservations {
		if err != nil {
			return nil, err
		}
		list.Reservations = append(list.Reservations, found)
	}
	return list, nil
}

// stateText returns the state of a reservation. For a release that the API calls abandoned, it returns the more exact
// status, such as "failed".
func stateText(v *client.Reservation) string {
	if v.Release != nil && v.State == client.StateAbandoned {
		return string(v.Status())
	}
	return v.State
}

// failedEntity returns the package on which a release has failed, or "".
func failedEntity(v *client.Reservation) string {
	if v.Release == nil || v.Release.Failure == nil {
		return ""
	}
	return v.Release.Failure.EntityID
}

// failureText says why a release has stopped, or returns "" if that is unknown. Without a failure, the reason of the
// abandon tells it, as in "the lease has expired".
func failureText(v *client.Reservation) string {
	if v.Release.Failure != nil {
		return v.Release.Failure.String()
	}
	if v.State == client.StateAbandoned {
		return v.Reason
	}
	return ""
}

// progressText says how far a release has got. It returns "" for a committed one, and for other reservations.
func progressText(v *client.Reservation) string {
	switch v.Status() {
	case "", client.StatusCommitted:
		return ""
	case client.StatusSuperseded:
		return "superseded by " + number(v.Release.SupersededBy)
	}
	text := fmt.Sprintf("%d of %d uploaded", len(v.Release.Uploads), len(v.Reserved))
	if failure := failureText(v); failure != "" {
		return failure + "; " + text
	}
	return text
}
