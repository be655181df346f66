package publish

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// catchUp finishes the earlier releases of this branch, as far as they were uploaded.
func (p *publisher) catchUp(ctx context.Context) error {
	if err := p.recordUploads(ctx); err != nil {
		return err
	}
	if err := p.tagEarlierReleases(ctx); err != nil {
		return err
	}
	// An earlier run without Push may have left the release commit in this clone.
	head := p.project.History.Head()
	remoteDiffers := p.remote != nil && p.remote.Tip != head
	if p.finished && remoteDiffers && p.canPush(ctx, head) {
		if err := p.checkout.repo.PushBranch(ctx, p.branch.Name, head); err != nil {
			return err
		}
	}
	return p.pushTags(ctx)
}

// isEarlierRelease reports whether another run has released a version from a commit that HEAD contains.
func (p *Plan) isEarlierRelease(a *plan.Allocation) bool {
	if !a.Is(plan.Released) || !a.HasReservation() || !p.project.History.Contains(a.Ref) {
		return false
	}
	return p.rerun == nil || p.finished || a.Reservation != p.rerun.number()
}

// recordUploads records the versions that failed releases have uploaded.
func (p *publisher) recordUploads(ctx context.Context) error {
	var versions []client.RecordedVersion
	for _, pkg := range p.project.Packages {
		for _, key := range slices.Sorted(maps.Keys(pkg.Ledger)) {
			if a := pkg.Ledger[key]; a.Unrecorded && p.isEarlierRelease(a) {
				versions = append(versions, client.RecordedVersion{EntityID: pkg.ID, Version: a.Version.String(), Ref: a.Ref})
			}
		}
	}
	if versions == nil {
		return nil
	}
	switch err := p.checkout.record(ctx, versions, p.owners.source(p.project)); {
	case errors.Is(err, client.ErrNotAllowed): // a token may be limited to the packages that it releases
		return nil
	case err != nil:
		return err
	}
	p.checkout.Logf("recorded %s, which an unfinished release has uploaded", listVersions(versions))
	return nil
}

// tagEarlierReleases creates the tags that are missing after the last tag of each package. An older tag that is missing
// was probably deleted on purpose.
func (p *publisher) tagEarlierReleases(ctx context.Context) error {
	missing := make(map[uint64][]taggedRelease)
	for _, pkg := range p.project.Packages {
		if pkg.Untagged {
			continue
		}
		last := p.lastTag(pkg, p.remote)
		for _, a := range pkg.Ledger {
			if a.Version.Compare(last) > 0 && p.isEarlierRelease(a) {
				text := a.Version.String()
				missing[a.Reservation] = append(missing[a.Reservation], taggedRelease{Package: pkg, Version: text, Tag: pkg.TagFormat.Tag(text)})
			}
		}
	}
	for _, number := range slices.Sorted(maps.Keys(missing)) {
		r, err := p.checkout.reservation(ctx, number)
		if err != nil {
			return err
		}
		if err := p.tagEarlierRelease(ctx, r, missing[number]); err != nil {
			return err
		}
	}
	return nil
}

// lastTag returns the highest version of a package whose tag HEAD contains. Unless remote is nil, it must have the tag too.
func (p *Plan) lastTag(pkg *plan.Package, remote *git.Remote) (last version.Version) {
	for _, tag := range pkg.Tags {
		if p.project.History.Contains(tag.Commit) && (remote == nil || remote.Tags[tag.Name] != "") {
			last = tag.Version
		}
	}
	return last
}

// tagEarlierRelease tags versions of one reservation, if the clone has a commit with the tree that was uploaded. It also
// notes the tags that exist, but are not pushed.
func (p *publisher) tagEarlierRelease(ctx context.Context, r *client.Reservation, releases []taggedRelease) error {
	var (
		created []taggedRelease
		names   []string
		commit  = p.uploadedCommit(ctx, r, releases[0].Package, releases[0].Package.Parse(releases[0].Version))
	)
	for _, t := range releases {
		tag, exists := t.Package.Tags.Find(t.Package.Parse(t.Version))
		_, nameTaken := p.project.Tags.ByName[t.Tag]
		switch {
		case exists && p.remote != nil && p.remote.Tags[tag.Name] == "":
			t.Tag, t.Commit = tag.Name, tag.Commit
			p.tagged = append(p.tagged, t)
		case !exists && !nameTaken && commit != "":
			t.Commit = commit
			created, names = append(created, t), append(names, t.Tag)
		}
	}
	if created == nil {
		return nil
	}
	if err := p.createTags(ctx, created, time.UnixMilli(r.Since)); err != nil {
		return err
	}
	p.checkout.Logf("created the missing tags of reservation %d: %s", r.Reservation, phrase.List(slices.Compact(names)))
	return nil
}

// uploadedCommit returns a commit that has the tree of a release, or "". It prefers the release commit on this branch,
// which can come from another run than the one that the cluster knows.
func (p *Plan) uploadedCommit(ctx context.Context, r *client.Reservation, pkg *plan.Package, v version.Version) string {
	if r.Release == nil || r.Release.Tree == "" {
		return ""
	}
	candidates := []string{r.Release.Commit}
	if written := p.project.History.ReleaseCommit(pkg, v); written != nil {
		candidates = []string{written.ID, r.Release.Commit}
	}
	for _, commit := range candidates {
		if p.checkout.repo.Tree(ctx, commit) == r.Release.Tree {
			return commit
		}
	}
	return ""
}

// warnOfMissingTags names the earlier releases that lack tags, unless catchUp can create those.
func (p *Plan) warnOfMissingTags(ctx context.Context) {
	history, commits := &p.project.History, make(map[uint64]string)
	if history.Shallow {
		return
	}
	for _, pkg := range p.project.Packages {
		last := p.lastTag(pkg, nil)
		for _, a := range pkg.Ledger {
			lacksTag := !pkg.Untagged && !pkg.Tags.Has(a.Version) && !pkg.IgnoredTags.Has(a.Version)
			if !lacksTag || a.Command == "" || !p.isEarlierRelease(a) {
				continue
			}
			recent := a.Version.Compare(last) > 0
			if recent && p.uploadedCommit(ctx, p.checkout.reservations[a.Reservation], pkg, a.Version) != "" {
				continue
			}
			if !recent && a.Version.IsPrerelease() { // people delete those
				continue
			}
			commits[a.Reservation] = a.Ref
			if written := history.ReleaseCommit(pkg, a.Version); written != nil && slices.Equal(written.Parents, []string{a.Ref}) {
				commits[a.Reservation] = written.ID // it was not rebased
			}
		}
	}
	for _, number := range slices.Sorted(maps.Keys(commits)) {
		p.checkout.Logf(`tags of the release at commit %.7s are missing. Fetch them, or repeat its "tesd publish" there and push them`, commits[number])
	}
}
