package publish

import (
	"context"
	"errors"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// steps lists what a run does. A run can be killed between any two steps, and the next run then takes all of them again.
func (p *publisher) steps() []func(context.Context) error {
	return []func(context.Context) error{
		// These steps write nothing to the cluster or the remote.
		p.lock,         // lock the work tree, and undo the edits of a run that was killed
		p.readRemote,   // with Push, fetch the branch and the tags
		p.fillOffline,  // with Offline, fill the temporary registry from git
		p.read,         // read the checkout and the cluster, and find an earlier run of this commit
		p.followRemote, // with Push, stop if the branch has moved on
		p.decide,       // plan; wait while another commit of the branch releases the same packages
		p.check,        // refuse mistakes before they cost a version
		p.checkForge,   // with Push, find the forge and try the token
		p.findMark,     // with Offline, find out whether an earlier run has started to upload HEAD
		p.checkIndexes, // with Upload, try the package managers, and look for the versions

		p.catchUp,        // record, tag and push what earlier releases have uploaded
		p.catchUpOnForge, // create the releases that they lack on the forge
		p.catchUpDetails, // with nothing to release, store the details that they lack
		p.reserve,        // stop if there is nothing to release; otherwise reserve or join, and hold a lease

		// If one of these steps fails, the run gives up its lease. Before fixTree, that frees versions that no other run has.
		p.commit,     // write the files and make the release commit, or find that of another run
		p.pushCommit, // with Push, let the remote decide which commit is released
		p.fixTree,    // tell the cluster from which tree all uploads come
		p.mark,       // with Offline, tell git instead
		p.upload,     // build and upload; confirm the lease before each upload, and report the upload afterwards
		p.finish,     // commit the reservation

		// The versions are released. If one of these steps fails, any later run makes up for it.
		p.tag,
		p.storeDetails, // store the tagged commit, the notes and the requirements; this step never fails
		p.pushTags,
		p.releaseOnForge,
		p.checkCommand, // fail if another command than this one has published the release
	}
}

// A step returns one of these errors to leave the list.
var (
	errDone      = errors.New("nothing is left to do")
	errPlanAgain = errors.New("other jobs keep changing the releases of these packages; try again")
)

// maxAttempts limits how often in a row a run plans again because another one was faster.
const maxAttempts = 20

// A Runner runs the user's commands. root is that of the checkout. In reserved, Replayed is set for a rerun. reserved is nil
// for a snapshot, and for the commit of a release pull request.
type Runner interface {
	// Check is the last chance to refuse the releases before they cost a number.
	Check(ctx context.Context, root string, releases []*plan.Release) error

	// Prepare runs the script of tesd.yaml after the files are written.
	Prepare(ctx context.Context, root, script string, env []string, reserved *client.ReserveResponse) error

	// Build runs the user's build script, if there is one. The work tree has the files that are uploaded next.
	Build(ctx context.Context, root string, env []string) error

	// Command returns a text that identifies the command that uploads a release, or "" if there is none. The cluster gets
	// only a salted digest of it.
	Command(r *plan.Release) string

	// Publish uploads the release commit. It passes each upload to [Uploads.Do].
	Publish(ctx context.Context, u *Uploads) error

	// Run runs a package manager for a release, possibly while others run. It adds its own environment to cmd.Env.
	Run(ctx context.Context, cmd *exec.Cmd, r *plan.Release, reserved *client.ReserveResponse) error
}

// A Result is what a run has done.
type Result struct {
	*Plan
	Unpushed bool   // the user has to push the commit or the tags
	Branch   string // empty if unknown
	Detached bool   // HEAD is not on a local branch

	PullRequest string // the URL of the open release pull request
}

// A job has what all attempts of one call of [Publish] share.
type job struct {
	runner   Runner
	journal  journal
	branch   git.Branch
	deadline time.Time       // of waiting for other releases
	attempts int             // since the start or the last wait
	ended    map[uint64]bool // the failed releases that the cluster did not let this run join
	tagged   []taggedRelease
	forge    forge.Forge // nil if there is none

	byPullRequest bool // the job commits nothing, and pushes only tags
	merged        bool // with byPullRequest: HEAD has merged a release pull request that is not published yet
}

// A publisher is one attempt to take the steps. Each field is set by the step that its comment names.
type publisher struct {
	*Plan // read and decide
	*job
	checkout *checkout

	unlock func()      // lock
	remote *git.Remote // readRemote; nil without Push
	owners *owners     // read

	files       []workspace.FileEdit // check
	needsCommit bool                 // check
	untracked   []string             // check
	marked      bool                 // findMark
	batch       *upload.Batch        // checkIndexes

	hold     hold                    // reserve; nil for a release that was committed before, and after finish
	reserved *client.ReserveResponse // reserve
	released atomic.Bool             // reserve, or any later step: another run has committed the reservation

	releaseCommit, tree string // commit and pushCommit
	keepsVersions       bool   // pushCommit and fixTree: a failure no longer frees them
}

// Publish releases a checkout. If it fails while it holds a reservation, the error is a [*client.ReleaseError].
func Publish(ctx context.Context, o Options, runner Runner) (*Result, error) {
	c, err := findRepository(ctx, o)
	if err != nil {
		return nil, err
	}
	return newJob(c, runner).publish(ctx, c)
}

func newJob(c *checkout, runner Runner) *job {
	if c.Upload {
		runner = packageManagers{runner, c}
	}
	return &job{runner: runner, journal: journal{repo: c.repo, logf: c.Logf}, deadline: time.Now().Add(c.Wait), ended: make(map[uint64]bool)}
}

// publish takes the steps, again and again while other runs are faster.
func (j *job) publish(ctx context.Context, c *checkout) (*Result, error) {
	for {
		p := &publisher{job: j, checkout: c, unlock: func() {}}
		j.attempts++
		switch err := p.takeSteps(ctx); {
		case err == nil, errors.Is(err, errDone):
			created := len(p.Releases) > 0 || len(j.tagged) > 0
			return &Result{Plan: p.Plan, Unpushed: created && !c.Push, Branch: j.branch.Name, Detached: j.branch.Detached}, nil
		case !errors.Is(err, errPlanAgain), j.attempts == maxAttempts:
			return nil, err
		}
	}
}

func (p *publisher) takeSteps(ctx context.Context) error {
	defer func() { p.unlock() }()
	for _, step := range p.steps() {
		if err := step(ctx); err != nil {
			return p.giveUp(ctx, err)
		}
	}
	return nil
}

func (p *publisher) lock(ctx context.Context) error {
	unlock, err := p.journal.begin(ctx)
	if err == nil {
		p.unlock = unlock
	}
	return err
}

func (p *publisher) read(ctx context.Context) (err error) {
	c := p.checkout
	// The owners come first, because their revision must be from before everything that the plan is based on.
	if p.owners, err = c.readOwners(ctx); err != nil {
		return err
	}
	if p.Plan, err = c.startPlan(ctx); err != nil {
		return err
	}
	earlier := c.findRun(ctx, p.project, p.command)
	if earlier != nil && (earlier.released || !p.ended[earlier.number()]) {
		p.repeat(earlier)
	}
	return nil
}
