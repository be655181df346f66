package publish

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
)

// Uploads is what a [Runner] has to upload.
type Uploads struct {
	Root     string          // of the checkout, whose HEAD is the release commit
	Releases []*plan.Release // dependencies first
	Reserved *client.ReserveResponse

	publisher   *publisher
	earlier     map[string]string // the digests of the commands that earlier runs have reported, by package
	uncommitted bool              // the manifests have versions that the release commit lacks
}

// upload lets the runner publish the release commit, from a work tree that has nothing else.
func (p *publisher) upload(ctx context.Context) error {
	defer p.unlock()
	if p.released.Load() {
		return nil
	}
	u := &Uploads{Root: p.checkout.root, Releases: p.Releases, Reserved: p.reserved, publisher: p, earlier: commandsOf(p.earlierState())}
	if p.untracked != nil {
		p.checkout.Logf("these untracked files are set aside while the command runs: %s", phrase.List(p.untracked))
	}
	err := p.journal.setAside(p.untracked)
	if err == nil {
		err = p.buildAndPublish(ctx, u)
	}
	return errors.Join(err, p.journal.putBack())
}

// buildAndPublish calls the runner. Meanwhile, the manifests that keep a placeholder have their real versions.
func (p *publisher) buildAndPublish(ctx context.Context, u *Uploads) error {
	publish := func() error {
		if err := p.runner.Build(ctx, u.Root, p.prepareEnv()); err != nil {
			return err
		}
		return p.runner.Publish(ctx, u)
	}
	files, err := p.placeholderEdits()
	if err != nil {
		return err
	}
	if len(files) == 0 {
		p.unlock() // the command may call tesd
		return publish()
	}
	// The work tree stays locked, because another run would undo the edits.
	u.uncommitted = true
	return p.journal.overlay(ctx, p.releaseCommit, files, publish)
}

// hasUploads reports whether any of the releases has a command.
func (p *publisher) hasUploads() bool {
	return slices.ContainsFunc(p.Releases, func(r *plan.Release) bool { return p.runner.Command(r) != "" })
}

func commandsOf(state *client.ReleaseState) map[string]string {
	commands := make(map[string]string)
	for _, upload := range state.Uploads {
		commands[upload.EntityID] = upload.Command
	}
	return commands
}

// Do calls upload, which must upload the given releases, and reports its success to the cluster. It skips the call if the
// same command has uploaded all of them, or if they were recorded as released. Just before the call, it confirms the
// lease and updates the fields Current and Backport.
//
// Do is safe for concurrent use with different releases.
func (u *Uploads) Do(ctx context.Context, releases []*plan.Release, upload func() error) error {
	p := u.publisher
	if p.hasUploaded(u.earlier, releases) {
		p.checkout.Logf("skipping %s, which an earlier run has uploaded", phrase.List(releases))
		return nil
	}
	if err := p.confirm(ctx); err != nil || p.released.Load() {
		return err
	}
	if p.refresh(ctx, releases) {
		p.checkout.Logf("skipping %s, which is already published", phrase.List(releases))
		return nil
	}
	if err := upload(); err != nil {
		return err
	}
	var uploads []client.Upload
	for _, r := range releases {
		uploads = append(uploads, client.Upload{EntityID: r.EntityID, Version: r.NewVersion, Command: p.commandDigest(r)})
	}
	return p.report(ctx, uploads)
}

// commandDigest hides the command of a release, which can contain secrets. The salt is the id of the reservation.
func (p *publisher) commandDigest(r *plan.Release) string {
	mac := hmac.New(sha256.New, []byte(p.reserved.TransactionID))
	mac.Write([]byte(p.runner.Command(r)))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

// hasUploaded reports whether the commands of this run have uploaded all the releases.
func (p *publisher) hasUploaded(commands map[string]string, releases []*plan.Release) bool {
	return !slices.ContainsFunc(releases, func(r *plan.Release) bool { return commands[r.EntityID] != p.commandDigest(r) })
}

// refresh takes note of what other runs have done to the packages since the plan, and reports whether the releases are
// published by now. If the cluster is unavailable, the plan's view stays.
func (p *publisher) refresh(ctx context.Context, releases []*plan.Release) (published bool) {
	now, err := p.readAgain(ctx, releases)
	if err != nil {
		return false
	}
	recorded, uploaded := true, true
	for _, r := range releases {
		r.CompareWithRegistry(now)
		a := now.Ledgers[r.EntityID].Get(r.New)
		recorded, uploaded = recorded && a.Is(plan.Released), uploaded && a != nil && a.Uploaded
	}
	if recorded || !uploaded {
		return recorded
	}
	state, err := p.state(ctx)
	return err == nil && p.hasUploaded(commandsOf(state), releases)
}

// readAgain returns a snapshot with the entities and the ledgers of the releases.
func (p *publisher) readAgain(ctx context.Context, releases []*plan.Release) (now *plan.Snapshot, err error) {
	c := p.checkout
	now = &plan.Snapshot{Workspace: &workspace.Workspace{}}
	for _, r := range releases {
		now.Workspace.Packages = append(now.Workspace.Packages, r.Base.Package.Package)
	}
	if len(releases) > 1 {
		now.Entities, err = c.readEntities(ctx)
	} else {
		now.Entities, err = c.readEntity(ctx, releases[0].EntityID)
	}
	if err != nil {
		return nil, err
	}
	now.Ledgers, err = c.readLedgers(ctx, now)
	return now, err
}

// checkCommand returns an error if another run has committed the release without running this run's command. The user
// would otherwise believe that the command has published the packages.
func (p *publisher) checkCommand(ctx context.Context) error {
	if !p.released.Load() || p.isLegacy() || p.checkout.Offline {
		return nil
	}
	r, err := p.checkout.Client.Reservation(ctx, p.reserved.Reservation)
	if err != nil {
		return err
	}
	commands := commandsOf(r.Release)
	for _, own := range p.Releases {
		// A package without a report was recorded by a person, unless no command has run at all.
		reported, ok := commands[own.EntityID]
		wasRecorded := !ok && len(commands) > 0
		if p.runner.Command(own) == "" || reported == p.commandDigest(own) || wasRecorded {
			continue
		}
		return plan.Conflictf("%s was published with another command (%s). Its commit and tags are restored, but this command did not run.\n"+
			"If the packages are missing from their index, upload them from this commit without tesd, or release a new version.", own, describe(r))
	}
	return nil
}
