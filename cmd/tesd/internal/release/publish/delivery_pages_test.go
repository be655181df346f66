package publish

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
)

// TestGroupTags checks that the members of a group share one page on the forge if they have the same version.
func TestGroupTags(t *testing.T) {
	const group = "groups: [[a, b]]"
	deeperA := map[string]string{
		"package.json":       `{"private": true, "workspaces": ["b", "lib/a"]}`,
		"a/package.json":     `{"name": "unused", "private": true}`,
		"lib/a/package.json": `{"name": "a", "version": "1.0.0"}`,
	}
	linked := map[string]string{".changeset/config.json": `{"linked": [["a", "b"]]}`}
	for _, c := range []struct {
		name string
		scenario
		versions string
		want     string // the groups, separated by "; "
	}{
		{name: "independent", versions: "b@1.1.0 a@1.1.0", want: "a@1.1.0; b@1.1.0"},
		{name: "group", settings: group, versions: "b@1.1.0 a@1.1.0", want: "a@1.1.0 b@1.1.0"},
		{
			name:     "closest to the root first",
			settings: group, files: deeperA,
			versions: "a@1.1.0 b@1.1.0",
			want:     "b@1.1.0 a@1.1.0",
		},
		{
			name:     "group with one tag",
			settings: group + "\ntag: v{version}",
			versions: "a@1.1.0 b@1.1.0",
			want:     "v1.1.0",
		},
		{name: "group with two versions", settings: group, versions: "a@1.1.0 b@1.2.0", want: "a@1.1.0; b@1.2.0"},
		{name: "linked", files: linked, versions: "a@1.1.0 b@1.1.0", want: "a@1.1.0; b@1.1.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			groups := groupTags(c.open(t).taggedVersions(c.versions))
			expect(t, describe(groups, "; ", describeTags), c.want)
		})
	}
}

// TestForgeRelease checks the notes of a page on the forge, and that the page is marked as a pre-release or a backport
// where it is one.
func TestForgeRelease(t *testing.T) {
	bodies := map[string]string{"a@1.1.0": "- A feature"}
	for _, c := range []struct {
		name, tags, group string
		want              forge.Release // without the tag and the title, which are the first of the group
	}{
		{name: "the highest version", tags: "a@1.1.0=head", group: "a@1.1.0", want: forge.Release{Notes: "- A feature"}},
		{name: "pre-release", group: "a@1.1.0-rc.0", want: forge.Release{Prerelease: true}},
		{name: "backport", tags: "a@2.0.0=side", group: "a@1.1.0", want: forge.Release{Notes: "- A feature", Backport: true}},
		{name: "below a pre-release", tags: "a@2.0.0-rc.0=side", group: "a@1.1.0", want: forge.Release{Notes: "- A feature"}},
		{name: "group", group: "b@1.1.0 a@1.1.0", want: forge.Release{Notes: "## `b@1.1.0`\n\n## `a@1.1.0`\n\n- A feature"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			group := scenario{tags: c.tags}.open(t).taggedVersions(c.group)
			c.want.Tag = group[0].Tag
			c.want.Title = group[0].Tag
			expect(t, forgeRelease(group, bodies), c.want)
		})
	}
}
