package plan

import "slices"

// A Trace is what git shows of a release: its release commit, or an entry in the mark of a commit. Marks store it as JSON.
type Trace struct {
	Commit      string   `json:"-"`      // the commit that gets the tags
	Source      string   `json:"source"` // empty if the release commit was rewritten
	Command     Command  `json:"command"`
	Reservation uint64   `json:"reservation"` // in whichever registry the run has used
	Time        int64    `json:"time"`        // of the reservation, in Unix seconds
	Versions    []string `json:"versions"`    // each is "ID@VERSION"
}

// IsSameRelease reports whether two traces have the same source, command and versions.
func (t Trace) IsSameRelease(other Trace) bool {
	return t.Source == other.Source && t.Command == other.Command && t.Lists(other.Versions)
}

// Lists reports whether the trace has exactly the given versions, in any order.
func (t Trace) Lists(versions []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(t.Versions)), slices.Sorted(slices.Values(versions)))
}
