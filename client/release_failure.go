package client

import (
	"errors"
	"fmt"
	"slices"
)

// A Failure says where a run of a release failed. It has no output, because output can contain secrets.
type Failure struct {
	Step       string `json:"step" doc:"Such as build or upload: up to 32 characters of a-z, 0-9 and the hyphen."`
	EntityID   string `json:"entityId,omitzero" doc:"Absent if the step is not about one package."`
	ExitStatus uint64 `json:"exitStatus,omitzero" doc:"That of the command that has failed, if there is one."`
}

// String returns a text such as "upload of ui failed with exit status 1".
func (f Failure) String() string {
	text := f.Step
	if f.EntityID != "" {
		text += " of " + f.EntityID
	}
	text += " failed"
	if f.ExitStatus != 0 {
		text += fmt.Sprintf(" with exit status %d", f.ExitStatus)
	}
	return text
}

// A StepError annotates an error with the step in which it occurred, so that [Run.Finish] can report a [Failure]. The
// exit status comes from an error in the chain that has the method ExitCode() int, such as [os/exec.ExitError]. The text
// of the error is never sent.
type StepError struct {
	Step     string // Step names the step that failed, as in [Failure].
	EntityID string // EntityID is the entity that the step concerned, if any.
	Err      error
}

// Error returns the text of Err.
func (e *StepError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *StepError) Unwrap() error { return e.Err }

func (e *StepError) failure() *Failure {
	f := &Failure{Step: e.Step, EntityID: e.EntityID}
	var exit interface{ ExitCode() int }
	if errors.As(e.Err, &exit) {
		f.ExitStatus = uint64(max(exit.ExitCode(), 0)) // it is -1 after a signal
	}
	return f
}

// A ReleaseStatus says what became of a release. It tells apart the releases whose reservation has the state "abandoned".
type ReleaseStatus string

// These are the statuses of a release. Only running and failed releases are unfinished.
const (
	// StatusRunning means that a run holds a lease on the release.
	StatusRunning ReleaseStatus = "running"
	// StatusFailed means that the release's last run has failed or lost its lease, and no other
	// status applies.
	StatusFailed ReleaseStatus = "failed"
	// StatusOvertaken means that each of the release's versions was recorded, or a higher
	// one was released.
	StatusOvertaken ReleaseStatus = "overtaken"
	// StatusAbandoned means that a person abandoned the release. Its versions stay allocated.
	StatusAbandoned ReleaseStatus = "abandoned"
	// StatusSuperseded means that a later release of the same branch has replaced this one.
	StatusSuperseded ReleaseStatus = "superseded"
	// StatusFreed means that the release's versions can be allocated again, unless they
	// were uploaded.
	StatusFreed ReleaseStatus = "freed"
	// StatusCommitted means that the release was committed, even if the commit was reverted later.
	StatusCommitted ReleaseStatus = "committed"
)

// Status returns the status of a release, or "" if the reservation is not a release.
func (r *Reservation) Status() ReleaseStatus {
	if r.Release == nil {
		return ""
	}
	return r.Release.Status
}

// IsUploaded reports whether a run has reported the upload of the release's version of an entity.
func (s *ReleaseState) IsUploaded(entityID string) bool {
	return slices.ContainsFunc(s.Uploads, func(u Upload) bool { return u.EntityID == entityID })
}
