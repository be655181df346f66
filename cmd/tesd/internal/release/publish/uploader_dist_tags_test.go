package publish

import (
	"cmp"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestCommandMustPassDistTag checks that an upload command is refused if a version needs a dist-tag
// which the command may not pass on. By default, the run releases a@1.1.0-rc.0. TestPassesDistTag
// in package upload has the ways to read a command.
func TestCommandMustPassDistTag(t *testing.T) {
	const (
		refusal   = "must pass the dist-tag rc for a@1.1.0-rc.0,"
		different = "the npm packages need different dist-tags (rc for a@1.1.0-rc.0)"
		advised   = "pnpm publish ${TESD_DIST_TAG:+--tag $TESD_DIST_TAG}"
	)
	repo := newRepository(t)
	mixed := scenario{args: "a=1.1.0-rc.0 b=minor"}
	withField := func(field string) scenario {
		return scenario{files: map[string]string{"a/package.json": `{"name": "a", "version": "1.0.0", ` + field + `}`}}
	}
	withScript := withField(`"scripts": {"up": "npm publish"}`)
	for _, c := range []struct {
		name, command, env string
		script             string // one more argument
		each, setsDistTags bool
		scenario
		want string // a part of the error, or "" for none
	}{
		{name: "npm", command: "npm publish"},
		{name: "pnpm", command: "pnpm publish", want: "Give tesd this command instead: -- sh -c '" + advised + "'"},
		{name: "the advice", command: "sh -c", script: advised},
		{name: "a shell with options", command: "/bin/bash -eo pipefail -c", script: "npm publish"},
		{name: "no whole command as advice", command: "npm run release", want: "Give the tool that publishes the flag"},
		{name: "the manifest asks for latest", command: "npm publish", scenario: withField(`"publishConfig": {"tag": "latest"}`), want: refusal},
		{name: "the user asks for latest", command: "pnpm publish", env: "npm_config_tag=latest", want: refusal},
		{name: "the user asks for another", command: "pnpm publish", env: "npm_config_tag=next", want: "dist-tag next for a@1.1.0-rc.0"},
		{name: "a hotfix", command: "pnpm publish", args: "a=patch", tags: "a@2.0.0=side", want: "backport for a@1.0.1"},
		{name: "a member's script with --each", command: "npm run up", each: true, scenario: withScript},
		{name: "the root lacks that script", command: "npm run up", scenario: withScript, want: refusal},

		{name: "no command"},
		{name: "true", command: "true"},
		{name: "the setting", command: "./release.sh", setsDistTags: true},
		{name: "a final version", command: "pnpm publish", args: "a=minor"},
		{name: "a private package", command: "pnpm publish", settings: "packages: {a: {private: true}}"},
		{
			name: "another ecosystem", command: "cargo publish",
			args: "c=1.1.0-rc.0", files: map[string]string{"Cargo.toml": "[package]\nname = 'c'\nversion = '1.0.0'\n"},
		},

		{name: "mixed", command: "npm publish", scenario: mixed, want: different},
		{name: "mixed, with the advice", command: "sh -c", script: advised, scenario: mixed, want: different},
		{name: "mixed, with a literal dist-tag", command: "pnpm -r publish --tag next", scenario: mixed, want: different},
		{name: "mixed, with true", command: "true", scenario: mixed},
		{name: "mixed, with the setting", command: "./release.sh", setsDistTags: true, scenario: mixed},
		{name: "mixed, with --each", command: "npm publish", each: true, scenario: mixed},
		{
			name: "--each names all packages", command: "bun publish", each: true,
			args: "a=1.1.0-rc.0 b=patch", tags: "b@2.0.0=side",
			want: refusal + " or it can move \"latest\".\nthe upload command must pass the dist-tag backport for b@1.0.1,",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.args = cmp.Or(c.args, "a=1.1.0-rc.0")
			f := c.open(t)
			releases := f.decide(t).Releases
			f.checkout.Repo = repo.open(t, strings.Fields(c.env)...)
			u := f.uploader(c.command)
			if c.script != "" {
				u.args = append(u.args, c.script)
			}
			u.each, u.setsDistTags = c.each, c.setsDistTags

			expectError(t, u.checkDistTags(releases), c.want)
		})
	}
}

// TestScriptMustPassDistTag checks the same for the setting "upload" of a package.
func TestScriptMustPassDistTag(t *testing.T) {
	repo := newRepository(t)
	for _, c := range []struct {
		name, script, args, snapshot string
		setsDistTags                 bool
		want                         string // a part of the error, or "" for none
	}{
		{
			name: "a pre-release", script: "pnpm publish", args: "a=1.1.0-rc.0",
			want: "Set packages.a.upload in tesd.yaml to: pnpm publish ${TESD_DIST_TAG:+--tag $TESD_DIST_TAG}",
		},
		{name: "the advice", script: "pnpm publish " + upload.DistTagFlag, args: "a=1.1.0-rc.0 b=minor"},
		{name: "the setting", script: "pnpm publish", args: "a=1.1.0-rc.0", setsDistTags: true},
		{name: "only another package needs one", script: "pnpm publish", args: "a=minor b=1.1.0-rc.0"},
		{name: "a snapshot", script: "pnpm publish", args: "a=minor", snapshot: "canary", want: "dist-tag canary for a@1.1.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{args: c.args, settings: "packages: {a: {upload: '" + c.script + "'}}"}.open(t)
			releases := f.decide(t).Releases
			f.checkout.Repo = repo.open(t)
			m := &packageManagers{checkout: f.checkout, snapshot: c.snapshot, setsDistTags: c.setsDistTags}

			expectError(t, m.checkDistTags(releases), c.want)
		})
	}
}
