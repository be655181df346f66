package convert_test

import "testing"

// TestConvertReleasePlz checks that the settings of release-plz become those of tesd, and that any without an
// equivalent are reported.
//
// A setting after "# " is only a suggestion.
func TestConvertReleasePlz(t *testing.T) {
	crates := map[string]string{
		"Cargo.toml":   "[workspace]\nmembers = ['a', 'b', 'c']\n",
		"a/Cargo.toml": "[package]\nname = 'a'\nversion = '1.2.0'\n",
		"b/Cargo.toml": "[package]\nname = 'b'\nversion = '1.2.0'\n",
		"c/Cargo.toml": "[package]\nname = 'c'\nversion = '1.5.0'\n",
	}
	runConversions(t, "release-plz.toml", crates, []conversionTest{{
		name: "defaults",
		file: "[workspace]\nrelease = true\npublish = true\nchangelog_update = true\ngit_tag_enable = true\nfeatures_always_increment_minor = true\n",
	}, {
		name: "tags with an exception",
		file: "[workspace]\ngit_tag_name = '{{ package }}-v{{ version }}'\n[[package]]\nname = 'c'\ngit_tag_name = 'v{{version}}'\n",
		want: []string{`tag: "{name}-v{version}"`, `packages.c.tag: "v{version}"`},
	}, {
		name: "tags for one crate",
		file: "[workspace]\ngit_tag_enable = false\n[[package]]\nname = 'c'\ngit_tag_enable = true\ngit_tag_name = 'v{{ version }}'\n",
		want: []string{"tag: false", `packages.c.tag: "v{version}"`},
	}, {
		name:        "existing tags win",
		file:        "[workspace]\ngit_tag_enable = false\n",
		tags:        []string{"a@1.2.0"},
		want:        []string{"packages.b.tag: false", "packages.c.tag: false"},
		unconverted: []string{"workspace.git_tag_enable is not converted: a was released with the tag a@1.2.0"},
	}, {
		name: "one format for different versions",
		file: "[workspace]\ngit_tag_name = 'v{{ version }}'\n",
		unconverted: []string{`workspace.git_tag_name is not converted: a and b would both have the tags "v{version}"; ` +
			`give another format, such as "{name}@{version}", to the one that has no such tags yet, in packages.ID.tag, or put both into one of the groups`},
	}, {
		name:       "other ecosystems keep their tags",
		file:       "[workspace]\ngit_tag_name = '{{ package }}/{{ version }}'\n",
		otherFiles: map[string]string{"package.json": `{"name": "js", "version": "1.0.0"}`},
		want:       []string{`packages.a.tag: "{name}/{version}"`, `packages.b.tag: "{name}/{version}"`, `packages.c.tag: "{name}/{version}"`},
	}, {
		name: "only some are released",
		file: "[workspace]\nrelease = false\n[[package]]\nname = 'a'\nrelease = true\npublish = false\n",
		want: []string{"packages.a.private: true", "packages.b.release: false", "packages.c.release: false"},
	}, {
		name: "group",
		file: "[[package]]\nname = 'a'\nversion_group = 'g'\n[[package]]\nname = 'b'\nversion_group = 'g'\n",
		want: []string{"groups: [[a, b]]"},
	}, {
		name: "group that has drifted apart",
		file: "[[package]]\nname = 'a'\nversion_group = 'g'\n[[package]]\nname = 'c'\nversion_group = 'g'\n",
		want: []string{"# groups: [[a, c]]"},
	}, {
		name: "changelogs",
		file: "[workspace]\nchangelog_update = false\n[[package]]\nname = 'a'\nchangelog_update = true\nchangelog_path = './CHANGELOG.md'\n",
		want: []string{"changelog: false", "packages.a.changelog: CHANGELOG.md"},
	}, {
		name:        "changelog outside the checkout",
		file:        "[[package]]\nname = 'a'\nchangelog_path = '../CHANGELOG.md'\n",
		unconverted: []string{`package.a.changelog_path is not converted: "../CHANGELOG.md" is outside the checkout; paths are relative to tesd.yaml`},
	}, {
		name: "levels",
		file: "[workspace]\nfeatures_always_increment_minor = false\ncustom_minor_increment_regex = '^minor|^enhancement'\nrelease_commits = '^(feat|fix|docs|minor|enhancement)[(:]'\n",
		want: []string{
			"commits.below-1.0.feat: patch", "commits.types.minor: minor", "commits.types.enhancement: minor", "commits.types.docs: patch",
			"commits.types.perf: none", "commits.types.revert: none", "commits.types.deps: none",
		},
	}, {
		// The file is empty. By default, release-plz makes a feature a patch below 1.0, whereas tesd does not.
		name:       "default below 1.0",
		otherFiles: map[string]string{"c/Cargo.toml": "[package]\nname = 'c'\nversion = '0.5.0'\n"},
		want:       []string{"commits.below-1.0.feat: patch"},
	}, {
		name:        "level of one crate",
		file:        "[[package]]\nname = 'a'\nfeatures_always_increment_minor = false\n",
		unconverted: []string{"package.a.features_always_increment_minor is not converted: it differs between packages, and tesd has one such setting for all"},
	}, {
		name: "sections",
		file: `[changelog]
commit_parsers = [
  { message = "^feat", group = "<!-- 0 -->added" }, { message = "^fix", group = "Bug Fixes" }, { message = "^fix", group = "Late" },
  { message = "^doc", group = "Documentation" }, { message = "^chore", skip = true }, { message = "^perf", skip = true },
  { body = "security", group = "Security" }, { message = "^.*: add", group = "Added" }, { message = "^.*", group = "other" },
]`,
		want: []string{"commits.sections.feat: Added", "commits.sections.docs: Documentation", "commits.sections.*: Other", "commits.types.chore: none"},
		unconverted: []string{
			"changelog.commit_parsers[6] has no equivalent",
			"changelog.commit_parsers[7].message is not converted: the pattern is more than a list of commit types",
			"changelog.commit_parsers[5] is not converted: tesd lists every commit that starts a release",
		},
	}, {
		name: "repository and message",
		file: "[workspace]\nrepo_url = 'https://git.example/acme/ui.git'\npr_name = 'release v{{ version }}'\n",
		want: []string{"repository: https://git.example/acme/ui", `commit-message: "release v{version}"`},
	}, {
		name: "no equivalent",
		file: "[workspace]\nsemver_check = false\npr_name = '{% if package %}x{% endif %}'\n[[package]]\nname = 'gone'\n[[package]]\nname = 'a'\npublish_features = ['x']\n[changelog]\ntrim = true\n",
		unconverted: []string{
			"package.gone is not converted: the checkout has no such crate", "workspace.pr_name is not converted: tesd has no conditions or filters in templates",
			"workspace.semver_check has no equivalent", "package.a.publish_features has no equivalent", "changelog.trim has no equivalent",
		},
	}})
}
