package plan

import (
	"slices"

	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/release/plan/intent"
)

// Changes holds what has happened since the last releases. The comment of each field says what the caller must read.
type Changes struct {
	// Work has the unreleased commits if commits decide. Fingerprints has the diffs that [Work.Comparisons] returns.
	Work         *Work
	Fingerprints map[Diff]Fingerprint

	// Changesets has all changesets if [Bases.NeedChangesets] holds. OtherFiles counts what else their folder has.
	Changesets []*intent.Changeset
	OtherFiles int

	// Waiting has the changesets of the folder if the plan does not need them. They can be invalid.
	Waiting []*intent.Changeset

	// Lives has the commits that added or deleted each changeset, by its path, newest first.
	Lives map[string][]Event

	// Files has the files of the diffs that [Changes.Deletions] returns.
	Files map[Diff][]FileChange

	// SinceCandidates has the files of the diffs that [Bases.CandidateDiffs] returns, within the folder of the changesets.
	SinceCandidates map[Diff][]FileChange

	// Old has the files that [Bases.OldFiles] names.
	Old OldFiles

	// Superseded has the notes that the changelog of a package lists under [Base.Superseded], and Published those
	// under [Bases.Published].
	Superseded, Published map[*Package][]changelog.Note

	// Announced has the least scope of a package, if anything asks for its release.
	Announced map[*Package]intent.Level

	// News has the fragments of each package whose changelog towncrier maintains.
	News map[*Package]News
}

// An Event is a commit that added or deleted a file.
type Event struct {
	Commit  *Commit
	Deleted bool
}

// Deletions returns the diffs of the commits that deleted an earlier file with the name of a changeset.
func (c *Changes) Deletions() (diffs []Diff) {
	for _, s := range c.Changesets {
		for _, e := range c.Lives[s.Path] {
			if e.Deleted && !slices.Contains(diffs, e.Commit.Diff()) {
				diffs = append(diffs, e.Commit.Diff())
			}
		}
	}
	return diffs
}

// OldFiles returns the names, as COMMIT:PATH, of the files from earlier commits that [Make] needs.
func (bs *Bases) OldFiles(c *Changes) []string {
	names := slices.Concat(bs.oldChangesets(c), c.changesetsOfCandidates(), bs.oldManifestsOfNewMembers(), bs.manifestsAtJumps())
	slices.Sort(names)
	return slices.Compact(names)
}

// Published returns the released versions whose notes the next release of a package must not repeat. For a pre-release,
// these are the earlier pre-releases. A shallow clone also needs the last final release, to notice restored changesets.
func (bs *Bases) Published(b *Base) (versions []string) {
	final := b.LastFinal()
	for _, r := range b.Past {
		earlierCandidate := bs.Preid != "" && r.Version.Compare(final) > 0
		hidesChangesets := bs.Ancestry.Shallow && bs.Changesets != nil && r.Version.Compare(final) == 0
		if earlierCandidate || hidesChangesets {
			versions = append(versions, r.Version.String())
		}
	}
	return versions
}

// A Fork relates a commit on another branch to HEAD.
type Fork struct {
	Point  string          // the commit of HEAD with the same files, or else the newest common ancestor, or ""
	Copies map[string]bool // the commits of HEAD that the other branch has too, as a cherry-pick or a rebased copy
}

// News holds the news fragments of a package.
type News struct {
	Settings  *intent.Towncrier
	Fragments []intent.Fragment
	Alone     bool // the first folder of the settings has fragments, and nothing else
}
