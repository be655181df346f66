package upload

// A Phase says how far a release had come when this run found it. The first five follow each other.
// The later the phase, the less a refusal can save.
type Phase int

const (
	Planned  Phase = iota // no run has used the versions
	Reserved              // an earlier run has used them up, but has not got past its build
	Built                 // it has, so it may have tried an upload of which nobody has a record
	Begun                 // an earlier run has started to upload, so the release must be able to end
	Released              // it has ended without its uploads, and this run makes up for them

	Proposed // it is about to become a pull request, so this run neither builds nor uploads
	Snapshot // it is no release: its version names a commit, and it gets no tag
)

// A State describes the release that a [Batch] uploads. It does not change during a run.
type State struct {
	Phase     Phase
	IsMerge   bool // its files are those of a merged pull request, which no commit can change
	IsDryRun  bool // nothing will be uploaded, so the run goes on without a login, and some rules only warn
	IsRunning bool // another run may be uploading, and may yet record what looks doubtful now
}

// isSpent reports whether an earlier run has used up the versions, so that no refusal saves them.
func (s State) isSpent() bool { return Reserved <= s.Phase && s.Phase <= Released }

// isFixed reports whether a commit would come too late for this release, so that only a flag helps.
func (s State) isFixed() bool { return s.isSpent() || s.IsMerge }
