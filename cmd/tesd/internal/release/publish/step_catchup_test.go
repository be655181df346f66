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

func TestUnrecordedUploads(t *testing.T) {
	for _, c := range []struct {
		name   string
		state  history.State // a rerun repeats a@1.1.0
		ledger []string
		want   string
	}{
		{"only the upload", history.StateNew, []string{"a@1.1.0 unrecorded one", "b@1.1.0 abandoned one"}, "a@1.1.0=one"},
		{"already recorded", history.StateNew, []string{"a@1.1.0 released one"}, ""},
		{"unknown to the cluster", history.StateNew, []string{"a@1.1.0 released-offline one"}, ""},
		{"of another branch", history.StateNew, []string{"a@1.1.0 unrecorded side"}, ""},
		{"of a commit that the branch has lost", history.StateNew, []string{"a@1.1.0 orphaned-unrecorded lost"}, "a@1.1.0=lost"},
		{
			"not the own of a continued run", history.StateContinued,
			[]string{"a@1.0.1 unrecorded one", "a@1.1.0 unrecorded head"}, "a@1.0.1=one",
		},
		{
			"the own of a restoring run", history.StateRestoring,
			[]string{"a@1.1.0 unrecorded head", "b@1.1.0 unrecorded side"}, "a@1.1.0=head",
		},
		{"the own of a superseded run", history.StateSuperseded, []string{"a@1.1.0 unrecorded head"}, "a@1.1.0=head"},
		{"the own of a finished run", history.StateFinished, []string{"a@1.1.0 unrecorded head"}, "a@1.1.0=head"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{ledger: c.ledger, state: c.state, repeats: "a@1.1.0"}.open(t)
			expect(t, describeRecords(f.unrecordedUploads()), c.want)
		})
	}
}

func TestMissingTags(t *testing.T) {
	const versions = "a@1.1.0 b@1.1.0"
	both := func(rest string) []string { return []string{"a@1.1.0 " + rest, "b@1.1.0 " + rest} }
	released := both("released one")
	for _, c := range []struct {
		name string
		scenario
		want string
	}{
		{"both", scenario{ledger: released}, versions},
		{"one exists", scenario{ledger: released, tags: "a@1.1.0=two"}, "b@1.1.0"},
		{"one gets no tags", scenario{ledger: released, settings: "packages: {b: {tag: false}}"}, "a@1.1.0"},
		{"one is uploaded", scenario{ledger: []string{"a@1.1.0 unrecorded one", "b@1.1.0 abandoned one"}}, "a@1.1.0"},
		{"withdrawn", scenario{ledger: both("withdrawn one")}, ""},
		{"recorded by a person", scenario{ledger: both("recorded one")}, ""},
		{"of another branch", scenario{ledger: both("released side")}, ""},
		{"of a commit that the branch has lost", scenario{ledger: both("orphaned lost")}, versions},
		{
			"left to the steps of a restoring run",
			scenario{ledger: released, state: history.StateRestoring, repeats: versions}, "",
		},
		{
			"a finished run takes no further steps",
			scenario{ledger: released, state: history.StateFinished, repeats: versions}, versions,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := c.open(t)
			expect(t, describeTags(f.missingTags(f.release(versions))), c.want)
		})
	}
}

// TestIsTagDue is about the missing tag a@1.1.0.
func TestIsTagDue(t *testing.T) {
	for _, c := range []struct {
		name, kind, tags string
		remote           *git.Remote
		want             bool
	}{
		{"the last release", "released", "", nil, true},
		{"below a later tag", "released", "a@1.2.0=two", nil, false},
		{"below a tag of another package", "released", "b@1.2.0=two", nil, true},
		{"below a tag of another branch", "released", "a@1.2.0=side", nil, true},
		{"below a pushed tag", "released", "a@1.2.0=two", remoteWith("a@1.2.0"), false},
		{"below an unpushed tag", "released", "a@1.2.0=two", remoteWith(), true},
		{"an upload that no job has seen", "unrecorded", "a@1.2.0=two", nil, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{ledger: []string{"a@1.1.0 " + c.kind + " one"}, tags: c.tags}.open(t)
			expect(t, f.isTagDue(f.taggedVersions("a@1.1.0")[0], c.remote), c.want)
		})
	}
}

func TestDeservesWarning(t *testing.T) {
	deleted := scenario{tags: "a@1.2.0=two"}
	ignored := scenario{tags: "a@1.1.0=one", settings: `ignore-tags: ["a@1.1.*"]`}
	for _, c := range []struct {
		name string
		scenario
		version, kind   string
		canCreate, want bool
	}{
		{"the run creates it", scenario{}, "a@1.1.0", "released", true, false},
		{"the clone lacks its commit", scenario{}, "a@1.1.0", "released", false, true},
		{"the clone lacks the commit of a pre-release", scenario{}, "a@1.1.0-rc.0", "released", false, true},
		{"deleted", deleted, "a@1.1.0", "released", true, true},
		{"deleted pre-release", deleted, "a@1.1.0-rc.0", "released", false, false},
		{"ignored", ignored, "a@1.1.0", "released", false, false},
		{"orphaned, for the first time", scenario{}, "a@1.1.0", "orphaned-unrecorded", false, true},
		{"orphaned, for the second time", scenario{}, "a@1.1.0", "orphaned", false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.ledger = []string{c.version + " " + c.kind + " one"}
			f := c.open(t)
			expect(t, f.deservesWarning(f.taggedVersions(c.version)[0], c.canCreate), c.want)
		})
	}
}

func TestTagsToSend(t *testing.T) {
	ledger := []string{"a@1.1.0 released one", "b@1.1.0 released one", "a@1.2.0 released two"}
	const first, all = "a@1.1.0=one b@1.1.0=one", "a@1.1.0=one b@1.1.0=one a@1.2.0=two"
	complete := remoteWith("a@1.1.0", "b@1.1.0", "a@1.2.0")
	for _, c := range []struct {
		name          string
		state         history.State // a rerun repeats a@1.2.0
		tags, created string
		remote        *git.Remote
		want          string // the lists, separated by "; "
	}{
		{"tags that tesd has not made", history.StateNew, "b@1.3.0=two", "", remoteWith(), ""},
		{"the last release may lack its pages", history.StateNew, all, "", complete, "a@1.2.0"},
		{"no remote", history.StateNew, all, "", nil, "a@1.2.0"},
		{"never pushed", history.StateNew, all, "", remoteWith(), "a@1.1.0 b@1.1.0; a@1.2.0"},
		{"pushed in part", history.StateNew, all, "", remoteWith("a@1.1.0", "a@1.2.0"), "a@1.1.0 b@1.1.0; a@1.2.0"},
		{"deleted at the remote", history.StateNew, all, "", remoteWith("b@1.1.0", "a@1.2.0"), "a@1.2.0"},
		{"one deleted, and one never pushed", history.StateNew, all, "", remoteWith("a@1.2.0"), "b@1.1.0; a@1.2.0"},
		{"just created", history.StateNew, first, "a@1.2.0=two", remoteWith("a@1.1.0", "b@1.1.0"), "a@1.2.0; a@1.1.0 b@1.1.0"},
		{"created beside another", history.StateNew, "a@1.1.0=one", "b@1.1.0=one", remoteWith("a@1.1.0"), "a@1.1.0 b@1.1.0"},
		{"left to the steps of a restoring run", history.StateRestoring, all, "", complete, ""},
		{"a finished run takes no further steps", history.StateFinished, all, "", complete, "a@1.2.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{ledger: ledger, tags: c.tags, state: c.state, repeats: "a@1.2.0"}.open(t)
			lists := f.tagsToSend(f.taggedVersions(c.created), c.remote)
			expect(t, describe(lists, "; ", describeTags), c.want)
			expect(t, lists == nil, c.want == "")
		})
	}
}

// TestUnpushedTags is about a@1.1.0, which tesd has released unless the row says otherwise.
func TestUnpushedTags(t *testing.T) {
	released := []string{"a@1.1.0 released one"}
	for _, c := range []struct {
		name string
		scenario
		remote *git.Remote
		want   bool
	}{
		{"only in the clone", scenario{ledger: released, tags: "a@1.1.0=one"}, remoteWith(), true},
		{"pushed, on a commit that HEAD lacks", scenario{ledger: released, tags: "a@1.1.0=side"}, remoteWith("a@1.1.0"), false},
		{"made by a person", scenario{tags: "a@1.1.0=one"}, remoteWith(), false},
		{"no longer gets tags", scenario{ledger: released, tags: "a@1.1.0=one", settings: "tag: false"}, remoteWith(), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			expect(t, c.open(t).unpushedTags(c.remote) != nil, c.want)
		})
	}
}
