package publish

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// catchUp finishes the earlier releases of this branch, as far as they were uploaded. For a run in [stateFinished], those
// include its own.
func (a *attempt) catchUp(ctx context.Context) error {
	d := a.decision
	if err := a.ledger.recordUploads(ctx, d.situation); err != nil {
		return err
	}
	created, err := createMissingTags(ctx, a.checkout, d.situation, a.remote)
	if err != nil {
		return err
	}
	a.tagged = append(a.tagged, created...)
	if d.state == stateFinished {
		if _, err := a.delivery.sendCommit(ctx, d, nil, d.head()); err != nil {
			return err
		}
	}
	for _, tags := range d.tagsToSend(created, a.remote) {
		if err := a.delivery.sendTags(ctx, tags); err != nil {
			return err
		}
	}
	return nil
}

// isEarlierRelease reports whether another run has released a version from a commit that HEAD contains.
func (s *situation) isEarlierRelease(p *plan.Package, a *plan.Allocation) bool {
	if !a.Is(plan.Released) || !a.IsByTesd() || !s.project.History.Contains(a.Ref) {
		return false
	}
	return s.state == stateNew || s.state == stateFinished || s.earlier.versions[p].Compare(a.Version) != 0
}

func (l *clusterLedger) recordUploads(ctx context.Context, s *situation) error {
	var versions []client.RecordedVersion
	for _, p := range s.project.Packages {
		for _, key := range slices.Sorted(maps.Keys(p.Ledger)) {
			if a := p.Ledger[key]; a.Unrecorded && s.isEarlierRelease(p, a) {
				versions = append(versions, client.RecordedVersion{EntityID: p.ID, Version: a.Version.String(), Ref: a.Ref})
			}
		}
	}
	if versions == nil {
		return nil
	}
	switch err := l.record(ctx, versions, l.owners.source(s.project)); {
	case errors.Is(err, client.ErrNotAllowed): // a token may be limited to the packages that it releases
		return nil
	case err != nil:
		return err
	}
	l.checkout.Logf("recorded %s, which an unfinished release has uploaded", listVersions(versions))
	return nil
}

// lastTag returns the highest version of a package whose tag HEAD contains. Unless remote is nil, it must have the tag too.
func (s *situation) lastTag(p *plan.Package, remote *git.Remote) (last version.Version) {
	for _, tag := range p.Tags {
		if s.project.History.Contains(tag.Commit) && !remote.Lacks(tag.Name) {
			last = tag.Version
		}
	}
	return last
}

// untaggedVersions returns the released versions of an earlier release that lack their tags, sorted by package.
func (s *situation) untaggedVersions(r *knownRelease) (missing []checkout.TaggedVersion) {
	for _, p := range s.project.Packages {
		v, ok := r.versions[p]
		if !ok || p.Untagged || p.Tags.Has(v) || !s.isEarlierRelease(p, p.Ledger.Get(v)) {
			continue
		}
		missing = append(missing, checkout.TaggedVersion{Package: p, Version: v.String(), Tag: p.TagFormat.Tag(v.String())})
	}
	return missing
}

// isTagDue reports whether a missing tag should be created. One that is missing below the last tag of its package was
// probably deleted on purpose.
func (s *situation) isTagDue(t checkout.TaggedVersion, remote *git.Remote) bool {
	return t.Package.Parse(t.Version).Compare(s.lastTag(t.Package, remote)) > 0
}

// createMissingTags tags the versions of earlier releases, if the clone has a commit with the tree that was uploaded.
func createMissingTags(ctx context.Context, c *checkout.Checkout, s *situation, remote *git.Remote) (created []checkout.TaggedVersion, err error) {
	for _, r := range s.releases {
		due := slices.DeleteFunc(s.untaggedVersions(r), func(t checkout.TaggedVersion) bool {
			_, nameTaken := s.project.Tags.ByName[t.Tag]
			return nameTaken || !s.isTagDue(t, remote)
		})
		if len(due) == 0 {
			continue
		}
		commit := uploadedCommit(ctx, c.Repo, s.project, r)
		if commit == "" {
			continue
		}
		var names []string
		for i := range due {
			due[i].Commit = commit
			names = append(names, due[i].Tag)
		}
		if err := c.CreateTags(ctx, due, r.time); err != nil {
			return nil, err
		}
		c.Logf("created the missing tags of %s: %s", r, phrase.List(slices.Compact(names)))
		created = append(created, due...)
	}
	return created, nil
}

// uploadedCommit returns a commit that has the tree of a release, or "". It prefers the release commit on this branch,
// which can come from another run than the one that the cluster knows.
func uploadedCommit(ctx context.Context, repo *git.Repo, pr *plan.Project, r *knownRelease) string {
	if r.tree == "" {
		return ""
	}
	if written := r.commitIn(&pr.History); written != nil && repo.Tree(ctx, written.ID) == r.tree {
		return written.ID
	}
	if repo.Tree(ctx, r.commit) == r.tree {
		return r.commit
	}
	return ""
}

// commitIn returns the commit of a history that has written the versions of the release, or nil.
func (r *knownRelease) commitIn(h *plan.History) *plan.Commit {
	for p, v := range r.versions {
		if written := h.ReleaseCommit(p, v); written != nil {
			return written
		}
	}
	return nil
}

// tagsToSend returns the tags of earlier releases that the remote or the forge may lack, with one list for each commit.
// These are the tags that were just created, those that were never pushed, and those of the last release. Each run sends
// them before it reserves, so the page of an older release cannot be missing.
func (s *situation) tagsToSend(created []checkout.TaggedVersion, remote *git.Remote) (lists [][]checkout.TaggedVersion) {
	var all []checkout.TaggedVersion
	if last := s.project.LastTaggedCommit(); last != nil {
		all = slices.DeleteFunc(checkout.OwnTags(s.project, last.ID), func(t checkout.TaggedVersion) bool { return remote.Lacks(t.Tag) })
	}
	for _, p := range s.project.Packages {
		last := s.lastTag(p, remote)
		for _, tag := range p.Tags {
			isUnpushed := remote.Lacks(tag.Name) && tag.Version.Compare(last) > 0
			if isUnpushed && !p.Untagged && s.isEarlierRelease(p, p.Ledger.Get(tag.Version)) {
				all = append(all, checkout.TaggedVersion{Package: p, Version: tag.Version.String(), Tag: tag.Name, Commit: tag.Commit})
			}
		}
	}
	for _, t := range append(all, created...) {
		if i := slices.IndexFunc(lists, func(list []checkout.TaggedVersion) bool { return list[0].Commit == t.Commit }); i >= 0 {
			lists[i] = append(lists[i], t)
		} else {
			lists = append(lists, []checkout.TaggedVersion{t})
		}
	}
	return lists
}

// warnOfMissingTags names the earlier releases that lack tags, unless catchUp can create those.
func warnOfMissingTags(ctx context.Context, c *checkout.Checkout, s *situation) {
	if s.project.History.Shallow {
		return
	}
	for _, r := range s.releases {
		missing := s.untaggedVersions(r)
		canCreate := missing != nil && uploadedCommit(ctx, c.Repo, s.project, r) != ""
		missing = slices.DeleteFunc(missing, func(t checkout.TaggedVersion) bool {
			v := t.Package.Parse(t.Version)
			if t.Package.IgnoredTags.Has(v) {
				return true
			}
			if s.isTagDue(t, nil) {
				return canCreate
			}
			return v.IsPrerelease() // people delete those
		})
		if len(missing) == 0 || r.command == "" {
			continue
		}
		commit := r.source
		if written := r.commitIn(&s.project.History); written != nil && slices.Equal(written.Parents, []string{r.source}) {
			commit = written.ID // it was not rebased
		}
		c.Logf(`tags of the release at commit %.7s are missing. Fetch them, or repeat its "tesd publish" there and push them`, commit)
	}
}
