package publish

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// TestMergeIsPublishedAsItIs checks that a merged release pull request releases only what needs no further commit. The
// test uses arguments in place of the changes that have landed since the pull request was updated.
//
// Both packages were released as 1.0.0, and the pull request has raised the manifests in files. hasLateNotes means that the
// release can have notes that its changelogs lack, which happens only if notes come from commits.
func TestMergeIsPublishedAsItIs(t *testing.T) {
	repo := newRepository(t).open(t)
	const raisedA = `{"name": "a", "version": "1.1.0"}`
	var (
		oneRaised  = map[string]string{"a/package.json": raisedA}
		bothRaised = map[string]string{"a/package.json": raisedA, "b/package.json": `{"name": "b", "version": "1.0.1"}`}
		changesets = map[string]string{"a/package.json": raisedA, ".changeset/config.json": "{}"}
	)
	for _, c := range []struct {
		name string
		scenario
		want, warning string
		hasLateNotes  bool
	}{
		{name: "as written", files: bothRaised, want: "a@1.1.0 b@1.0.1", hasLateNotes: true},
		{
			name:  "a change of another package",
			files: oneRaised, args: "a=1.1.0 b=patch",
			want:         "a@1.1.0",
			hasLateNotes: true,
		},
		{
			name:  "a change that needs a higher version",
			files: bothRaised, args: "a=2.0.0 b=1.0.1", want: "",
			warning: "a@1.1.0 is not released, because the merged commit needs 2.0.0", hasLateNotes: false,
		},
		{
			name:  "a package with only the proposal to write",
			files: oneRaised, args: "a=1.1.0 b=patch", settings: "packages: {b: {version-from: tags, changelog: false}}",
			want:         "a@1.1.0",
			hasLateNotes: true,
		},
		{
			name:  "a package with only a changelog to write",
			files: oneRaised, args: "a=1.1.0 b=patch", settings: "packages: {b: {version-from: tags}}",
			want:         "a@1.1.0",
			hasLateNotes: true,
		},
		{
			name:  "a package with only a manifest to write",
			files: oneRaised, args: "a=1.1.0 b=patch", settings: "changelog: false",
			want:         "a@1.1.0",
			hasLateNotes: true,
		},
		{
			name:         "a late changeset waits for the next release",
			files:        changesets,
			want:         "a@1.1.0",
			hasLateNotes: false,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := c.open(t)
			f.checkout.Repo = repo
			f.project.Proposal = plan.Proposal{"a": {From: "1.0.0", To: "1.1.0"}}
			delivery := mergedDelivery{&pushDelivery{localDelivery: localDelivery{f.checkout}}}
			d, err := delivery.decide(t.Context(), planner{checkout: f.checkout}, f.situation)
			must(t, err)
			expect(t, describeReleases(d.Releases), c.want)
			expect(t, d.hasLateNotes, c.hasLateNotes)
			expectPart(t, f.output(), c.warning)
		})
	}
}
