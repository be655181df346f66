package convert_test

import "testing"

// TestConvertLerna checks that the settings of Lerna become those of tesd, and that any without an equivalent are
// reported. The workspace has @acme/core, @acme/ui and the private site, all at 1.2.0.
//
// A case without want expects no settings, because tesd's defaults fit, or tesd.yaml or Changesets takes precedence.
func TestConvertLerna(t *testing.T) {
	const fixedMode = "in fixed mode, Lerna releases only the changed packages and their dependents, but tesd releases all packages each time"
	runConversions(t, "lerna.json", npmToConvert(), []conversionTest{{
		name: "defaults",
		file: `{"$schema": "x", "version": "independent", "npmClient": "pnpm", "command": {"run": {"stream": true}, "version": {"conventionalCommits": true}}}`,
	}, {
		name:        "shared version",
		file:        `{"version": "1.2.0", "message": "chore: publish %s (%v)"}`,
		want:        []string{`tag: "v{version}"`, `commit-message: "chore: publish v{version} ({version})"`},
		unconverted: []string{fixedMode},
	}, {
		name:        "shared version, and every package is released",
		file:        `{"version": "1.2.0", "command": {"version": {"forcePublish": true}}}`,
		want:        []string{`tag: "v{version}"`},
		unconverted: []string{"command.version.forcePublish has no equivalent"},
	}, {
		name:        "empty tag prefix",
		file:        `{"version": "1.2.0", "tagVersionPrefix": "", "message": "publish %s"}`,
		want:        []string{`tag: "{version}"`, `commit-message: "publish {version}"`},
		unconverted: []string{fixedMode},
	}, {
		name: "tag separator",
		file: `{"version": "independent", "tagVersionSeparator": "__"}`,
		want: []string{`tag: "{name}__{version}"`},
	}, {
		name: "neither tags nor changelogs nor private packages",
		file: `{"version": "independent", "command": {"version": {"gitTagVersion": false, "changelog": false, "private": false}}}`,
		want: []string{"packages.site.release: false", "tag: false", "changelog: false"},
	}, {
		name: "the command version wins",
		file: `{"version": "independent", "allowBranch": "a", "command": {"publish": {"allowBranch": "b"}, "version": {"allowBranch": ["main", "release/*"]}}}`,
		want: []string{`branches: [main, "release/*"]`},
	}, {
		name:        "ignored changes",
		file:        `{"version": "independent", "ignoreChanges": ["*.md", "**/__tests__/**", "*.@(a|b)"]}`,
		want:        []string{`paths: ["!**/*.md"]`, `paths: ["!**/__tests__/**"]`},
		unconverted: []string{"ignoreChanges[2] is not converted: tesd has no patterns like *.@(a|b)"},
	}, {
		name: "no equivalent",
		file: `{"version": "independent", "changelog": {"repo": "a/b"}, "command": {"publish": {"registry": "x", "message": "{name}"}, "version": {"exact": true}}}`,
		unconverted: []string{
			"changelog has no equivalent", "command.publish.message is not converted: the text has the unknown placeholder {name}; use {versions} or {version}",
			"command.version.exact has no equivalent", "command.publish.registry has no equivalent",
		},
	}, {
		name:       "tesd.yaml wins",
		file:       `{"version": "independent", "tagVersionSeparator": "__", "allowBranch": "a"}`,
		otherFiles: map[string]string{"tesd.yaml": "tag: '{name}/{version}'\nbranches: [b]\n"},
	}, {
		name:       "beside Changesets",
		file:       `{"version": "1.2.0", "allowBranch": "a"}`,
		otherFiles: map[string]string{".changeset/config.json": "{}"},
	}, {
		name:       "uploads beside Changesets",
		file:       `{"command": {"publish": {"registry": "x"}}}`,
		otherFiles: map[string]string{".changeset/config.json": "{}"},
		unconverted: []string{
			"command.publish.registry is not converted: tesd does not read the settings of Lerna",
		},
	}})
}
