package publish

import (
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
)

// describeRecords returns each version as "ID@VERSION=COMMIT".
func describeRecords(versions []client.RecordedVersion) string {
	return describe(versions, " ", func(v client.RecordedVersion) string { return v.EntityID + "@" + v.Version + "=" + v.Ref })
}

// TestUnrecordedUploads checks that a run records the versions that a failed release of its branch has uploaded, unless it
// continues that release itself. Such a version is "unrecorded": it is published, but the cluster has it as abandoned.
//
// The commits "one" and "head" are on this branch, "side" is on another, and "lost" is gone. A result is "ID@VERSION=COMMIT".
func TestUnrecordedUploads(t *testing.T) {
	for _, c := range []struct {
		name   string
		state  history.State // a rerun repeats a@1.1.0
		ledger []string
		want   string
	}{
		{
			name:   "only the uploaded version is recorded",
			state:  history.StateNew,
			ledger: []string{"a@1.1.0 unrecorded from one", "b@1.1.0 abandoned from one"},
			want:   "a@1.1.0=one",
		},
		{name: "already recorded", state: history.StateNew, ledger: []string{"a@1.1.0 released from one"}, want: ""},
		{name: "unknown to the cluster", state: history.StateNew, ledger: []string{"a@1.1.0 released-offline from one"}, want: ""},
		{name: "of another branch", state: history.StateNew, ledger: []string{"a@1.1.0 unrecorded from side"}, want: ""},
		{
			name:   "of a commit that the branch has lost",
			state:  history.StateNew,
			ledger: []string{"a@1.1.0 orphaned-unrecorded from lost"},
			want:   "a@1.1.0=lost",
		},
		{
			name:   "a continued run records only the uploads of other releases",
			state:  history.StateContinued,
			ledger: []string{"a@1.0.1 unrecorded from one", "a@1.1.0 unrecorded from head"},
			want:   "a@1.0.1=one",
		},
		{
			name:   "a restoring run records the upload of its own release",
			state:  history.StateRestoring,
			ledger: []string{"a@1.1.0 unrecorded from head", "b@1.1.0 unrecorded from side"},
			want:   "a@1.1.0=head",
		},
		{
			name:   "a superseded run records the upload of its own release",
			state:  history.StateSuperseded,
			ledger: []string{"a@1.1.0 unrecorded from head"},
			want:   "a@1.1.0=head",
		},
		{
			name:   "a finished run records the upload of its own release",
			state:  history.StateFinished,
			ledger: []string{"a@1.1.0 unrecorded from head"},
			want:   "a@1.1.0=head",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{ledger: c.ledger, state: c.state, repeats: "a@1.1.0"}.open(t)
			expect(t, describeRecords(f.unrecordedUploads()), c.want)
		})
	}
}

// TestMissingTags checks which tags of an earlier release a run must add: those of versions that tesd has released or uploaded on
// this branch. Neither tag exists unless a case gives it, as "NAME=COMMIT". The commits "one" and "two" are on this branch, "side"
// is on another, and "lost" is gone.
func TestMissingTags(t *testing.T) {
	const versions = "a@1.1.0 b@1.1.0"
	both := func(rest string) []string { return []string{"a@1.1.0 " + rest, "b@1.1.0 " + rest} }
	released := both("released from one")
	for _, c := range []struct {
		name string
		scenario
		want string
	}{
		{name: "both", ledger: released, want: versions},
		{name: "one exists", ledger: released, tags: "a@1.1.0=two", want: "b@1.1.0"},
		{name: "one gets no tags", ledger: released, settings: "packages: {b: {tag: false}}", want: "a@1.1.0"},
		{
			name:   "one is uploaded",
			ledger: []string{"a@1.1.0 unrecorded from one", "b@1.1.0 abandoned from one"},
			want:   "a@1.1.0",
		},
		{name: "withdrawn", ledger: both("withdrawn from one"), want: ""},
		{name: "recorded by a person", ledger: both("recorded from one"), want: ""},
		{name: "of another branch", ledger: both("released from side"), want: ""},
		{name: "of a commit that the branch has lost", ledger: both("orphaned from lost"), want: versions},
		{
			name:   "a restoring run handles its own tags in a later step",
			ledger: released, state: history.StateRestoring, repeats: versions,
			want: "",
		},
		{
			name:   "a finished run has no later step for its own tags",
			ledger: released, state: history.StateFinished, repeats: versions,
			want: versions,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := c.open(t)
			expect(t, describeTags(f.missingTags(f.release(versions))), c.want)
		})
	}
}

// TestIsTagDue checks that the missing tag a@1.1.0 is created, unless a later tag of the package suggests that somebody
// has deleted it on purpose. A tag is written as "NAME=COMMIT", and the commit "side" is on another branch.
func TestIsTagDue(t *testing.T) {
	for _, c := range []struct {
		name, kind, tags string
		remote           *git.Remote
		want             bool
	}{
		{name: "the last release", kind: "released", want: true},
		{name: "below a later tag", kind: "released", tags: "a@1.2.0=two", want: false},
		{name: "below a tag of another package", kind: "released", tags: "b@1.2.0=two", want: true},
		{name: "below a tag of another branch", kind: "released", tags: "a@1.2.0=side", want: true},
		{name: "below a pushed tag", kind: "released", tags: "a@1.2.0=two", remote: remoteWith("a@1.2.0"), want: false},
		{name: "below an unpushed tag", kind: "released", tags: "a@1.2.0=two", remote: remoteWith(), want: true},
		{name: "an unrecorded upload is tagged even below a later tag", kind: "unrecorded", tags: "a@1.2.0=two", want: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{ledger: []string{"a@1.1.0 " + c.kind + " from one"}, tags: c.tags}.open(t)
			expect(t, f.isTagDue(f.taggedVersions("a@1.1.0")[0], c.remote), c.want)
		})
	}
}

// TestDeservesWarning checks that the user hears of a missing tag that the run does not create, unless its absence is
// normal or was already reported.
//
// An orphaned version was uploaded from a commit that the branch has lost. Only the run that records it in the cluster warns.
func TestDeservesWarning(t *testing.T) {
	deleted := scenario{tags: "a@1.2.0=two"} // a later tag suggests that the missing one was deleted
	ignored := scenario{tags: "a@1.1.0=one", settings: `ignore-tags: ["a@1.1.*"]`}
	for _, c := range []struct {
		name string
		scenario
		version, kind   string
		canCreate, want bool
	}{
		{name: "the run creates it", version: "a@1.1.0", kind: "released", canCreate: true, want: false},
		{name: "the clone lacks its commit", version: "a@1.1.0", kind: "released", canCreate: false, want: true},
		{name: "the clone lacks the commit of a pre-release", version: "a@1.1.0-rc.0", kind: "released", canCreate: false, want: true},
		{name: "deleted", scenario: deleted, version: "a@1.1.0", kind: "released", canCreate: true, want: true},
		{name: "deleted pre-release", scenario: deleted, version: "a@1.1.0-rc.0", kind: "released", canCreate: false, want: false},
		{name: "ignored", scenario: ignored, version: "a@1.1.0", kind: "released", canCreate: false, want: false},
		{name: "orphaned, for the first time", version: "a@1.1.0", kind: "orphaned-unrecorded", canCreate: false, want: true},
		{name: "orphaned, for the second time", version: "a@1.1.0", kind: "orphaned", canCreate: false, want: false},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.ledger = []string{c.version + " " + c.kind + " from one"}
			f := c.open(t)
			expect(t, f.deservesWarning(f.taggedVersions(c.version)[0], c.canCreate), c.want)
		})
	}
}

// TestTagsToSend checks that a run sends the tags of the last release, and of any earlier release with a tag that is
// new or was never pushed. The result has one list for each commit. A tag below one that the remote has counts as
// deleted there, and is left out.
//
// There are two releases: a@1.1.0 and b@1.1.0 at the commit "one", and then a@1.2.0 at "two". The last one is sent even if the
// remote has its tags, because its pages on the forge may be missing.
func TestTagsToSend(t *testing.T) {
	ledger := []string{"a@1.1.0 released from one", "b@1.1.0 released from one", "a@1.2.0 released from two"}
	const first, all = "a@1.1.0=one b@1.1.0=one", "a@1.1.0=one b@1.1.0=one a@1.2.0=two"
	complete := remoteWith("a@1.1.0", "b@1.1.0", "a@1.2.0")
	for _, c := range []struct {
		name          string
		state         history.State // a rerun repeats a@1.2.0
		tags, created string
		remote        *git.Remote
		want          string // the lists, separated by "; "
	}{
		{name: "tags that tesd has not made", state: history.StateNew, tags: "b@1.3.0=two", remote: remoteWith(), want: ""},
		{name: "the last release may lack its pages", state: history.StateNew, tags: all, remote: complete, want: "a@1.2.0"},
		{name: "no remote", state: history.StateNew, tags: all, want: "a@1.2.0"},
		{name: "never pushed", state: history.StateNew, tags: all, remote: remoteWith(), want: "a@1.1.0 b@1.1.0; a@1.2.0"},
		{
			name: "pushed in part", state: history.StateNew, tags: all, remote: remoteWith("a@1.1.0", "a@1.2.0"),
			want: "a@1.1.0 b@1.1.0; a@1.2.0",
		},
		{name: "deleted at the remote", state: history.StateNew, tags: all, remote: remoteWith("b@1.1.0", "a@1.2.0"), want: "a@1.2.0"},
		{
			name: "one deleted, and one never pushed", state: history.StateNew, tags: all,
			remote: remoteWith("a@1.2.0"), want: "b@1.1.0; a@1.2.0",
		},
		{
			name: "just created", state: history.StateNew, tags: first, created: "a@1.2.0=two",
			remote: remoteWith("a@1.1.0", "b@1.1.0"), want: "a@1.2.0; a@1.1.0 b@1.1.0",
		},
		{
			name: "created beside another", state: history.StateNew, tags: "a@1.1.0=one", created: "b@1.1.0=one",
			remote: remoteWith("a@1.1.0"), want: "a@1.1.0 b@1.1.0",
		},
		{
			name: "a restoring run handles its own tags in a later step", state: history.StateRestoring, tags: all, remote: complete,
			want: "",
		},
		{
			name: "a finished run has no later step for its own tags", state: history.StateFinished, tags: all, remote: complete,
			want: "a@1.2.0",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{ledger: ledger, tags: c.tags, state: c.state, repeats: "a@1.2.0"}.open(t)
			lists := f.tagsToSend(f.taggedVersions(c.created), c.remote)
			expect(t, describe(lists, "; ", describeTags), c.want)
			expect(t, lists == nil, c.want == "")
		})
	}
}

// TestUnpushedTags checks that a@1.1.0 counts as unpushed only if tesd has released it, the package still gets tags,
// and the remote lacks it.
func TestUnpushedTags(t *testing.T) {
	released := []string{"a@1.1.0 released from one"}
	for _, c := range []struct {
		name string
		scenario
		remote *git.Remote
		want   bool
	}{
		{name: "only in the clone", ledger: released, tags: "a@1.1.0=one", remote: remoteWith(), want: true},
		{
			name:   "pushed, on a commit that HEAD lacks",
			ledger: released, tags: "a@1.1.0=side",
			remote: remoteWith("a@1.1.0"),
			want:   false,
		},
		{name: "made by a person", tags: "a@1.1.0=one", remote: remoteWith(), want: false},
		{
			name:   "no longer gets tags",
			ledger: released, tags: "a@1.1.0=one", settings: "tag: false",
			remote: remoteWith(),
			want:   false,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			expect(t, c.open(t).unpushedTags(c.remote) != nil, c.want)
		})
	}
}
