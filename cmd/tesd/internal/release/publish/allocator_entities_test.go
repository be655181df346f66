package publish

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// TestUnrecordedTags checks that a release of b records those tags of a that the cluster does not have as released or
// withdrawn. A tag is written as "NAME=COMMIT", and the commit "side" is on another branch.
func TestUnrecordedTags(t *testing.T) {
	const tagged = "a@1.1.0=one"
	for _, c := range []struct {
		name string
		scenario
		want string
	}{
		{name: "in ascending order", tags: "a@1.10.0=two a@1.9.0=one", want: "a@1.9.0=one a@1.10.0=two"},
		{name: "released", tags: tagged, ledger: []string{"a@1.1.0 released from one"}, want: ""},
		{name: "released offline", tags: tagged, ledger: []string{"a@1.1.0 released-offline from one"}, want: tagged},
		{name: "abandoned, but tagged", tags: tagged, ledger: []string{"a@1.1.0 abandoned from one"}, want: tagged},
		{name: "withdrawn", tags: tagged, ledger: []string{"a@1.1.0 withdrawn from one"}, want: ""},
		{
			name: "in two formats",
			tags: tagged + " a-v1.1.0=one", settings: `old-tags: ["{name}-v{version}"]`,
			want: tagged,
		},
		{name: "on another branch", tags: "a@1.1.0=side", want: ""},
		{
			name: "on another branch, but the manifest has it",
			tags: "a@1.1.0=side", files: map[string]string{"a/package.json": `{"name": "a", "version": "1.1.0"}`},
			want: "a@1.1.0=side",
		},
		{
			name: "of the release that the run repeats",
			tags: "a@1.1.0=head", state: history.StateContinued, repeats: "a@1.1.0 b@1.0.1",
			want: "",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.args = "b=patch"
			c.ledger = append(c.ledger, "a@1.0.0 recorded from start")
			d := c.open(t).decide(t)
			packages := []*plan.Package{d.project.Package("a")}
			expect(t, describeRecords(unrecordedTags(packages, d.isBasedOn)), c.want)
		})
	}
}

// TestStartOf checks the version with which a package is registered. That is its old version, or the lowest usual one
// if the old version is about to be released or has failed offline.
func TestStartOf(t *testing.T) {
	for _, c := range []struct {
		name, scheme, old, new string
		kind                   string // of the old version, if it is allocated
		want                   string
	}{
		{name: "the old version", scheme: "semver", old: "1.0.0", new: "1.1.0", want: "1.0.0"},
		{name: "failed in the cluster", scheme: "semver", old: "1.1.0", new: "1.1.1", kind: "abandoned", want: "1.1.0"},
		{name: "released offline", scheme: "semver", old: "1.1.0", new: "1.1.1", kind: "released-offline", want: "1.1.0"},
		{name: "failed offline", scheme: "semver", old: "1.1.0", new: "1.1.1", kind: "abandoned-offline", want: "0.0.0"},
		{name: "first release", scheme: "semver", old: "1.0.0", new: "1.0.0", want: "0.0.0"},
		{name: "first release of zero", scheme: "semver", old: "0.0.0", new: "0.0.0", want: "0.0.0-0"},
		{name: "first release of zero in Python", scheme: "pep440", old: "0.0.0", new: "0.0.0", want: "0.dev0"},
		{name: "nothing is lower", scheme: "semver", old: "0.0.0-0", new: "0.0.0-0", want: "0.0.0-0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			scheme, err := version.ParseScheme(c.scheme)
			must(t, err)
			p := &plan.Package{Versioning: scheme}
			r := &plan.Release{Base: &plan.Base{Package: p}, Old: version.Adopt(scheme, c.old), New: version.Adopt(scheme, c.new)}
			if c.kind != "" {
				p.History = plan.VersionHistory{r.Old.Key(): allocation(t, c.kind)}
			}
			expect(t, startOf(r).String(), c.want)
		})
	}
}
