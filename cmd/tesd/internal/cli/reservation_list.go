package cli

import (
	"fmt"

	"github.com/tesd/tesd/client"
)

// This file puts the state of a release into words, so that "tesd reservations" and "tesd show" use the same ones.

// stateText returns the state of a reservation. For a release that the API calls abandoned, it returns the more exact
// status, such as "failed".
func stateText(v *client.Reservation) string {
	if v.Release != nil && v.State == "abandoned" {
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
	if v.State == "abandoned" {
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

// uncommitted writes a release that is running or has failed, with the state of each package.
func (p *Page) uncommitted(v *client.Reservation) {
	state := stateText(v)
	if v.Status() == client.StatusSuperseded {
		state = progressText(v)
	}
	p.facts("reservation", number(v.Reservation), "state", state, "cause", failureText(v),
		"branch", v.Release.Source.Branch, "job", v.Release.URL)

	var rows [][]string
	for _, change := range v.Reserved {
		state := "not uploaded"
		if v.Release.IsUploaded(change.EntityID) {
			state = "uploaded"
		} else if change.EntityID == failedEntity(v) {
			state = "failed"
		}
		rows = append(rows, []string{change.EntityID, optional(change.OldVersion), "→", optional(change.NewVersion), state})
	}
	p.gap()
	p.Table(nil, rows)

	if v.Status() == client.StatusFailed {
		p.gap()
		p.line("To finish the release, run its job again, or push a commit that fixes it.")
		p.line(`To give it up, use "tesd abandon". Its versions stay allocated.`)
	}
}
