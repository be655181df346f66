package publish

import (
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// TestEndOfUploads checks whether a run of a@1.1.0 and b@1.1.0 drops the uploads of an earlier run, and whether it has to
// say in a mark how the release has ended.
func TestEndOfUploads(t *testing.T) {
	const (
		tags     = ""
		noTags   = "tag: false"
		someTags = "packages: {a: {tag: false}}"
		private  = "tag: false\npackages: {b: {private: true}}"
	)
	reserved := &client.Reservation{}
	var (
		none      = history.Release{}
		onlyInGit = history.Release{}
		notTried  = history.Release{Reservation: reserved}
		marked    = history.Release{Reservation: reserved, Marks: []plan.Trace{{HasUploads: true}}}
		partial   = history.Release{Reservation: reserved, Digests: map[string]string{"a": "digest"}}
		complete  = history.Release{Reservation: reserved, Digests: map[string]string{"a": "digest", "b": "digest"}}
	)
	for _, c := range []struct {
		name              string
		state             history.State
		earlier           history.Release
		settings, command string
		drops, needsMark  bool
	}{
		{"new", history.StateNew, none, tags, "upload", false, false},
		{"new, with some tags", history.StateNew, none, someTags, "upload", false, false},
		{"new, without tags", history.StateNew, none, noTags, "upload", false, true},
		{"new, without tags and uploads", history.StateNew, none, noTags, "", false, false},

		{"continued", history.StateContinued, partial, tags, "upload", false, false},
		{"continued without the reservation", history.StateContinued, onlyInGit, tags, "upload", false, true},
		{"continued without tags", history.StateContinued, notTried, noTags, "", false, true},
		{"continued, and no run has had uploads", history.StateContinued, notTried, tags, "", false, false},
		{"continued without the rest of the uploads", history.StateContinued, partial, tags, "", true, true},
		{"continued without the uploads of the mark", history.StateContinued, marked, tags, "", true, true},

		{"restoring", history.StateRestoring, complete, tags, "upload", false, false},
		{"restoring without tags", history.StateRestoring, complete, noTags, "upload", false, true},
		{"restoring without tags, and an upload is missing", history.StateRestoring, partial, noTags, "upload", false, false},
		{"restoring without tags and uploads", history.StateRestoring, complete, noTags, "", false, false},
		{"restoring without tags, and the rest is private", history.StateRestoring, partial, private, "upload", false, true},
		{"superseded", history.StateSuperseded, complete, noTags, "upload", false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{settings: c.settings, args: "a=minor b=minor", state: c.state, repeats: "a@1.1.0 b@1.1.0"}.open(t)
			if f.earlier != nil {
				c.earlier.Versions = f.earlier.Versions
				f.earlier = &c.earlier
			}
			d := f.decide(t)
			u := f.uploader(c.command)
			u.each = true
			expect(t, d.dropsUploads(u), c.drops)
			expect(t, d.needsEndMark(u), c.needsMark)
		})
	}
}
