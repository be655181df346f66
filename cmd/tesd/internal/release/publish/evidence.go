package publish

import (
	"context"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A planner reads a checkout and plans its release. All commands go through it, so that they agree.
type planner struct {
	checkout *checkout.Checkout
	cluster  clusterReader

	args       []string
	preid      string
	nextFree   bool
	uploads    bool
	unchecked  []string
	isMerge    bool
	isSnapshot bool
	onlyPlans  bool // the command has no flag --upload, so the setting says what a release will do
	now        time.Time
	taken      map[string]version.Version // see [plan.Request.Taken]
}

func newPlanner(c *checkout.Checkout, o Options, r clusterReader) planner {
	return planner{
		checkout: c, cluster: r, args: o.Args, preid: o.Preid, nextFree: o.NextFree,
		uploads: o.Upload, unchecked: o.UncheckedDependencies, now: o.Now,
	}
}

// findings are what a command has read about its checkout and its arguments. Nobody changes them.
type findings struct {
	history   *history.History
	project   *plan.Project // that of the history
	arguments plan.Arguments
}

func (f *findings) head() string { return f.project.Ancestry.Head() }

// isLeftover reports whether a change can be a file that the command of an earlier run has left behind. A new changeset
// is not, because it asks for another release.
func (f *findings) isLeftover(change git.Change) bool {
	return change.Untracked && !f.project.Changesets.Contains(change.Path)
}

// read reads the history, parses the arguments, and returns both as the findings from which a command plans.
func (p planner) read(ctx context.Context, remote *git.Remote) (*findings, error) {
	h, err := p.readHistory(ctx, remote)
	if err != nil {
		return nil, err
	}
	arguments, err := h.Project.ParseArguments(p.args, p.preid)
	if err != nil {
		return nil, err
	}
	if p.checkout.Config.Infers() {
		p.checkout.Logf(`the settings are inferred anew on each run; run "tesd init" to write them to %s`, config.FileName)
	}
	return &findings{history: h, project: h.Project, arguments: arguments}, nil
}

// readHistory reads all evidence of earlier releases from the checkout and the cluster, and reconciles it. If remote is
// nil, the remote branch counts as it was last fetched.
func (p planner) readHistory(ctx context.Context, remote *git.Remote) (*history.History, error) {
	c := p.checkout
	pr, err := c.ReadProject(ctx, p.cluster, p.args)
	if err != nil {
		return nil, err
	}
	e := history.Evidence{Project: pr}
	if e.Traces, err = c.ReadTraces(ctx, pr, tipOf(pr, remote)); err != nil {
		return nil, err
	}
	if e.Reservations, err = p.cluster.reservations(ctx, pr, e.Traces); err != nil {
		return nil, err
	}
	for number, found := range e.Reservations {
		if found.SourceIsLost, err = hasLostSource(ctx, c.Repo, pr, remote, found); err != nil {
			return nil, err
		}
		if found.SourceIsLost {
			if found.Copy, err = c.Repo.CommitWithTree(ctx, found.Release.Tree); err != nil {
				return nil, err
			}
		}
		e.Reservations[number] = found
	}
	if head := pr.Ancestry.Head(); head != "" {
		if e.HeadTree, err = c.Repo.Tree(ctx, head); err != nil {
			return nil, err
		}
		e.ReleasedWithoutUpload = c.UndoLog().ReleasedWithoutUpload()
		if e.Canceled, err = c.CanceledCommit(ctx, pr, tipOf(pr, remote)); err != nil {
			return nil, err
		}
	}
	return history.Reconcile(e), nil
}

// tipOf returns the tip of the remote branch, or "" if that is unknown.
func tipOf(pr *plan.Project, remote *git.Remote) string {
	if remote != nil {
		return remote.Tip
	}
	return pr.Branch.Fetched
}

// hasLostSource reports whether a failed release of this branch has uploaded something from a commit that a force-push
// has since removed. The next release then skips those versions, so in doubt, as in a shallow clone, it reports false.
//
// For example, a release of commit B uploads ui@1.1.0 and fails. Somebody then amends B, and force-pushes the result C:
//
//	A ── C    HEAD, and the tip of the remote branch
//	└─── B    the source of the release
//
// B is lost, because neither HEAD nor the tip contains it. If only HEAD lacked B, the clone would merely be behind.
func hasLostSource(ctx context.Context, repo *git.Repo, pr *plan.Project, remote *git.Remote, found history.Reservation) (bool, error) {
	claim := found.Release
	if claim == nil || claim.Source.Branch != pr.Branch.Name || len(claim.Uploads) == 0 {
		return false, nil
	}
	if found.State == history.ReservationOpen || found.State == history.ReservationCommitted {
		return false, nil // the release has not failed
	}
	ancestry, tip := &pr.Ancestry, tipOf(pr, remote)
	if tip == "" || ancestry.Head() == "" || ancestry.Shallow || ancestry.Contains(claim.Source.Commit) {
		return false, nil
	}
	// A clone that has not fetched since the release started lacks its source too.
	headIsOlder := ancestry.Get(ancestry.Head()).Time < time.UnixMilli(found.Since).Unix()
	if remote == nil && headIsOlder {
		return false, nil
	}
	isKept, err := repo.Contains(ctx, tip, claim.Source.Commit)
	return !isKept, err
}
