package history

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// An Uploader reports whether a run has a package manager or a command for a version of a package.
type Uploader func(*plan.Package, version.Version) bool

// Uploads says whether a committed release has had its uploads.
//
// That an index lacks a version is not reason enough to upload it late. A command may have sent the package elsewhere, or
// somebody may have removed it on purpose. So tesd must know that the upload was forgotten.
type Uploads int

const (
	// UploadsUnknown means that nothing shows how the release was finished, as in a fresh clone without a cluster.
	UploadsUnknown Uploads = iota

	// UploadsDone means that the run that finished the release had a package manager or a command, or that it needed none.
	UploadsDone

	// UploadsForgotten means that the run that finished the release had neither. An earlier run, or a late upload, may
	// still have uploaded some of the packages.
	UploadsForgotten
)

func (u Uploads) String() string { return [...]string{"unknown", "done", "forgotten"}[u] }

// Uploads says whether a committed release has had the uploads that an uploader would make. The most reliable evidence
// decides.
func (r *Release) Uploads(uploader Uploader) Uploads {
	if !r.lacksUpload(uploader) {
		return UploadsDone
	}
	// The mark of a finished release comes before the cluster, which knows nothing of what offline runs have uploaded.
	for _, mark := range r.Marks {
		switch {
		case mark.Outcome != plan.Finished:
		case mark.HasUploads:
			return UploadsDone
		default:
			return UploadsForgotten
		}
	}
	// A run reports all its uploads before it commits the reservation. Some reports are missing here, so if a run has
	// committed it, that run had no uploads. A person who commits a reservation gives no command line as the reason.
	if wasCommittedByRun := r.HasClaim() && IsPublishCommand(r.Reservation.Reason); wasCommittedByRun {
		return UploadsForgotten
	}
	if r.HasTriedUploads() { // whatever became of the uploads, they were not forgotten
		return UploadsDone
	}
	// A new run without uploads leaves a mark only if it makes no commit. Otherwise, only its own clone remembers it.
	if len(r.Marks) > 0 || r.isNotedWithoutUpload {
		return UploadsForgotten
	}
	return UploadsUnknown
}

// lacksUpload reports whether an uploader would upload a version of the release that is not known to be uploaded.
func (r *Release) lacksUpload(uploader Uploader) bool {
	for p, v := range r.Versions {
		if !r.IsUploaded(p) && uploader(p, v) {
			return true
		}
	}
	return false
}

// IsUploaded reports whether the cluster knows that a package of the release is uploaded. Either a run has reported the
// upload, or a person has recorded the version, as one does after uploading it by hand.
func (r *Release) IsUploaded(p *plan.Package) bool {
	if r.Digests[p.ID] != "" {
		return true
	}
	a := p.History.Get(r.Versions[p])
	if !r.IsReserved() || !a.Is(plan.Released) {
		return false
	}
	if r.Status != Committed { // only a person can have released the version
		return true
	}
	// Committing releases the remaining versions, and gives them its reason. One with another reason was recorded before.
	return r.Reservation.State == ReservationCommitted && a.Reason != r.Reservation.Reason
}

// HasTriedUploads reports whether the cluster or a mark shows that a run has started to upload the release.
func (r *Release) HasTriedUploads() bool {
	isMarked := slices.ContainsFunc(r.Marks, func(mark plan.Trace) bool { return mark.HasUploads })
	if isMarked || len(r.Digests) > 0 {
		return true
	}
	if !r.HasClaim() {
		return false
	}
	failure := r.Reservation.Release.Failure
	return failure != nil && (failure.Step == "upload" || failure.Step == stepDuplicate)
}

// stepDuplicate is in older records, for an upload that an index has refused as a duplicate.
const stepDuplicate = "duplicate-upload"

// IsPublishCommand reports whether the reason of a transaction starts with a command line of "tesd publish".
func IsPublishCommand(reason string) bool { return strings.HasPrefix(reason, string(plan.BareCommand)) }

// marksOf returns the marks with the source and the command of a release, which together identify it.
func marksOf(r *Release, marks []plan.Trace) []plan.Trace {
	var own []plan.Trace
	for _, mark := range marks {
		if mark.Source == r.Source && mark.Command == r.Command {
			own = append(own, mark)
		}
	}
	return own
}
