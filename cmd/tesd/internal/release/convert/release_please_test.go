package convert_test

import "testing"

// TestConvertReleasePlease checks that the settings of release-please become those of tesd, and that any without an
// equivalent are reported. The workspace has @acme/core, @acme/ui and the private site, all at 1.2.0. A setting after
// "# " is only a suggestion.
func TestConvertReleasePlease(t *testing.T) {
	const all = `"packages": {"packages/core": {}, "packages/ui": {}, "packages/site": {}}}`
	runConversions(t, "release-please-config.json", npmToConvert(), []conversionTest{{
		name: "defaults",
		file: `{"release-type": "node", "bump-minor-pre-major": true, "changelog-path": "CHANGELOG.md", "plugins": ["node-workspace"], ` + all,
	}, {
		name: "tags with an exception",
		file: `{"tag-separator": "@", "include-v-in-tag": false, "packages": {"packages/core": {}, "packages/ui": {"component": "web"}, "packages/site": {}}}`,
		want: []string{`tag: "{unscoped}@{version}"`, `packages.@acme/ui.tag: "web@{version}"`},
	}, {
		name: "empty name",
		file: `{"packages": {"packages/core": {"package-name": ""}, "packages/ui": {}, "packages/site": {}}}`,
		want: []string{`packages.@acme/core.tag: "v{version}"`},
	}, {
		name: "linked versions",
		file: `{"plugins": [{"type": "linked-versions", "groupName": "g", "components": ["ui", "core", "gone"]}, "sentence-case"], ` + all,
		want: []string{`groups: [["@acme/core", "@acme/ui"]]`},
		unconverted: []string{
			"plugins[0].components[2] is not converted: no package has the component gone", "plugins[1] (sentence-case) has no equivalent",
		},
	}, {
		name: "changelogs",
		file: `{"changelog-path": "docs/NEWS.md", "packages": {"packages/core": {}, "packages/ui": {}, "packages/site": {"changelog-path": "/SITE.md"}}}`,
		want: []string{`changelog: "{dir}/docs/NEWS.md"`, "packages.site.changelog: SITE.md"},
	}, {
		name: "below 1.0",
		file: `{"bump-minor-pre-major": false, "bump-patch-for-minor-pre-major": true, ` + all,
		want: []string{"commits.below-1.0.breaking: major", "commits.below-1.0.feat: patch"},
	}, {
		// By default, release-please takes a breaking change of 0.2.0 to 1.0.0, whereas tesd does not.
		name:       "default below 1.0",
		file:       `{` + all,
		otherFiles: map[string]string{"packages/ui/package.json": `{"name": "@acme/ui", "version": "0.2.0"}`},
		want:       []string{"commits.below-1.0.breaking: major"},
	}, {
		// Leaving core out is only suggested, because its tag shows that it has been released.
		name: "unlisted packages",
		file: `{"packages": {"packages/ui": {}}}`,
		tags: []string{"@acme/core@1.2.0"},
		want: []string{"# packages.@acme/core.release: false", "packages.site.release: false"},
	}, {
		name:       "unlisted member of a group",
		file:       `{"packages": {"packages/ui": {}}}`,
		otherFiles: map[string]string{"tesd.yaml": `groups: [["@acme/*"]]`},
		want:       []string{"packages.site.release: false"},
	}, {
		name: "always a patch",
		file: `{"versioning": "always-bump-patch", "bump-minor-pre-major": false, ` + all,
		want: []string{"commits.types.breaking: patch", "commits.types.feat: patch", "commits.below-1.0.breaking: patch"},
	}, {
		name: "sections",
		file: `{"changelog-sections": [{"type": "feat", "section": "Features"}, {"type": "fix", "section": "Fixes"}, {"type": "docs", "section": "Manual"},
			{"type": "perf", "section": "Speed", "hidden": true}, {"type": "chore", "section": "Chores", "hidden": true}], ` + all,
		want: []string{"commits.sections.fix: Fixes", "commits.types.docs: patch", "commits.sections.docs: Manual", "commits.types.perf: none"},
	}, {
		name: "baselines",
		file: `{"bootstrap-sha": "` + convertedCommit + `", ` + all,
		otherFiles: map[string]string{
			".release-please-manifest.json": `{"packages/core": "1.2.0", "packages/ui": "1.2.0", "packages/site": "0.0.0"}`,
		},
		tags: []string{"@acme/core@1.1.0"},
		want: []string{
			`packages.@acme/ui.baseline: {version: "1.2.0", commit: "` + convertedCommit + `"}`, `packages.site.baseline: {commit: "` + convertedCommit + `"}`,
		},
	}, {
		name: "no equivalent",
		file: `{"draft": true, "bootstrap-sha": "abcdef0", "group-pull-request-title-pattern": "release ${branch}", "packages": {"gone": {}, "packages/ui": {"release-as": "2.0.0"}},
			"separate-pull-requests": false}`,
		want: []string{"packages.@acme/core.release: false", "packages.site.release: false"},
		unconverted: []string{
			`packages["gone"] is not converted: tesd finds no package in that folder`,
			"group-pull-request-title-pattern is not converted: the subject of a release commit can have only versions as placeholders",
			"bootstrap-sha is not converted: HEAD does not contain that commit",
			"draft has no equivalent", "separate-pull-requests has no equivalent", `packages["packages/ui"].release-as has no equivalent`,
		},
	}, {
		name: "excluded paths",
		file: `{"packages": {"packages/ui": {"exclude-paths": ["packages/ui/docs/", "packages/core"]}, "packages/core": {}, "packages/site": {}}}`,
		want: []string{`packages.@acme/ui.paths: ["!packages/ui/docs/**"]`},
	}})
}

// TestConvertReleasePleaseForOnePackage checks that the tags, title and extra files of release-please are converted for
// a single package. An extra file becomes an entry of copies if tesd can find the version in it.
func TestConvertReleasePleaseForOnePackage(t *testing.T) {
	checkout := map[string]string{
		"package.json": `{"name": "app", "version": "1.2.0"}`,
		"chart.yaml":   "version: 1.2.0\nimages:\n  - tag: v1.2.0\nname: app\n",
		"app.xml":      "<app><version>1.2.0</version></app>",
		"version.txt":  "1.2.0\n",
		"a.js":         "v = '1.2.0' // x-release-please-version\nw = '1.2.0' // x-release-please-version\nm = 1 // x-release-please-major\n",
		"README.md":    "<!-- x-release-please-start-version -->\nget app@1.2.0\n<!-- x-release-please-end -->\nsince 1.0.0\n",
		"twice.md":     "x-release-please-start-version\n1.2.0\nx-release-please-end\n1.0.0\n",
	}
	runConversions(t, "release-please-config.json", checkout, []conversionTest{{
		name: "plain tags",
		file: `{"packages": {".": {"include-component-in-tag": false}}}`,
	}, {
		name: "tags without v",
		file: `{"include-v-in-tag": false, "packages": {".": {"release-type": "simple"}}}`,
		want: []string{`tag: "{version}"`},
	}, {
		name: "title",
		file: `{"pull-request-title-pattern": "chore: release${component} ${version}", "packages": {".": {}}}`,
		want: []string{`commit-message: "chore: release {versions}"`},
	}, {
		name: "keys",
		file: `{"packages": {".": {"version-file": "version.txt", "extra-files": ["chart.yaml", "package.json",
			{"type": "yaml", "path": "chart.yaml", "jsonpath": "$.images[0]['tag']"}, {"type": "xml", "path": "app.xml", "xpath": "//app/version"}]}}}`,
		want: []string{
			`packages.app.copies: [{path: version.txt, pattern: "{version}"}]`, "packages.app.copies: [{path: chart.yaml, key: version}]",
			"packages.app.copies: [{path: chart.yaml, key: images.0.tag}]", "packages.app.copies: [{path: app.xml, key: app.version}]",
		},
	}, {
		name: "markers",
		file: `{"packages": {".": {"extra-files": ["a.js", {"type": "generic", "path": "/README.md"}]}}}`,
		want: []string{
			`packages.app.copies: [{path: a.js, pattern: "{version}.*x-release-please-version", all: true}]`,
			`packages.app.copies: [{path: a.js, pattern: '\b{version}\b.*x-release-please-major', format: "{major}"}]`,
			`packages.app.copies: [{path: README.md, pattern: "(?m)^get app@{version}$"}]`,
		},
	}, {
		name:       "a copy that tesd.yaml has",
		file:       `{"packages": {".": {"extra-files": ["README.md"]}}}`,
		otherFiles: map[string]string{"tesd.yaml": "packages: {app: {copies: [{path: README.md, pattern: 'app@{version}'}]}}"},
	}, {
		name: "files without an equivalent",
		file: `{"extra-files": ["gone.txt", "version.txt", "twice.md", {"type": "yaml", "path": "chart.yaml", "jsonpath": "$.name"},
			{"type": "yaml", "path": "chart.yaml", "jsonpath": "$.images[*].tag"}, {"type": "generic", "path": "*.js", "glob": true}], "packages": {".": {}}}`,
		unconverted: []string{
			"extra-files[0] is not converted: gone.txt cannot be read",
			"extra-files[1] is not converted: version.txt has no marked version",
			"extra-files[2] is not converted: no pattern finds only the versions in the marked blocks of twice.md",
			"extra-files[3] is not converted: chart.yaml:4 has something other than a whole version",
			"extra-files[4] is not converted: a key cannot have filters or wildcards",
			"extra-files[5] is not converted: a copy names one file, and not a pattern",
		},
	}})
}
