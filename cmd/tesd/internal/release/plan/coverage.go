package plan

import (
	"bytes"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A PullRequest is what HEAD adds to its merge bases with another branch. The caller completes it in this order:
//
//	NewPullRequest
//	Diffs       says whose Files to read
//	OldFiles    says what to read into Old, given the Files and the Changesets
//	Check
type PullRequest struct {
	Files      map[Diff][]FileChange
	Changesets []*intent.Changeset
	Old        OldFiles

	project *Project
	layout  *Layout
	whole   Diff      // from the first merge base to HEAD
	commits []*Commit // those with a conventional title; none if changesets decide
}

// NewPullRequest returns the pull request with the given merge bases, which HEAD must contain. A merge of the target
// branch into the pull request describes nothing, whatever its title.
func NewPullRequest(project *Project, mergeBases []string) *PullRequest {
	ancestry := &project.Ancestry
	var bases []*Commit
	for _, id := range mergeBases {
		bases = append(bases, ancestry.Get(id))
	}
	r := &PullRequest{project: project, layout: NewLayout(project), whole: Diff{mergeBases[0], ancestry.Head()}}
	if project.Changesets != nil {
		return r
	}
	all := ancestry.between([]*Commit{ancestry.Commits[0]}, bases...)
	for _, c := range all {
		mergesTarget := c.isMerge() && !slices.Contains(all, ancestry.Get(c.Parents[1]))
		if c.isUnderstood() && !mergesTarget {
			r.commits = append(r.commits, c)
		}
	}
	return r
}

// Diffs returns the diffs whose files the check needs.
func (r *PullRequest) Diffs() []Diff {
	diffs := []Diff{r.whole}
	for _, c := range r.commits {
		if c.Diff() != r.whole {
			diffs = append(diffs, c.Diff())
		}
	}
	return diffs
}

// OldFiles returns the names, as COMMIT:PATH, of the files that the caller has to read for the check. They show which
// shared declarations and changesets the pull request edits, and whether it raises a version. A package without a version
// in its files shows that by a new entry in the proposal.
func (r *PullRequest) OldFiles() []string {
	names := append(r.layout.OldSharedFiles(r.Files), r.whole.From+":"+ProposalFile)
	for _, s := range r.Changesets {
		names = append(names, r.whole.From+":"+s.Path)
	}
	for _, p := range r.layout.packages(r.whole, r.Files[r.whole], nil, nil) {
		if name := p.versionFile(); name != "" {
			names = append(names, r.whole.From+":"+name)
		}
	}
	return names
}

// A Coverage is the result of [PullRequest.Check].
type Coverage struct {
	Changed     []string `json:"changed"`     // the ids of the packages that the pull request changes
	Undescribed []string `json:"undescribed"` // those of them that lack a changeset or a conventional commit

	ByChangesets bool `json:"-"`
}

// Check finds the packages that the pull request changes without saying how. An invalid changeset is an error.
func (r *PullRequest) Check() (*Coverage, error) {
	if err := r.project.checkChangesets(r.Changesets, false); err != nil {
		return nil, err
	}
	described := r.described()
	raised := slices.DeleteFunc(slices.Clone(r.project.Packages), func(p *Package) bool { return !r.raises(p) })
	c := &Coverage{Changed: []string{}, Undescribed: []string{}, ByChangesets: r.project.Changesets != nil}
	for _, p := range r.layout.packages(r.whole, r.substantialFiles(len(raised) > 0), r.Old, nil) {
		if p.Excluded {
			continue
		}
		c.Changed = append(c.Changed, p.ID)
		if !described[p] && !slices.Contains(raised, p) {
			c.Undescribed = append(c.Undescribed, p.ID)
		}
	}
	return c, nil
}

// described returns the packages that a changeset or a commit of the pull request covers. Only new or edited changesets
// count. An empty changeset covers all packages, because it says that no release is needed.
func (r *PullRequest) described() map[*Package]bool {
	covered := make(map[*Package]bool)
	for _, s := range r.Changesets {
		if old, existed := r.Old[r.whole.From+":"+s.Path]; existed && bytes.Equal(withoutCR(old), withoutCR(s.Content)) {
			continue
		}
		if len(s.Lines) == 0 {
			for _, p := range r.project.Packages {
				covered[p] = true
			}
		}
		for _, line := range s.Lines {
			covered[r.project.byName(line.Package)] = true
		}
	}
	for _, c := range r.commits {
		packages := r.layout.packages(c.Diff(), r.Files[c.Diff()], r.Old, nil)
		if r.Files[c.Diff()] == nil {
			packages = r.layout.packagesOfEmpty(c.Parsed(), r.project.Whole())
		}
		for _, p := range packages {
			covered[p] = true
		}
	}
	return covered
}

// withoutCR undoes what core.autocrlf does to the files of a checkout.
func withoutCR(text []byte) []byte { return bytes.ReplaceAll(text, []byte("\r"), nil) }

// raises reports whether the pull request changes the version of a package, which is then released without a
// description. If no file has that version, a new entry in the proposal shows the change.
func (r *PullRequest) raises(p *Package) bool {
	if name := p.versionFile(); name != "" {
		old, existed := r.Old[r.whole.From+":"+name]
		return existed && !p.declares(old, p.Version)
	}
	before, _ := ParseProposal(r.Old[r.whole.From+":"+ProposalFile]) // a damaged one has no entries
	now, isListed := r.project.Proposal[p.ID]
	return isListed && now.To != before[p.ID].To
}

// substantialFiles returns the changed files that need a description. Changelogs and changesets need none. Nor do the
// manifests and lock files of a release pull request, which also moves ranges in packages that it does not release.
func (r *PullRequest) substantialFiles(raisesVersions bool) []FileChange {
	files := r.Files[r.whole]
	changelogs := make(map[string]bool)
	for _, p := range r.project.Packages {
		changelogs[p.Changelog.Path], changelogs[p.Changelog.Summary] = true, true
	}
	isChangelog := func(f FileChange) bool {
		pages, _ := changelog.SplitPage(f.Path)
		return changelogs[f.Path] || changelogs[pages]
	}
	deletesChangeset := func(f FileChange) bool {
		return f.Status == Deleted && r.project.Changesets.Contains(f.Path) && intent.MayBeChangeset(path.Base(f.Path))
	}
	turnsChangesetsIntoNotes := slices.ContainsFunc(files, deletesChangeset) && slices.ContainsFunc(files, isChangelog)
	isRelease := raisesVersions || turnsChangesetsIntoNotes
	return slices.DeleteFunc(slices.Clone(files), func(f FileChange) bool {
		editedByRelease := isRelease && (workspace.IsManifest(f.Path) || workspace.IsLockFile(f.Path))
		return editedByRelease || isChangelog(f) || r.project.Changesets.Contains(f.Path)
	})
}
