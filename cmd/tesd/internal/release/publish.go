package release

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/phrase"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// A Runner runs the user's commands. root is that of the checkout. In reserved, Replayed is set for a rerun.
type Runner interface {
	// Check is the last chance to refuse the releases before they cost a number.
	Check(ctx context.Context, root string, releases []*plan.Release) error

	// Prepare runs the script of tesd.yaml after the files are written.
	Prepare(ctx context.Context, root, script string, env []string, reserved *client.ReserveResponse) error

	// Publish publishes the release commit.
	Publish(ctx context.Context, root string, releases []*plan.Release, reserved *client.ReserveResponse) error
}

// maxAttempts limits how often a run plans again because another one reserved first.
const maxAttempts = 20

// A publisher is one attempt to publish a plan.
type publisher struct {
	*Plan
	runner      Runner
	files       []workspace.FileEdit
	needsCommit bool
	reserved    *client.ReserveResponse
	released    bool // by an earlier run

	// key is the idempotency key if this run made the reservation with the key that its reruns replay. Only then can the
	// cluster tell whether another run shares the versions, so only then may they be freed.
	key string
}

// Publish releases a checkout and returns its plan. After the reservation, the error is a [*client.ReleaseError], unless
// the versions are released and only git has failed.
func Publish(ctx context.Context, o Options, runner Runner) (*Plan, error) {
	c, err := findRepository(ctx, o)
	if err != nil {
		return nil, err
	}
	j := journal{c.repo, c.Logf}
	unlock, err := j.lock()
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := j.recover(ctx); err != nil {
		return nil, fmt.Errorf("undoing the edits of an earlier run: %w", err)
	}
	var p *publisher
	for attempt := 1; ; attempt++ {
		if p, err = c.preflight(ctx, runner); err != nil {
			return nil, err
		} else if len(p.Releases) == 0 {
			return p.Plan, p.register(ctx)
		}
		if err = p.reserve(ctx, attempt == 1); err == nil {
			break
		} else if !lostRace(err) || attempt == maxAttempts {
			return nil, err
		}
	}
	commit, err := p.commit(ctx, j)
	unlock()
	if !p.released {
		err = p.publish(ctx, err)
	}
	if err != nil {
		return p.Plan, err
	}
	if err := p.tag(context.WithoutCancel(ctx), j, commit); err != nil {
		return p.Plan, fmt.Errorf("the versions are released, but tags are missing; run the command again to create them: %w", err)
	}
	return p.Plan, nil
}

// preflight plans, and checks everything that can be checked without a reservation.
func (c *checkout) preflight(ctx context.Context, runner Runner) (*publisher, error) {
	changes, err := c.repo.Status(ctx)
	if err != nil {
		return nil, err
	}
	planned, err := c.plan(ctx, func(*plan.Project) (bool, error) { return true, nil })
	if err != nil {
		return nil, err
	}
	p := &publisher{Plan: planned, runner: runner}
	if len(p.Releases) > 0 && p.source == p.project.History.Head() {
		if p.files, p.needsCommit, err = p.edits(ctx, plan.ForCommit); err != nil {
			return nil, err
		}
	}
	var dirty []string
	for _, change := range changes {
		// The command of an earlier run may have left its artifacts behind. They are harmless if nothing is committed.
		if !change.Untracked || p.rerun == nil || p.needsCommit || p.project.Changesets.Contains(change.Path) {
			dirty = append(dirty, change.Path)
		}
	}
	if dirty != nil {
		return nil, fmt.Errorf("the work tree is not clean; commit, ignore or remove these uncommitted changes: %s", phrase.List(dirty))
	}
	if len(p.Releases) == 0 {
		return p, nil
	}
	if err := cmp.Or(p.checkBranch(), p.checkFresh(), p.checkTags(), c.repo.CheckWritable(ctx)); err != nil {
		return nil, err
	}
	return p, runner.Check(ctx, c.root, p.Releases)
}

// checkTags returns an error if git would refuse a tag.
func (p *Plan) checkTags() error {
	tags, folders := p.project.Tags.ByName, make(map[string]string)
	for name := range tags {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			folders[dir] = name
		}
	}
	for _, r := range p.Releases {
		name := r.Tag()
		if name == "" || p.rerun != nil {
			continue
		}
		if !plan.ValidTag(name) {
			return fmt.Errorf("git does not allow the tag %q of %s", name, r.EntityID)
		}
		for dir := name; dir != "."; dir = path.Dir(dir) {
			if other := cmp.Or(tags[dir].Name, folders[name]); other != "" {
				return plan.Conflictf("cannot create tag %s, because tag %s exists", name, other)
			}
		}
	}
	return nil
}

// commit makes HEAD the release commit and returns it.
func (p *publisher) commit(ctx context.Context, j journal) (commit string, err error) {
	c := p.checkout
	if commit, err = p.taggedCommit(ctx); err != nil {
		return "", err
	} else if commit != "" {
		return commit, c.repo.FastForward(ctx, commit)
	} else if !p.needsCommit {
		return p.project.History.Head(), nil
	}
	// Changelogs have the date of the reservation, so that a rerun on another day creates the same commit.
	if reserved := time.UnixMilli(p.reserved.Timestamp); reserved.UTC().Format(time.DateOnly) != c.Now.UTC().Format(time.DateOnly) {
		c.Now = reserved
		if p.files, _, err = p.edits(ctx, plan.ForCommit); err != nil {
			return "", err
		}
	}
	err = j.transact(ctx, p.source, p.files, func() error {
		if c.config.Prepare != "" {
			if err := p.runner.Prepare(ctx, c.root, c.config.Prepare, p.prepareEnv(), p.reserved); err != nil {
				return err
			}
		}
		commit, err = p.git().CommitAll(ctx, commitMessage(c.config.CommitMessage, p.Releases, p.reserved.Reservation))
		return err
	})
	return commit, err
}

// taggedCommit returns the release commit of an earlier run whose tags were pushed without the branch, or "".
func (p *publisher) taggedCommit(ctx context.Context) (commit string, err error) {
	c := p.checkout
	i := slices.IndexFunc(p.Releases, func(r *plan.Release) bool { return p.project.Tags.ByName[r.Tag()].Commit != "" })
	if i < 0 {
		return "", nil
	}
	err = c.repo.Log(ctx, p.project.Tags.ByName[p.Releases[i].Tag()].Commit, 1, func(g git.Commit) {
		if n, _ := parseCommitMessage(g.Message); n == p.reserved.Reservation && slices.Equal(g.Parents, []string{p.project.History.Head()}) {
			commit = g.ID
		}
	})
	return commit, err
}

// git dates commits and tags at the reservation. So all runs of a release create the same objects, and can all push them.
func (p *publisher) git() *git.Repo { return p.checkout.repo.At(time.UnixMilli(p.reserved.Timestamp)) }

// publish runs the command unless the release commit has failed, and ends the reservation.
func (p *publisher) publish(ctx context.Context, failed error) error {
	c := p.checkout
	options := client.ReleaseOptions{Key: p.key, Reuse: failed != nil && p.key != ""}
	if failed == nil {
		p.refresh(ctx)
		failed = p.runner.Publish(ctx, c.root, p.Releases, p.reserved)
	}
	if failed == nil {
		defer time.AfterFunc(5*time.Second, func() {
			c.Logf("the cluster has not committed reservation %d yet; trying for %v", p.reserved.Reservation, client.DefaultPatience)
		}).Stop()
	}
	own := *p.reserved
	own.Replayed = p.key == "" // a rerun after the versions were freed shares them with nobody
	_, err := c.Client.FinishRelease(ctx, &own, client.CommitRequest{Ref: p.source, Reason: p.summary()}, options, failed)
	return err
}

// refresh takes note of the releases that finished while prepare ran. If the cluster is unavailable, the plan's view stays.
func (p *publisher) refresh(ctx context.Context) {
	now := &plan.Snapshot{Workspace: p.project.Workspace}
	var err error
	if now.Entities, err = p.checkout.readEntities(ctx); err != nil {
		return
	}
	if now.Ledgers, err = p.checkout.readLedgers(ctx, now); err != nil {
		return
	}
	for _, r := range p.Releases {
		r.CompareWithRegistry(now)
	}
}

func (p *publisher) tag(ctx context.Context, j journal, commit string) error {
	unlock, err := j.lock()
	if err != nil {
		return err
	}
	defer unlock()
	notes := make(map[string][]changelog.Note) // the members of a group may share a tag
	for _, r := range p.Releases {
		// The changelog is the same for all runs, whereas the intents are gone on the release commit.
		log, err := p.checkout.readChangelog(r.Base.Package, r.NewVersion)
		if err != nil {
			return err
		}
		written := log.Notes(r.NewVersion)
		if written == nil {
			written = r.Entry
		}
		notes[r.Tag()] = append(notes[r.Tag()], written...)
	}
	delete(notes, "")
	messages := make(map[string]string)
	for name, list := range notes {
		messages[name] = name + "\n" + changelog.Markdown(list)
	}
	return p.git().CreateTags(ctx, commit, messages)
}
