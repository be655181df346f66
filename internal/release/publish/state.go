package publish

import (
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A state says how a run relates to the earlier runs of its commit and its arguments. [classify] finds it once for each
// attempt. Only a concurrent run that commits the reservation can change anything afterwards; see [reservation].
type state int

const (
	// stateNew means that no earlier run counts. The run plans the next versions and reserves them. That supersedes a
	// failed release of the same packages on this branch.
	stateNew state = iota

	// stateContinued means that an earlier run is running or has failed. The run takes over its versions and its release
	// commit, uploads what is missing, and finishes the release.
	stateContinued

	// stateRestoring means that the release is committed, but HEAD lacks its commit or its tags. The run finds or rebuilds
	// the commit, and creates the tags. It uploads nothing.
	stateRestoring

	// stateSuperseded means that a later release has taken over from a failed one, whose uploads still lack their tags.
	// The run is like a restoring one, but tags only the versions that were uploaded.
	stateSuperseded

	// stateFinished means that HEAD has the versions and the tags of the release. The run plans nothing, and only sends
	// what the remote or the forge lacks.
	stateFinished
)

func (s state) String() string {
	return [...]string{"new", "continued", "restoring", "superseded", "finished"}[s]
}

// isOver reports whether the uploads of the release are over, so that a run holds no lease and calls no command.
func (s state) isOver() bool { return s != stateNew && s != stateContinued }

// A status says what has become of a release.
type status int

const (
	statusRunning    status = iota // a run holds a lease
	statusFailed                   // no run holds a lease, but a rerun can continue it
	statusFreed                    // it has failed, and somebody has freed its versions
	statusSuperseded               // it has failed, and a later release of the branch has taken its place
	statusCommitted                // all its versions are released
)

// A knownRelease is a release that the cluster or git shows.
type knownRelease struct {
	status   status
	source   string       // the commit from which it was planned
	command  plan.Command // with source, the identity of the release
	branch   string       // empty if unknown
	time     time.Time    // of the reservation; zero if unknown
	versions map[*plan.Package]version.Version

	// commit is the one that gets the tags, and tree is what all uploads come from. They are empty until a run fixes them.
	// A mark gives only the tree, so that a rerun builds the commit itself and compares.
	commit, tree string

	// uploads has the digests of the commands that are known to have succeeded, by package id.
	uploads map[string]string

	// reservation is nil if only git shows the release.
	reservation *client.Reservation

	// endIsUnknown is set if git shows only the commit of a release that gets no tags. The release then counts as committed,
	// although its uploads may have failed.
	endIsUnknown bool
}

// isReserved reports whether the cluster has a reservation for the release. r can be nil.
func (r *knownRelease) isReserved() bool { return r != nil && r.reservation != nil }

// isOnlyInGit reports whether the release exists, but has no reservation in the cluster. r can be nil.
func (r *knownRelease) isOnlyInGit() bool { return r != nil && r.reservation == nil }

// classify returns the state of a run of a command on HEAD, and the release that the run repeats. That release is nil for
// [stateNew]. headTree is the tree of HEAD, and releases are sorted from the oldest.
func classify(pr *plan.Project, headTree string, command plan.Command, releases []*knownRelease) (state, *knownRelease) {
	r := latestOf(&pr.Ancestry, command, releases)
	switch {
	case r == nil, r.status == statusFreed, r.isAmended(&pr.Ancestry, headTree):
		return stateNew, nil
	case r.status == statusRunning, r.status == statusFailed:
		return stateContinued, r
	case r.status == statusSuperseded && !r.hasUntaggedUploads():
		return stateNew, nil
	case r.isWrittenAndTagged(&pr.Ancestry):
		return stateFinished, r
	case r.status == statusSuperseded:
		return stateSuperseded, r
	}
	return stateRestoring, r
}

// latestOf returns the last release of a command whose source or release commit is HEAD, or nil.
func latestOf(h *plan.Ancestry, command plan.Command, releases []*knownRelease) *knownRelease {
	for _, r := range slices.Backward(releases) {
		if r.command == command && r.isOfHead(h) {
			return r
		}
	}
	return nil
}

// finishedRelease returns the last release of HEAD that is committed and tagged, with whatever arguments, or nil.
func finishedRelease(h *plan.Ancestry, headTree string, releases []*knownRelease) *knownRelease {
	for _, r := range slices.Backward(releases) {
		if r.isOfHead(h) && r.status == statusCommitted && !r.isAmended(h, headTree) && r.isWrittenAndTagged(h) {
			return r
		}
	}
	return nil
}

// isOfHead reports whether HEAD is the source or the release commit.
func (r *knownRelease) isOfHead(h *plan.Ancestry) bool {
	return r.source == h.Head() || r.hasWrittenHead(h)
}

// hasWrittenHead reports whether HEAD is a release commit on top of the source that lists a version of the release.
func (r *knownRelease) hasWrittenHead(h *plan.Ancestry) bool {
	head := h.Get(h.Head())
	if len(h.Traces) == 0 || h.Traces[0].Commit != head.ID {
		return false
	}
	follows := slices.Equal(head.Parents, []string{r.source})
	if head.Truncated { // a shallow clone does not know the parent
		follows = head.Reservation == r.number()
	}
	return follows && slices.ContainsFunc(r.names(), func(name string) bool { return slices.Contains(h.Traces[0].Versions, name) })
}

// isAmended reports whether HEAD looks like the release commit, but may have other files than were uploaded.
func (r *knownRelease) isAmended(h *plan.Ancestry, headTree string) bool {
	head := h.Get(h.Head())
	switch {
	case head.ID == r.source:
		return false
	case r.isLegacy(): // it has no tree, but its commit has the date of the reservation
		return r.status != statusCommitted && head.Time != r.time.Unix()
	}
	return r.tree != "" && r.tree != headTree
}

// hasUntaggedUploads reports whether the release has uploaded a version that lacks its tag.
func (r *knownRelease) hasUntaggedUploads() bool {
	for p, v := range r.versions {
		if r.uploads[p.ID] != "" && !p.Untagged && !p.Tags.Has(v) {
			return true
		}
	}
	return false
}

// isWrittenAndTagged reports whether the files of HEAD have all versions of the release, and HEAD contains their tags.
func (r *knownRelease) isWrittenAndTagged(h *plan.Ancestry) bool {
	for p, v := range r.versions {
		tag, _ := p.Tags.Find(v)
		tagged := p.Untagged || h.Contains(tag.Commit)
		written := p.TagsOnly || version.Adopt(p.Versioning, p.Version).Compare(v) == 0
		if !tagged || !written {
			return false
		}
	}
	return true
}

// isLegacy reports whether the release has a reservation without a claim; see legacy.go.
func (r *knownRelease) isLegacy() bool { return r.reservation != nil && r.reservation.Release == nil }

// number returns that of the reservation, or 0.
func (r *knownRelease) number() uint64 {
	if r.reservation == nil {
		return 0
	}
	return r.reservation.Reservation
}

// names returns each version as "ID@VERSION", sorted.
func (r *knownRelease) names() (names []string) {
	for p, v := range r.versions {
		names = append(names, p.ID+"@"+v.String())
	}
	slices.Sort(names)
	return names
}

// overlaps reports whether the release has one of the packages of a plan.
func (r *knownRelease) overlaps(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Releases, func(own *plan.Release) bool { return !r.versions[own.Base.Package].IsZero() })
}

func (r *knownRelease) String() string {
	if r.reservation == nil {
		return fmt.Sprintf("the release of commit %.7s", r.source)
	}
	return fmt.Sprintf("reservation %d", r.number())
}
