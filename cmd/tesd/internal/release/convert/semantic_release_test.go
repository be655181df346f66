package convert_test

import (
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/convert"
)

// TestConvertListsAnInvalidReleaserc checks that a .releaserc that cannot be parsed is reported as unconverted, without
// an error.
func TestConvertListsAnInvalidReleaserc(t *testing.T) {
	files := map[string]string{"package.json": `{"name": "kelp", "version": "1.0.0"}`, ".releaserc": "{ // comment\n"}
	conversion, err := convert.Settings(projectToConvert(t, files, nil))
	settings, unconverted := conversion.Settings, conversion.Unconverted
	if err != nil || settings != nil || len(unconverted) != 1 || !strings.Contains(unconverted[0], ".releaserc:") {
		t.Errorf("got %v, %q, %v; want only a line that names the file", settings, unconverted, err)
	}
}

// TestConvertSemanticRelease checks that the settings of semantic-release become those of tesd, and that any without an
// equivalent are reported.
//
// A missing plugin also has a meaning: without the one for changelogs, tesd starts no changelog, and without the one for git, a
// package that has tags takes its version from them. The default plugins include neither.
func TestConvertSemanticRelease(t *testing.T) {
	const usual = `"@semantic-release/changelog", "@semantic-release/npm", "@semantic-release/git", "@semantic-release/github"`
	one := map[string]string{"package.json": `{"name": "kelp", "version": "1.0.0"}`}
	runConversions(t, ".releaserc.json", one, []conversionTest{{
		name: "defaults",
		file: `{}`,
		tags: []string{"v1.1.0"},
		want: []string{`branches: [main, master, "*.x"]`, "publish.preid.alpha: alpha", "publish.preid.beta: beta", "changelog: false", "version-from: tags"},
	}, {
		name: "branches",
		file: `{"plugins": [` + usual + `], "branches": ["+([0-9])?(.{+([0-9]),x}).x", "main", "next", {"name": "beta", "prerelease": true},
			{"name": "try/*", "prerelease": "rc", "channel": "try"}, {"name": "old", "range": "1.x"}, "@(a|b)"]}`,
		want: []string{"publish.preid.beta: beta", "publish.preid.try/*: rc", `branches: ["*.x", main, old]`},
		unconverted: []string{
			"branches[2] is not converted: tesd has no channels for final versions; to release pre-releases from next, add it to publish.preid",
			"branches[4].channel has no equivalent", "branches[5].range has no equivalent", "branches[6] is not converted: tesd has no patterns like @(a|b)",
		},
	}, {
		name: "plugins",
		file: `{"branches": "main", "tagFormat": "kelp-${version}", "plugins": [
			["@semantic-release/commit-analyzer", {"preset": "angular", "releaseRules": [
				{"type": "docs", "release": "patch"}, {"type": "perf", "release": false}, {"type": "chore", "scope": "deps", "release": "patch"}]}],
			["@semantic-release/release-notes-generator", {"presetConfig": {"types": [{"type": "docs", "section": "Manual"}, {"type": "ci", "section": "CI", "hidden": true}]}}],
			["@semantic-release/changelog", {"changelogFile": "docs/NEWS.md"}],
			["@semantic-release/npm", {"npmPublish": false}],
			["@semantic-release/exec", {"prepareCmd": "./stamp ${nextRelease.version}", "successCmd": "./tell"}],
			{"path": "@semantic-release/git", "assets": ["a"], "message": "release ${nextRelease.version} [skip ci]\n\n${nextRelease.notes}"},
			["@semantic-release/github", {"draftRelease": true, "assets": ["b"]}], "semantic-release-slack-bot"]}`,
		want: []string{
			"branches: [main]", `tag: "kelp-{version}"`, "commits.types.docs: patch", "commits.types.perf: none", "commits.sections.docs: Manual",
			"changelog: docs/NEWS.md", "packages.kelp.upload: false", `prepare: "./stamp ${TESD_VERSION}"`,
			`commit-message: "release {version} [skip ci]"`, "forge-releases: draft",
		},
		unconverted: []string{
			"plugins[0][1].releaseRules[2] is not converted: in tesd, only the type of a commit decides", "plugins[4][1].successCmd has no equivalent",
			"plugins[5].assets is not converted: tesd commits every change of a release, including those of prepare, except in files that git ignores",
			"plugins[6][1].assets has no equivalent", "plugins[7] (semantic-release-slack-bot) has no equivalent",
		},
	}, {
		name: "no forge",
		file: `{"branches": ["main"], "plugins": ["@semantic-release/npm"]}`,
		tags: []string{"v1.0.0"},
		want: []string{"branches: [main]", "changelog: false", "forge-releases: false", "version-from: tags"},
	}, {
		name:        "no npm",
		file:        `{"branches": ["main"], "plugins": ["@semantic-release/git", "@semantic-release/github"]}`,
		want:        []string{"branches: [main]", "changelog: false", "packages.kelp.upload: false"},
		unconverted: []string{"plugins lacks the plugin npm, so tesd uploads nothing to npm; if another plugin did, remove upload: false"},
	}, {
		name:       "below 1.0",
		file:       `{"branches": ["main"], "plugins": [` + usual + `]}`,
		otherFiles: map[string]string{"package.json": `{"name": "kelp", "version": "0.4.0"}`},
		tags:       []string{"v0.4.0"},
		want:       []string{"branches: [main]", "commits.below-1.0.breaking: major"},
	}, {
		name:       "maintained changelog",
		file:       `{"branches": ["main"]}`,
		otherFiles: map[string]string{"CHANGELOG.md": "# Changes\n\n## 1.0.0\n\n- First\n"},
		tags:       []string{"v1.0.0"},
		want:       []string{"branches: [main]", "version-from: tags"},
	}, {
		name:       "complete settings",
		file:       `{}`,
		otherFiles: map[string]string{"tesd.yaml": "infer: false\n"},
	}, {
		name:        "shared settings can replace the defaults",
		file:        `{"extends": "@acme/release"}`,
		unconverted: []string{"extends has no equivalent"},
	}})

	// The settings can also be in YAML or in package.json. Settings in JavaScript are only reported.
	for name, text := range map[string]string{
		".releaserc":     "extends: x\nbranches:\n  - trunk\n",
		".releaserc.yml": "extends: x\nbranches: [trunk]\n",
	} {
		runConversions(t, name, one, []conversionTest{{name: name, file: text, want: []string{"branches: [trunk]"}, unconverted: []string{"extends has no equivalent"}}})
	}
	runConversions(t, "package.json", one, []conversionTest{{
		name: "in the manifest",
		file: `{"name": "kelp", "version": "1.0.0", "release": {"branches": ["trunk"]}}`,
		want: []string{"branches: [trunk]", "changelog: false"}, // no tag has the version
	}})
	runConversions(t, "release.config.js", one, []conversionTest{{
		name:        "code",
		file:        "export default {}",
		unconverted: []string{"release.config.js is code, which tesd does not run. To convert it, write its settings to .releaserc.json, remove \"infer: false\" from tesd.yaml, and run this command again"},
	}})
}
