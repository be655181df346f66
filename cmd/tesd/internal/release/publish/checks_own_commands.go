package publish

import (
	"context"
	"maps"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// checkPlainCommands returns an error if a command that tesd can read would send a package to
// another index than the stated one.
func (c *uploadChecker) checkPlainCommands(ctx context.Context) error {
	var all []upload.OwnUpload
	for _, r := range c.remaining() {
		if own := c.uploader.ownCommand(r); own != nil {
			for _, a := range r.Base.Artifacts(r.NewVersion) {
				all = append(all, upload.OwnUpload{Artifact: a, Command: own})
			}
		}
	}
	return c.openUploads().LocatePlain(ctx, all, c.state)
}

// checkOwnCommands checks the versions that a command of the user's own uploads against their
// stated indexes. Such a command may skip a version that is taken, move "latest" back, or upload a
// package whose users cannot get a member.
func (c *uploadChecker) checkOwnCommands(ctx context.Context, noAnswer upload.NoAnswer) (err error) {
	own := *c
	hasCommand := func(r *plan.Release) bool { return c.uploader.ownCommand(r) != nil }
	if own.batch, err = c.observe(ctx, hasCommand); err != nil {
		return err
	}
	if err := own.checkExisting(ctx, noAnswer); err != nil {
		return err
	}
	if err := own.checkLatest(ctx, noAnswer); err != nil {
		return err
	}
	dependents := own.batch.KeptOffers()
	if c.batch != nil {
		maps.Copy(dependents, c.batch.KeptOffers())
	}
	if len(dependents) == 0 {
		return nil
	}
	ask := func(members []workspace.Artifact) map[string]workspace.Offer {
		var b *upload.Batch
		needed := &upload.Package{Artifacts: members}
		if b, err = c.openUploads().Observe(ctx, []*upload.Package{needed}, c.checkout.Logf); err != nil {
			return nil
		}
		_, err = b.Offers(ctx, needed.Artifacts, noAnswer)
		return b.KeptOffers()
	}
	if unmet := c.plan.CheckNeeds(plan.Evidence{Ask: ask, Dependents: dependents}); unmet != nil {
		return unmet
	}
	return err
}
