package plan

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// A Trace is what git shows of a release: its release commit, or an entry in a mark, which stores it as JSON.
type Trace struct {
	Commit      string   `json:"-"`      // the commit that gets the tags
	Source      string   `json:"source"` // empty if the release commit was rewritten
	Command     Command  `json:"command"`
	Reservation uint64   `json:"reservation"` // in whichever registry the run has used
	Time        int64    `json:"time"`        // of the reservation, in Unix seconds
	Versions    []string `json:"versions"`    // each is "ID@VERSION"

	// HasUploads is set if a mark says that a run has had a package manager or a command for some of the versions. With
	// the outcome [Finished], it is about the run that has finished the release.
	HasUploads bool `json:"hasUploads,omitempty"`

	// RanWithoutRecord is set if a run has continued the release without knowing its reservation. The cluster may then
	// lack some uploads.
	RanWithoutRecord bool `json:"ranWithoutRecord,omitempty"`

	// Outcome is empty if the tags tell how the release has ended.
	Outcome string `json:"outcome,omitempty"`

	// Whoever may push a branch can also write a mark. So a mark never chooses the commit that is released.
	IsMark bool   `json:"-"`
	Tree   string `json:"-"` // from which the uploads have started; empty without a mark
}

// The outcomes of a [Trace].
const (
	Started  = "started"  // the uploads of a release that gets no tags have not ended
	Finished = "finished" // they have, or a run has finished the release without knowing its reservation
)

// IsMarkedFinished reports whether a mark says that the release of a version from a source commit was finished. An
// offline job of another branch can have released the same version from another source.
func (f *Facts) IsMarkedFinished(p *Package, v version.Version, source string) bool {
	return slices.ContainsFunc(f.Marks, func(t Trace) bool {
		return t.Outcome == Finished && t.Source == source && slices.Contains(t.Versions, p.ID+"@"+v.String())
	})
}

// mayHaveUnknownUpload reports whether a version may be in the index although no upload is recorded. That is so if an
// offline run has chosen the version or continued its release, because such a run reports its uploads to nobody.
func (f *Facts) mayHaveUnknownUpload(p *Package, a *Allocation) bool {
	return !a.IsInCluster() || slices.ContainsFunc(f.Marks, func(t Trace) bool {
		return t.RanWithoutRecord && t.Source == a.Ref && slices.Contains(t.Versions, p.ID+"@"+a.Version.String())
	})
}

// IsSameRelease reports whether two traces have the same source, command and versions.
func (t Trace) IsSameRelease(other Trace) bool {
	return t.Source == other.Source && t.Command == other.Command && t.Lists(other.Versions)
}

// Lists reports whether the trace has exactly the given versions, in any order.
func (t Trace) Lists(versions []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(t.Versions)), slices.Sorted(slices.Values(versions)))
}

// TraceAt returns a trace which says that the declared version of a package was released from c, without a release
// commit. It stands in for the mark of a merged release pull request, if this clone lacks that mark.
func TraceAt(c *Commit, p *Package) Trace {
	t := Trace{Commit: c.ID, Source: c.ID, Command: BareCommand, Time: c.Time, Versions: []string{p.ID + "@" + p.Version}}
	if p.Parse(p.Version).IsPrerelease() {
		t.Command = UnknownPreid
	}
	return t
}

// warnOfUnknownUploads names the versions of the failed offline releases that the plan supersedes, which may be in the
// index without a tag. The list is never shortened, because no command can show the rest.
func (ch *checker) warnOfUnknownUploads() {
	if ch.Pinned != nil {
		return
	}
	untagged := make(map[string][]string) // by the source
	superseded := make(map[string]bool)   // the sources of which the plan releases a package again
	for _, b := range ch.List {
		for _, a := range b.History {
			// The version may have its tag, while another package of the same release has none and does not move again.
			if ch.moves[b] != nil && a.IsByTesd() && a.Version.Compare(b.Last) >= 0 {
				superseded[a.Ref] = true
			}
			// A merge that is reverted before it gets its tags counts as withdrawn, but it may have uploaded too.
			isTagged := b.Disowns(a.Version) || b.retracted.Has(a.Version)
			isCanceled := a.Is(Reverted) && !a.IsInCluster() && !isTagged && ch.Ancestry.HasReverted(a.Ref)
			hasFailedSinceLast := (a.Is(Abandoned) || isCanceled) && a.Version.Compare(b.Last) > 0
			if hasFailedSinceLast && !b.Untagged && ch.mayHaveUnknownUpload(b.Package, a) {
				untagged[a.Ref] = append(untagged[a.Ref], b.ID+"@"+a.Version.String())
			}
		}
	}
	var names []string
	for source := range superseded {
		names = append(names, untagged[source]...)
	}
	if names != nil {
		slices.Sort(names)
		ch.Warnings.add("a failed release may have uploaded %s, but git cannot tell. If the index has such a version, tag the commit that it came from", strings.Join(names, ", "))
	}
}
