package publish

import (
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// TestEndOfUploads checks that a run leaves a mark in git about the end of its release only if later jobs could not learn it from
// the tags. It also checks when a run drops uploads: if it has no upload command, and continues a release that has begun to
// upload.
//
// The release is that of a@1.1.0 and b@1.1.0. A digest in the earlier release means that the package was uploaded. A continued run
// takes over a release whose uploads have not ended. A restoring run only adds the commit and the tags of a committed release, and a
// superseded run tags the uploads of a failed release that a later one has replaced.
func TestEndOfUploads(t *testing.T) {
	const (
		tags     = ""
		noTags   = "tag: false"
		someTags = "packages: {a: {tag: false}}"
		private  = "tag: false\npackages: {b: {private: true}}"
	)
	reserved := &client.Reservation{}
	var (
		none      = history.Release{} // a new run has no earlier release
		onlyInGit = history.Release{} // it has no reservation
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
		{name: "new", state: history.StateNew, earlier: none, settings: tags, command: "upload", drops: false, needsMark: false},
		{
			name: "new, with some tags", state: history.StateNew, earlier: none, settings: someTags, command: "upload",
			drops: false, needsMark: false,
		},
		{
			name: "new, without tags", state: history.StateNew, earlier: none, settings: noTags, command: "upload",
			drops: false, needsMark: true,
		},
		{
			name: "new, without tags and uploads", state: history.StateNew, earlier: none, settings: noTags,
			drops: false, needsMark: false,
		},

		{
			name: "continued", state: history.StateContinued, earlier: partial, settings: tags, command: "upload",
			drops: false, needsMark: false,
		},
		{
			// A cluster that this run does not see may still have the release as failed.
			name: "continued without the reservation", state: history.StateContinued, earlier: onlyInGit,
			settings: tags, command: "upload", drops: false, needsMark: true,
		},
		{
			// An earlier mark may say that the release has only started.
			name: "continued without tags", state: history.StateContinued, earlier: notTried, settings: noTags,
			drops: false, needsMark: true,
		},
		{
			name: "continued, and no run has had uploads", state: history.StateContinued, earlier: notTried,
			settings: tags, drops: false, needsMark: false,
		},
		{
			// An earlier mark may claim uploads, which would keep a later run from making up for them.
			name: "continued without the rest of the uploads", state: history.StateContinued, earlier: partial,
			settings: tags, drops: true, needsMark: true,
		},
		{
			name: "continued without the uploads of the mark", state: history.StateContinued, earlier: marked,
			settings: tags, drops: true, needsMark: true,
		},

		{
			name: "restoring", state: history.StateRestoring, earlier: complete, settings: tags, command: "upload",
			drops: false, needsMark: false,
		},
		{
			// A restoring run uploads nothing, so it can vouch for the end only if the cluster has all uploads.
			name: "restoring without tags", state: history.StateRestoring, earlier: complete, settings: noTags,
			command: "upload", drops: false, needsMark: true,
		},
		{
			name: "restoring without tags, and an upload is missing", state: history.StateRestoring, earlier: partial,
			settings: noTags, command: "upload", drops: false, needsMark: false,
		},
		{
			name: "restoring without tags and uploads", state: history.StateRestoring, earlier: complete,
			settings: noTags, drops: false, needsMark: false,
		},
		{
			name: "restoring without tags, and the rest is private", state: history.StateRestoring, earlier: partial,
			settings: private, command: "upload", drops: false, needsMark: true,
		},
		{
			name: "superseded", state: history.StateSuperseded, earlier: complete, settings: noTags, command: "upload",
			drops: false, needsMark: false,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{settings: c.settings, args: "a=minor b=minor", state: c.state, repeats: "a@1.1.0 b@1.1.0"}.open(t)
			if f.earlier != nil { // keep the scenario's versions, and take the rest from the case
				c.earlier.Versions = f.earlier.Versions
				f.earlier = &c.earlier
			}
			d := f.decide(t)
			u := f.uploader(c.command)
			u.each = true // one command per package, which skips private ones
			expect(t, d.dropsUploads(u), c.drops)
			expect(t, d.needsEndMark(u), c.needsMark)
		})
	}
}
