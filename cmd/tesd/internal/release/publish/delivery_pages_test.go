package publish

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/forge"
)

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
		{"independent", scenario{}, "b@1.1.0 a@1.1.0", "a@1.1.0; b@1.1.0"},
		{"group", scenario{settings: group}, "b@1.1.0 a@1.1.0", "a@1.1.0 b@1.1.0"},
		{"closest to the root first", scenario{settings: group, files: deeperA}, "a@1.1.0 b@1.1.0", "b@1.1.0 a@1.1.0"},
		{"group with one tag", scenario{settings: group + "\ntag: v{version}"}, "a@1.1.0 b@1.1.0", "v1.1.0"},
		{"group with two versions", scenario{settings: group}, "a@1.1.0 b@1.2.0", "a@1.1.0; b@1.2.0"},
		{"linked", scenario{files: linked}, "a@1.1.0 b@1.1.0", "a@1.1.0; b@1.1.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			groups := groupTags(c.open(t).taggedVersions(c.versions))
			expect(t, describe(groups, "; ", describeTags), c.want)
		})
	}
}

func TestForgeRelease(t *testing.T) {
	bodies := map[string]string{"a@1.1.0": "- A feature"}
	for _, c := range []struct {
		name, tags, group string
		want              forge.Release // without the tag and the title, which are the first of the group
	}{
		{"the highest version", "a@1.1.0=head", "a@1.1.0", forge.Release{Notes: "- A feature"}},
		{"pre-release", "", "a@1.1.0-rc.0", forge.Release{Prerelease: true}},
		{"backport", "a@2.0.0=side", "a@1.1.0", forge.Release{Notes: "- A feature", Backport: true}},
		{"below a pre-release", "a@2.0.0-rc.0=side", "a@1.1.0", forge.Release{Notes: "- A feature"}},
		{"group", "", "b@1.1.0 a@1.1.0", forge.Release{Notes: "## `b@1.1.0`\n\n## `a@1.1.0`\n\n- A feature"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			group := scenario{tags: c.tags}.open(t).taggedVersions(c.group)
			c.want.Tag = group[0].Tag
			c.want.Title = group[0].Tag
			expect(t, forgeRelease(group, bodies), c.want)
		})
	}
}
