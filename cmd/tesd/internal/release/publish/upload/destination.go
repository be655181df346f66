package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// An artifact may only go to an index that somebody has stated. tesd asks the package manager where
// it would upload, before the build and again after packing, and compares the answer with the
// statements. It never passes a stated address to the package manager, which could then send the
// token of one host to another.

// The reasons for which a destination is refused.
var (
	errNotLocated  = errors.New("tesd has not checked its index")
	errUnstated    = errors.New("no committed file names its index")
	errOtherIndex  = errors.New("the repository names another index for it")
	errUnconfirmed = errors.New("tesd cannot ask the package manager for its index")
)

// Locate finds the index of each package, and returns an error unless all of them are stated. It
// sends no request. A package is neither looked up nor uploaded before Locate has accepted its
// index.
func (b *Batch) Locate(ctx context.Context) error {
	err := b.eachArtifact(ctx, func(ctx context.Context, _ int, a *artifact) error {
		b.locate(ctx, a)
		return context.Cause(ctx)
	})
	if err != nil {
		return err
	}
	return b.destinationError(ctx, b.artifacts())
}

// LocatePlain is like [Batch.Locate] for the uploads with a plain command. It accepts a package
// without a statement, and one whose command chooses the index by itself.
func (c *Checkout) LocatePlain(ctx context.Context, uploads []OwnUpload, s State) error {
	uploads = slices.DeleteFunc(slices.Clone(uploads), func(u OwnUpload) bool { return !u.leavesIndexOpen() })
	if len(uploads) == 0 {
		return nil
	}
	tree := c.newWorkTree()
	if err := tree.add(ctx, "."); err != nil {
		return err
	}
	b := &Batch{State: s, checkout: c}
	var refused []*artifact
	var locator plainLocator
	for _, u := range uploads {
		usual, err := c.manager(u.Artifact)
		if err == nil && !s.isSpent() { // a file that cannot be read may have the statement
			err = usual.checkSettings()
		}
		if err != nil {
			return err
		}
		a := &artifact{Artifact: u.Artifact, manager: usual, pkg: &Package{}}
		a.statements = c.statementsOf(a, func(file string) bool { return tree.tracked[file] })
		if len(a.statements) == 0 && len(c.OtherIndexes) == 0 {
			continue
		}
		var isChosen bool
		a.manager, a.destination, isChosen = locator.locate(ctx, c, u)
		a.refusal = b.checkStated(a)
		if a.refusal != nil && !errors.Is(a.refusal, errUnconfirmed) && !isChosen {
			refused = append(refused, a)
		}
	}
	return cmp.Or(context.Cause(ctx), b.destinationError(ctx, refused))
}

// locateOthers is like [Batch.Locate] for those of some artifacts that are outside the batch.
// They are only looked up, so it refuses only an index that nobody has stated.
func (b *Batch) locateOthers(ctx context.Context, wanted []workspace.Artifact) error {
	var unstated []*artifact
	for _, w := range wanted {
		a := withName(b.others, w)
		if a == nil {
			continue
		}
		if _, err := exec.LookPath(a.tool()); err != nil {
			a.refusal = fmt.Errorf("%w; this job lacks %s", ErrNoIndex, a.tool())
			continue
		}
		b.locate(ctx, a)
		switch {
		case errors.Is(a.refusal, errUnstated):
			unstated = append(unstated, a)
		case errors.Is(a.refusal, errOtherIndex), errors.Is(a.refusal, errUnconfirmed):
			a.refusal = fmt.Errorf("%w; %s may not ask the index that is named for %s", ErrNoIndex, a.tool(), a.Name)
		case a.refusal == nil:
			a.refusal = sharedTokens(ctx, append(b.artifacts(), a))
			if a.refusal != nil && !errors.Is(a.refusal, errTokenUnknown) {
				a.refusal = fmt.Errorf("%w; the index of %s could get the token of another host", ErrNoIndex, a.Name)
			}
		}
	}
	return b.destinationError(ctx, unstated)
}

// relocate locates an artifact again after packing, because the build and the hooks can change any
// setting.
func (b *Batch) relocate(ctx context.Context, a *artifact, o PackOptions) {
	before := a.destination
	b.locate(ctx, a)
	if now := a.destination; o.HasLeftovers && a.refusal == nil && !now.isSameAs(before) {
		a.refusal = fmt.Errorf("%s would send %s to %s instead of %s, because untracked files are set aside", a.tool(), a.Name, now, before)
	}
}

// locate sets the destination of an artifact and its refusal, as the settings are now.
func (b *Batch) locate(ctx context.Context, a *artifact) {
	x, err := a.index(ctx)
	if err == nil && !b.isSpent() { // otherwise no commit could repair the file
		err = a.checkSettings()
	}
	if err != nil {
		a.refusal = err
		return
	}
	b.checkout.notePath(x.address)
	x.addsProvenance = a.destination.addsProvenance && x.isSameAs(a.destination)
	a.destination = x
	a.refusal = b.checkStated(a)
	if a.refusal == nil {
		a.refusal = a.guardLogin(ctx, x)
	}
}

// checkStated returns an error unless the destination of an artifact is stated.
func (b *Batch) checkStated(a *artifact) error {
	c, x := b.checkout, &a.destination
	i := slices.IndexFunc(a.statements, func(s statement) bool { return s.allows(c, *x) })
	// A begun release must be able to finish even if its commit names an index that has moved.
	overrides := func(text string) bool { return b.isSpent() && isAddress(text) && x.is(text) }
	switch {
	case i >= 0 && isAddress(a.statements[i].index):
		x.committed = a.statements[i].index
	case i >= 0, slices.ContainsFunc(c.OtherIndexes, overrides):
	case len(a.statements) > 0:
		return errOtherIndex
	case !slices.ContainsFunc(c.OtherIndexes, x.is):
		return errUnstated
	}
	if x.isUnconfirmed && !x.public && !b.isSpent() {
		return errUnconfirmed
	}
	return nil
}
