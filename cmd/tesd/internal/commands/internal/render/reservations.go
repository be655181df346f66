package render

import (
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// StateText returns the state of a reservation. For one that the API calls abandoned, it returns the
// more exact status, such as "failed" or "freed".
func StateText(v *client.Reservation) string {
	switch {
	case v.Release != nil && v.State == client.StateAbandoned:
		return string(v.Status())
	case v.JobStatus != "" && v.JobStatus != client.StatusRunning:
		return string(v.JobStatus)
	case v.Freed:
		return string(client.StatusFreed)
	}
	return v.State
}

// FailedEntity returns the package on which a release has failed, or "".
func FailedEntity(v *client.Reservation) string {
	if v.Release == nil || v.Release.Failure == nil {
		return ""
	}
	return v.Release.Failure.EntityID
}

// FailureText says why a release has stopped, or returns "" if that is unknown. Without a failure, the reason of the
// abandon tells it, as in "the lease has expired".
func FailureText(v *client.Reservation) string {
	if v.Release.Failure != nil {
		return v.Release.Failure.String()
	}
	if v.State == client.StateAbandoned {
		return v.Reason
	}
	return ""
}

// ProgressText says how far a release has got. Of another reservation, it says only that a job is
// running or has gone. It returns "" if there is nothing to say.
func ProgressText(v *client.Reservation) string {
	if v.JobStatus == client.StatusRunning {
		return "running"
	}
	if v.JobGone {
		return "its job has gone"
	}
	switch v.Status() {
	case "", client.StatusCommitted:
		return ""
	case client.StatusSuperseded:
		return "superseded by " + cli.Number(v.Release.SupersededBy)
	}
	text := fmt.Sprintf("%d of %d uploaded", len(v.Release.Uploads), len(v.Reserved))
	if failure := FailureText(v); failure != "" {
		return failure + "; " + text
	}
	return text
}
