package publish

import "testing"

// TestMergeIsPublishedAsItIs uses arguments in place of the changes that have landed since the pull request was updated.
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
		{"as written", scenario{files: bothRaised}, "a@1.1.0 b@1.0.1", "", true},
		{"a change of another package", scenario{files: oneRaised, args: "a=1.1.0 b=patch"}, "a@1.1.0", "", true},
		{
			"a change that needs a higher version", scenario{files: bothRaised, args: "a=2.0.0 b=1.0.1"},
			"", "a@1.1.0 is not released, because the merged commit needs 2.0.0", false,
		},
		{
			"a package without a file to write",
			scenario{files: oneRaised, args: "a=1.1.0 b=patch", settings: "packages: {b: {version-from: tags, changelog: false}}"},
			"a@1.1.0 b@1.0.1", "", true,
		},
		{
			"a package with only a changelog to write",
			scenario{files: oneRaised, args: "a=1.1.0 b=patch", settings: "packages: {b: {version-from: tags}}"},
			"a@1.1.0", "", true,
		},
		{
			"a package with only a manifest to write",
			scenario{files: oneRaised, args: "a=1.1.0 b=patch", settings: "changelog: false"},
			"a@1.1.0", "", true,
		},
		{"a late changeset waits for the next release", scenario{files: changesets}, "a@1.1.0", "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := c.open(t)
			f.checkout.Repo = repo
			delivery := mergedDelivery{&pushDelivery{localDelivery: localDelivery{f.checkout}}}
			d, err := delivery.decide(t.Context(), planner{checkout: f.checkout}, f.situation)
			must(t, err)
			expect(t, describeReleases(d.Releases), c.want)
			expect(t, d.hasLateNotes, c.hasLateNotes)
			expectPart(t, f.output(), c.warning)
		})
	}
}
