package publish

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
)

// commandTrailer keeps the arguments of a release in its commit if no cluster keeps them.
const commandTrailer = "Tesd-Command: "

// isReservation reports whether the trailer of a commit names a reservation. A temporary registry has numbers of its own,
// so there it can be any.
func (c *checkout) isReservation(trailer, reservation uint64) bool {
	return trailer == reservation || c.Offline && trailer != 0
}

func (p *publisher) fillOffline(ctx context.Context) error {
	return p.checkout.fillRegistry(ctx, p.remote)
}

// needsMark reports whether neither a cluster nor a release commit could show that the uploads have started. That is so
// if HEAD already has the versions, as after the merge of a pull request.
func (p *publisher) needsMark() bool {
	leavesNoTrace := p.checkout.Offline && p.rerun == nil && !p.needsCommit
	return leavesNoTrace && p.hasUploads()
}

// findMark looks for the mark of an earlier run.
func (p *publisher) findMark(ctx context.Context) (err error) {
	if p.needsMark() {
		p.marked, err = p.checkout.repo.IsMarked(ctx, p.source, p.checkout.Push)
	}
	return err
}

// mark tells later runs that the uploads have started. Without the mark, a rerun only needs a person's help, so a failure
// is a warning.
func (p *publisher) mark(ctx context.Context) error {
	if !p.needsMark() {
		return nil
	}
	if err := p.checkout.repo.Mark(ctx, p.source, p.checkout.Push); err != nil {
		p.checkout.Logf("a rerun in another clone will not know that this run has started to upload: %v", err)
	}
	return ctx.Err()
}

// fillRegistry gives a temporary registry what git knows: the tags of all branches, and the last release. So the other
// steps can treat a rerun and a failed release as they do with a cluster.
func (c *checkout) fillRegistry(ctx context.Context, remote *git.Remote) error {
	if !c.Offline {
		return nil
	}
	owners, err := c.readOwners(ctx)
	if err != nil || owners.Revision > 0 { // an earlier attempt has filled it
		return err
	}
	pr, err := c.readProject(ctx)
	if err != nil {
		return err
	}
	if pr.History.Shallow {
		return plan.ShallowError("release tags")
	}
	commit, err := c.lastReleaseCommit(ctx, pr, remote)
	if err != nil {
		return err
	}
	last := &Plan{Plan: &plan.Plan{Releases: releasesOf(pr, commit)}}
	recorded := unrecordedTags(pr.Packages, func(p *plan.Package, tag plan.ReleaseTag) bool {
		return !slices.ContainsFunc(last.Releases, func(r *plan.Release) bool { return r.EntityID == p.ID && r.New.Compare(tag.Version) == 0 })
	})
	if err := c.createEntities(ctx, pr.Packages, recorded, last.Releases); err != nil {
		return err
	}
	if len(last.Releases) > 0 {
		last.source = commit.Parents[0]
		if err := c.replay(ctx, last, commit, *owners.source(pr)); err != nil {
			return err
		}
	}
	return c.record(ctx, recorded, nil)
}

// lastReleaseCommit returns the release commit that was pushed on top of HEAD, or else the latest one that HEAD contains.
// Its ID is empty if there is neither.
func (c *checkout) lastReleaseCommit(ctx context.Context, pr *plan.Project, remote *git.Remote) (found git.Commit, err error) {
	head := pr.History.Head()
	isRelease := func(g git.Commit) bool {
		reservation, _ := parseCommitMessage(g.Message)
		return reservation != 0 && len(g.Parents) == 1
	}
	if remote != nil && remote.Tip != "" {
		err = c.repo.Log(ctx, head+".."+remote.Tip, -1, func(g git.Commit) {
			if isRelease(g) && g.Parents[0] == head {
				found = g
			}
		})
	}
	if err != nil || found.ID != "" {
		return found, err
	}
	err = c.repo.Log(ctx, "HEAD", -1, func(g git.Commit) {
		if found.ID == "" && isRelease(g) {
			found = g
		}
	})
	return found, err
}

// releasesOf returns the versions that a release commit lists, as far as their packages still exist.
func releasesOf(pr *plan.Project, commit git.Commit) (releases []*plan.Release) {
	_, names := parseCommitMessage(commit.Message)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		at := strings.LastIndexByte(name, '@')
		p := pr.Package(name[:at])
		if p == nil {
			continue
		}
		v, err := p.Versioning.Parse(name[at+1:])
		if err != nil {
			continue
		}
		r := &plan.Release{EntityID: p.ID, NewVersion: v.String(), Base: &plan.Base{Package: p}, Old: v, New: v}
		releases = append(releases, r)
	}
	return releases
}

// replay repeats a release in the registry. It has succeeded if all its versions have their tags, and has failed otherwise.
func (c *checkout) replay(ctx context.Context, last *Plan, commit git.Commit, source client.Source) error {
	_, command, _ := strings.Cut(commit.Message, "\n"+commandTrailer)
	command, _, _ = strings.Cut(command, "\n")
	source.Commit = last.source
	claim := client.Claim{Source: source, Arguments: cmp.Or(command, string(plan.BareCommand)), Basis: math.MaxInt32}
	run, err := c.Client.StartRun(ctx, last.bump(), claim)
	if err != nil {
		return err
	}
	var failed error
	if slices.ContainsFunc(last.Releases, func(r *plan.Release) bool { return !r.Base.Untagged && !r.Base.Tags.Has(r.New) }) {
		failed = errors.New("the release commit has no tags")
	}
	reported := run.Report(ctx, client.ProgressRequest{Commit: commit.ID, Tree: c.repo.Tree(ctx, commit.ID)})
	_, err = run.Finish(ctx, client.CommitRequest{Ref: last.source}, client.ReleaseOptions{}, failed)
	if e, ok := errors.AsType[*client.ReleaseError](err); ok && failed != nil {
		err = e.AbandonErr
	}
	return errors.Join(reported, err)
}
