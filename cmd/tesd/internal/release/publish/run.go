package publish

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// steps lists what a run does. A run can be killed between any two steps, and the next run then takes all of them again.
// What a step does for a rerun depends on the [history.State], which the step read finds.
func (a *attempt) steps() []step {
	return []step{
		// These steps write nothing to the cluster or the remote.
		{"lock", always, a.lock},   // lock the work tree, and undo the edits of a run that was killed
		{"read", always, a.read},   // read the remote, the checkout and the cluster, and classify the run
		{"plan", always, a.decide}, // plan; wait while another commit of the branch releases the same packages
		{"check", always, a.check}, // refuse mistakes before they cost a version

		{"tag", always, a.catchUp},          // record, tag and push what earlier releases have uploaded
		{"reserve", ifReleasing, a.reserve}, // reserve or join, and hold a lease

		// If one of these steps fails, the run gives up its lease. That frees versions which no other run has had.
		{"commit", ifReleasing, a.makeCommit}, // write the files and make the release commit, or find that of another run
		{"build", ifReleasing, a.build},       // build from that commit, pack every package, and inspect and test the archives
		{"push", ifReleasing, a.sendCommit},   // let the remote decide which commit is released

		// From here on, somebody may have seen the versions, so a failure no longer frees them.
		{"report", ifReleasing, a.fixTree}, // tell the cluster from which tree all uploads come
		{"push", ifReleasing, a.markStart}, // tell git that the uploads start
		{"upload", ifReleasing, a.upload},  // renew the lease before each upload, and report the upload afterwards
		{"report", ifReleasing, a.finish},  // commit the reservation

		// The versions are released. If one of these steps fails, any later run makes up for it.
		{"tag", ifReleasing, a.tag},
		{"push", ifReleasing, a.markEnd},       // tell git that the uploads have ended, if the tags cannot
		{"report", always, a.storeDetails},     // store the tagged commit, the notes and the requirements; this never fails
		{"push", ifReleasing, a.sendTags},      // push the tags, and create their pages on the forge
		{"check", ifReleasing, a.checkCommand}, // fail if another command than this one has published the release

		{"upload", always, a.uploadLate}, // upload the release of HEAD if it was finished without its uploads
	}
}

// A step is a part of an attempt.
type step struct {
	// phase is what the record of a failed release calls this step. Steps can share a phase.
	phase string

	needsReleases bool // the step is skipped if the plan has none
	take          func(context.Context) error
}

// The values of [step.needsReleases].
const always, ifReleasing = false, true

// A step returns one of these errors to leave the list.
var (
	errDone      = errors.New("the release is left to the job of another commit")
	errPlanAgain = errors.New("other jobs keep changing the releases of these packages; try again")
)

// maxAttempts limits how often in a row a run plans again because another one was faster.
const maxAttempts = 20

// A run is one process that works on a release. Its modes are chosen before the first step, and hidden behind the
// allocator, the delivery and the uploader.
type run struct {
	tools
	planner       planner
	allocator     allocator
	delivery      delivery
	deadline      time.Time // of waiting for other releases
	onlyCatchesUp bool      // see [history.Run]

	attempts  int                      // since the start or the last wait
	tagged    []checkout.TaggedVersion // the tags that the attempts have created
	completed []Version                // of the earlier releases that the attempts have completed

	stagedEarlier []string // those of the completed versions that need an approval
}

func newRun(c *checkout.Checkout, o Options, alloc allocator, d delivery, runner Runner) *run {
	return &run{
		tools:     newTools(c, o, runner),
		planner:   newPlanner(c, o, alloc),
		allocator: alloc,
		delivery:  d,
		deadline:  time.Now().Add(o.Wait),
	}
}

// An attempt is one pass through the steps. Its fields hold what earlier steps pass to later ones.
type attempt struct {
	*run

	// unlock releases the work tree that lock has locked. It can be called more than once.
	unlock func()
	// remote holds the branch and the tags that read found at the git remote, or nil if the run
	// uses no remote.
	remote *git.Remote
	// situation is what read found in the checkout and the cluster, such as a release to continue.
	situation *situation
	// decision holds the plan that decide has made.
	decision *decision
	// work lists the files to edit and the untracked files to set aside, as computed by check.
	work work
	// reservation holds the versions of the plan. It is nil before reserve.
	reservation *reservation
	// commit is the release commit from makeCommit. If another run pushes its own commit first,
	// sendCommit stores that one here.
	commit string
	// stage is the work tree as build has prepared it, or nil if nothing is left to upload.
	stage *stage
	// uploadedLate is the plan of the finished release that uploadLate has uploaded, or nil.
	uploadedLate *plan.Plan
}

// publish takes the steps, and starts a new attempt whenever a concurrent run has outdated the plan.
func (r *run) publish(ctx context.Context) (*Result, error) {
	defer r.uploader.close()
	for {
		a := &attempt{run: r, unlock: func() {}}
		r.attempts++
		err := a.takeSteps(ctx)
		_, failedLate := errors.AsType[*lateError](err)
		switch {
		case err == nil, failedLate: // the release is complete even if its late upload has failed
			result := a.result(a.decision.released())
			if failedLate && !result.HasUploadedLate {
				result.Staged = nil
			}
			return result, err
		case errors.Is(err, errDone):
			err := a.uploadLate(ctx) // a restoring run whose branch was rewritten must still report a missing upload
			return a.result(plan.Nothing()), err
		case errors.Is(err, errPlanAgain) && r.attempts < maxAttempts: // go on with the next attempt
		case r.completed != nil: // the run has completed earlier releases, which no other job will report
			return &Result{Plan: plan.Nothing(), Completed: r.completed, StagedEarlier: r.stagedEarlier}, err
		default:
			return nil, err
		}
	}
}

// takeSteps takes the steps until one fails. It then restores the work tree, and gives up the lease if the run has one.
func (a *attempt) takeSteps(ctx context.Context) error {
	defer func() { a.unlock() }()
	for _, step := range a.steps() {
		if step.needsReleases && len(a.decision.Releases) == 0 {
			continue
		}
		err := a.take(ctx, step)
		if err == nil {
			continue
		}
		err = errors.Join(err, a.stage.leave(ctx))
		if a.reservation == nil {
			return err
		}
		return a.reservation.giveUp(ctx, step.phase, err)
	}
	return nil
}

// take takes a step. It shows the progress of those that do not show their own.
func (a *attempt) take(ctx context.Context, s step) error {
	texts := map[string]string{"read": "reading", "commit": "committing", "tag": "tagging", "push": "pushing"}
	if text, ok := texts[s.phase]; ok {
		defer a.checkout.Progress.Start(text)()
	}
	return s.take(ctx)
}

// result returns the result of a run whose last attempt has released the given plan, which can be empty.
func (a *attempt) result(released *plan.Plan) *Result {
	if len(released.Releases) == 0 { // its warnings are printed, and do not belong in the result
		released = plan.Nothing()
	}
	hasCreated := len(released.Releases) > 0 || len(a.tagged) > 0
	var tags []string
	for _, t := range a.tagged {
		if !slices.Contains(tags, t.Tag) { // the members of a group can share one
			tags = append(tags, t.Tag)
		}
	}
	return &Result{
		Plan: released, Completed: a.completed, Tags: tags, Branch: a.situation.project.Branch,
		Unpushed: hasCreated && !a.delivery.reachesRemote(), HasUploadedLate: a.uploadedLate != nil,
		Staged: stagedOf(a.uploader, cmp.Or(a.uploadedLate, released)), StagedEarlier: a.stagedEarlier,
	}
}

func (a *attempt) lock(ctx context.Context) error {
	unlock, err := a.checkout.UndoLog().Begin(ctx)
	if err == nil {
		a.unlock = unlock
	}
	return err
}

// read finds the situation of the run. The allocator begins before the cluster is read, so that it refuses the reservation
// if anything changes afterwards.
func (a *attempt) read(ctx context.Context) (err error) {
	if a.remote, err = a.delivery.fetch(ctx); err != nil {
		return err
	}
	if err := a.allocator.begin(ctx); err != nil {
		return err
	}
	found, err := a.planner.read(ctx, a.remote)
	if err != nil {
		return err
	}
	s := found.classify(history.Run{Uploader: historyUploader(a.uploader), OnlyCatchesUp: a.onlyCatchesUp})
	if s.state == history.StateContinued && s.earlier.EndIsUnknown {
		a.checkout.Warnf("%s has neither tags nor a mark, so git cannot tell whether its uploads have ended; repeating them", s.earlier)
	}
	a.situation = s
	return nil
}

// reserve reserves the versions of the plan, or joins the run that has. A release that is over needs no lease.
func (a *attempt) reserve(ctx context.Context) (err error) {
	d := a.decision
	if d.state.IsOver() {
		a.reservation = a.allocator.restore(d)
	} else {
		a.reservation, err = a.allocator.reserve(ctx, d)
	}
	if lostRace(err) {
		return errors.Join(errPlanAgain, err)
	} else if err != nil {
		return err
	}
	a.reservation.keepsVersions = d.mayHaveUploaded()
	return nil
}

func (a *attempt) finish(ctx context.Context) error { return a.reservation.finish(ctx, a.decision) }

func (a *attempt) storeDetails(ctx context.Context) error {
	a.allocator.storeDetails(ctx, a.decision, a.ownVersions(), a.tagged)
	return nil
}
