package history

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A State says how a run relates to the last release of HEAD that has the same arguments. [History.Classify] finds it
// once for each attempt.
//
//	that release                                      the run is    it plans       uploads     tags
//
//	does not exist, is freed or withdrawn,            new           what is due    all         all
//	  or HEAD was amended since
//	is running or has failed                          continued     the same       the rest    all
//	gets no tags and has no mark, so its end is       continued     the same       all again   nothing
//	  unknown, and this run has uploads
//	is committed, but HEAD lacks its commit or tags   restoring     the same       nothing     all
//	is superseded, and an upload lacks its tag        superseded    the same       nothing     the uploads
//	is committed and tagged                           finished      nothing        nothing     nothing
//	would be new or continued, but the remote         canceled      nothing        nothing     the uploads
//	  branch has reverted its commit
//
// A restoring or finished run can still make a late upload, if the release has never had one and its commit is not
// reverted; see [Release.Uploads].
//
// Only the cluster knows which packages a release has uploaded. So "the rest" of a release that only git shows is all of
// it, and the uploader is told that this is a rerun.
type State int

const (
	// StateNew means that the run repeats no release. If versions are due, it reserves them. That supersedes a
	// failed release of the same packages on this branch.
	StateNew State = iota

	// StateContinued means that the uploads of an earlier run have not ended, or may not have. The run takes over its
	// versions and its release commit, uploads what is missing, and finishes the release.
	StateContinued

	// StateRestoring means that the release is committed, but HEAD lacks its commit or its tags. The run finds or rebuilds
	// the commit, and creates the tags.
	StateRestoring

	// StateSuperseded means that a later release has taken over from a failed one, whose uploads still lack their tags.
	// The run is like a restoring one, but tags only the versions that were uploaded.
	StateSuperseded

	// StateFinished means that HEAD has the versions and the tags of the release. The run plans nothing, and only sends
	// what the remote or the forge lacks.
	StateFinished

	// StateCanceled means that the remote branch has reverted the commit that the run would upload. The run plans nothing.
	// Like the job of a later commit, it records and tags what earlier runs have uploaded. A run that has already
	// planned goes on, except that the run for a merged release pull request looks again after its build.
	StateCanceled
)

func (s State) String() string {
	return [...]string{"new", "continued", "restoring", "superseded", "finished", "canceled"}[s]
}

// IsOver reports whether the uploads of the release are over, so that a run holds no lease and calls no command.
func (s State) IsOver() bool { return s != StateNew && s != StateContinued }

// A Run describes a run on HEAD to [History.Classify].
type Run struct {
	Command  plan.Command
	Uploader Uploader // nil for a command that uploads nothing, such as "tesd plan"

	// OnlyCatchesUp is set if the caller will plan nothing, and only sends what earlier releases lack. That is the job of
	// --pull-request while no merge is waiting. Such a run cannot complete an unfinished release of HEAD, so it does not
	// repeat one, and counts as new.
	OnlyCatchesUp bool
}

// Classify returns the state of a run, and the release that the run repeats. That release is nil for [StateNew] and
// [StateCanceled].
func (h *History) Classify(run Run) (State, *Release) {
	r := h.LastOfHead(run.Command)
	state := h.stateAfter(r, run.Uploader)
	if h.Canceled != "" && !state.IsOver() && !run.OnlyCatchesUp {
		return StateCanceled, nil
	}
	mustNotRepeat := run.OnlyCatchesUp && state != StateFinished // repeating the release would release HEAD
	if state == StateNew || mustNotRepeat {
		return StateNew, nil
	}
	return state, r
}

// stateAfter returns the state of a run, given the last release r of HEAD, or nil. It implements the table at [State].
func (h *History) stateAfter(r *Release, uploader Uploader) State {
	switch {
	case r == nil, r.Status == Freed, h.isAmended(r):
		return StateNew
	case r.Status == Running, r.Status == Failed:
		return StateContinued
	case r.Status == Superseded && !r.hasUntaggedUploads():
		return StateNew // nobody can join it, and it has nothing left to tag
	case r.EndIsUnknown && uploader != nil && r.lacksUpload(uploader):
		return StateContinued // a command must cope with a rerun anyway, whereas a skipped upload would be lost
	case h.isWrittenAndTagged(r):
		return StateFinished
	case r.Status == Superseded:
		return StateSuperseded
	}
	return StateRestoring
}

// LastOfHead returns the last release of a command whose source or release commit is HEAD, or nil.
func (h *History) LastOfHead(command plan.Command) *Release {
	for _, r := range slices.Backward(h.Releases) {
		if r.Command == command && h.isOfHead(r) {
			return r
		}
	}
	return nil
}

// isOfHead reports whether HEAD is the source of a release, or its release commit. A rerun in a fresh clone starts from
// the first, and a rerun in the same clone from the second.
func (h *History) isOfHead(r *Release) bool {
	head := h.Project.Ancestry.Head()
	return head != "" && (head == r.Source || h.headHasWritten(r))
}

// headHasWritten reports whether HEAD is the release commit of r: its parent is the source of r, and its message lists
// one of the versions. It does not compare with r.Commit, because each run of a release can make its own commit.
func (h *History) headHasWritten(r *Release) bool {
	ancestry := &h.Project.Ancestry
	head := ancestry.Get(ancestry.Head())
	if len(ancestry.Traces) == 0 || ancestry.Traces[0].Commit != head.ID { // HEAD is no release commit
		return false
	}
	followsSource := slices.Equal(head.Parents, []string{r.Source})
	if head.Truncated { // a shallow clone does not know the parent
		followsSource = head.Reservation == r.Number()
	}
	isListed := func(name string) bool { return slices.Contains(ancestry.Traces[0].Versions, name) }
	return followsSource && slices.ContainsFunc(r.Names(), isListed)
}

// isAmended reports whether HEAD, which is the source or a release commit of r, may have other files than r has
// uploaded, as after "git commit --amend". Repeating the release would then give one version two contents.
func (h *History) isAmended(r *Release) bool {
	ancestry := &h.Project.Ancestry
	head := ancestry.Get(ancestry.Head())
	switch {
	case head.ID == r.Source: // the run has yet to find or make the release commit, and compares the trees then
		return false
	case r.IsLegacy():
		// No tree is stored, but only the original commit has the date of the reservation. A committed release uploads
		// nothing more, and the cluster may have forgotten its date.
		return r.Status != Committed && head.Time != r.Time.Unix()
	}
	return r.Tree != "" && r.Tree != h.headTree
}

// isWrittenAndTagged reports whether the manifests of HEAD have all versions of a release, and HEAD contains their
// tags, so that a run has nothing to restore. A package that gets no tags, or has only tags, needs only the other.
func (h *History) isWrittenAndTagged(r *Release) bool {
	for p, v := range r.Versions {
		tag, _ := p.FindTag(v)
		isTagged := p.Untagged || h.Project.Ancestry.Contains(tag.Commit)
		isWritten := p.TagsOnly || p.Declares(v)
		if !isTagged || !isWritten {
			return false
		}
	}
	return true
}

// hasUntaggedUploads reports whether the release has uploaded a version that lacks its tag.
func (r *Release) hasUntaggedUploads() bool {
	for p, v := range r.Versions {
		if r.Digests[p.ID] != "" && p.LacksTag(v) {
			return true
		}
	}
	return false
}
