package publish

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// catchUp finishes the earlier releases of this branch, as far as they were uploaded: it records their versions, creates
// their tags, and sends those to the remote and the forge. For a run in [history.StateFinished], that includes its own
// release. Only a failure to send that one is an error, so that an old release never blocks a new one.
func (a *attempt) catchUp(ctx context.Context) error {
	d := a.decision
	err := a.allocator.recordUploads(ctx, d.situation)
	if err != nil && !errors.Is(err, client.ErrNotAllowed) { // a token may be limited to the packages that it releases
		return err
	}
	created, err := createMissingTags(ctx, a.checkout, d.situation, a.remote)
	if err != nil {
		return err
	}
	a.tagged = append(a.tagged, created...)
	if d.onlyCompletesHead() {
		if err := a.delivery.sendFinished(ctx, d.head()); err != nil {
			return err
		}
	}
	for _, tags := range d.tagsToSend(created, a.remote) {
		commit := tags[0].Commit
		hasSent, err := a.delivery.sendTags(ctx, tags)
		isOwn := d.repeats(tags[0].Package, tags[0].Package.Parse(tags[0].Version))
		hasCreated := slices.ContainsFunc(created, func(t checkout.TaggedVersion) bool { return t.Commit == commit })
		switch {
		case err != nil && (isOwn || ctx.Err() != nil):
			return err
		case err != nil:
			a.checkout.Warnf("the earlier release at commit %.7s stays incomplete: %v", commit, err)
		case hasSent, hasCreated: // the job that has started the release has never reported it
			a.completed = append(a.completed, d.versionsOf(tags)...)
			for _, t := range tags {
				a.stagedEarlier = append(a.stagedEarlier, a.uploader.staged(t.Package, t.Version)...)
			}
		}
	}
	return nil
}

// versionsOf returns the versions to report for the earlier release that has these tags, all of one commit. Packages
// without tags were released together with the tagged ones, so their versions are included.
func (s *situation) versionsOf(tags []checkout.TaggedVersion) (versions []Version) {
	for _, t := range tags {
		versions = append(versions, Version{t.Package.ID, t.Version})
	}
	for _, r := range s.history.Releases {
		if cmp.Or(r.Commit, r.Source) != tags[0].Commit {
			continue
		}
		for _, p := range s.project.Packages {
			v, isMember := r.Versions[p]
			if isMember && p.Untagged && p.History.Get(v).Is(plan.Released) {
				versions = append(versions, Version{p.ID, v.String()})
			}
		}
	}
	return versions
}

// isLeftToLaterSteps reports whether a version belongs to an unfinished release that the run repeats.
func (s *situation) isLeftToLaterSteps(p *plan.Package, v version.Version) bool {
	return s.state != history.StateFinished && s.repeats(p, v)
}

// isToCatchUp reports whether [attempt.catchUp] has to record, tag and push a version. That is so if tesd has released
// it from a commit that this branch has or had. An unfinished run leaves its own versions to its later steps.
func (s *situation) isToCatchUp(p *plan.Package, v version.Version) bool {
	a := p.History.Get(v)
	if !a.Is(plan.Released) || !a.IsByTesd() {
		return false
	}
	isOfBranch := a.Orphaned || s.project.Ancestry.Contains(a.Ref)
	return isOfBranch && !s.isLeftToLaterSteps(p, v)
}

// unrecordedUploads returns the uploaded versions that the cluster still has as abandoned, and that this run tags. A run
// that continues a release leaves out its own, because committing the reservation releases them.
func (s *situation) unrecordedUploads() (versions []client.RecordedVersion) {
	for _, p := range s.project.Packages {
		for _, key := range slices.Sorted(maps.Keys(p.History)) {
			a := p.History[key]
			if !a.NeedsRecording() {
				continue
			}
			isRestored := s.state.IsOver() && s.repeats(p, a.Version)
			if isRestored || s.isToCatchUp(p, a.Version) {
				versions = append(versions, client.RecordedVersion{EntityID: p.ID, Version: a.Version.String(), Ref: a.Ref})
			}
		}
	}
	return versions
}

// tagsToSend returns the tags of the earlier releases that the remote or the forge may not have completely, with one list
// for each commit. These are the releases with a tag that was just created or never pushed. The last release is always
// among them, because its job may have died before it created the pages on the forge.
func (s *situation) tagsToSend(created []checkout.TaggedVersion, remote *git.Remote) (lists [][]checkout.TaggedVersion) {
	commits := mapSlice(created, func(t checkout.TaggedVersion) string { return t.Commit })
	isUnpushed := make(map[string]bool)
	for _, tag := range s.unpushedTags(remote) {
		isUnpushed[tag.Name] = true
		commits = append(commits, tag.Commit)
	}
	if last := s.project.LastTaggedCommit(); last != nil {
		commits = append(commits, last.ID)
	}

	shouldSend := func(t checkout.TaggedVersion) bool {
		_, existed := s.project.Tags.ByName[t.Tag]
		wasDeletedAtRemote := existed && remote.Lacks(t.Tag) && !isUnpushed[t.Tag]
		return !wasDeletedAtRemote && !s.isLeftToLaterSteps(t.Package, t.Package.Parse(t.Version))
	}
	for i, commit := range commits {
		if slices.Index(commits, commit) < i { // it already has a list
			continue
		}
		var tags []checkout.TaggedVersion
		for _, t := range slices.Concat(checkout.OwnTags(s.project, commit), created) {
			if t.Commit == commit && shouldSend(t) {
				tags = append(tags, t)
			}
		}
		if len(tags) > 0 {
			lists = append(lists, tags)
		}
	}
	return lists
}

// unpushedTags returns the tags of earlier releases that only this clone has. It leaves out a tag below the last one that
// the remote has, because somebody has probably deleted it there on purpose.
func (s *situation) unpushedTags(remote *git.Remote) (unpushed []plan.ReleaseTag) {
	for _, p := range s.project.Packages {
		if p.Untagged {
			continue
		}
		last := s.lastTag(p, remote)
		for _, tag := range p.TagsWithRetracted() {
			if remote.Lacks(tag.Name) && tag.Version.Compare(last) > 0 && s.isToCatchUp(p, tag.Version) {
				unpushed = append(unpushed, tag)
			}
		}
	}
	return unpushed
}

// lastTag returns the highest version of a package whose tag is in HEAD and, if remote is not nil, also at the remote.
func (s *situation) lastTag(p *plan.Package, remote *git.Remote) (last version.Version) {
	for _, tag := range p.Tags {
		if s.project.Ancestry.Contains(tag.Commit) && !remote.Lacks(tag.Name) {
			last = tag.Version
		}
	}
	return last
}
