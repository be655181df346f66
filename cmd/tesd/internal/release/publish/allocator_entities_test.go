package publish

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// TestUnrecordedTags has the tags that a release of b records for a. The cluster already has a@1.0.0.
func TestUnrecordedTags(t *testing.T) {
	const tagged = "a@1.1.0=one"
	for _, c := range []struct {
		name string
		scenario
		want string
	}{
		{"in ascending order", scenario{tags: "a@1.10.0=two a@1.9.0=one"}, "a@1.9.0=one a@1.10.0=two"},
		{"released", scenario{tags: tagged, ledger: []string{"a@1.1.0 released one"}}, ""},
		{"released offline", scenario{tags: tagged, ledger: []string{"a@1.1.0 released-offline one"}}, tagged},
		{"abandoned, but tagged", scenario{tags: tagged, ledger: []string{"a@1.1.0 abandoned one"}}, tagged},
		{"withdrawn", scenario{tags: tagged, ledger: []string{"a@1.1.0 withdrawn one"}}, ""},
		{"in two formats", scenario{tags: tagged + " a-v1.1.0=one", settings: `old-tags: ["{name}-v{version}"]`}, tagged},
		{"on another branch", scenario{tags: "a@1.1.0=side"}, ""},
		{
			"on another branch, but the manifest has it",
			scenario{tags: "a@1.1.0=side", files: map[string]string{"a/package.json": `{"name": "a", "version": "1.1.0"}`}},
			"a@1.1.0=side",
		},
		{
			"of the release that the run repeats",
			scenario{tags: "a@1.1.0=head", state: history.StateContinued, repeats: "a@1.1.0 b@1.0.1"}, "",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.args = "b=patch"
			c.ledger = append(c.ledger, "a@1.0.0 recorded start")
			d := c.open(t).decide(t)
			packages := []*plan.Package{d.project.Package("a")}
			expect(t, describeRecords(unrecordedTags(packages, d.isBasedOn)), c.want)
		})
	}
}

func TestStartOf(t *testing.T) {
	for _, c := range []struct {
		name, scheme, old, new string
		kind                   string // of the old version, if it is allocated
		want                   string
	}{
		{"the old version", "semver", "1.0.0", "1.1.0", "", "1.0.0"},
		{"failed in the cluster", "semver", "1.1.0", "1.1.1", "abandoned", "1.1.0"},
		{"released offline", "semver", "1.1.0", "1.1.1", "released-offline", "1.1.0"},
		{"failed offline", "semver", "1.1.0", "1.1.1", "abandoned-offline", "0.0.0"},
		{"first release", "semver", "1.0.0", "1.0.0", "", "0.0.0"},
		{"first release of zero", "semver", "0.0.0", "0.0.0", "", "0.0.0-0"},
		{"first release of zero in Python", "pep440", "0.0.0", "0.0.0", "", "0.dev0"},
		{"nothing is lower", "semver", "0.0.0-0", "0.0.0-0", "", "0.0.0-0"},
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
