package publish

import (
	"cmp"
	"strings"
	"testing"
)

// TestExplainDistTags checks when an upload command gets a warning about its dist-tags, when it
// gets a plain line, and when it gets neither. By default, the run releases a@1.1.0-rc.0.
func TestExplainDistTags(t *testing.T) {
	const (
		line         = "the upload command must use the dist-tag rc for a@1.1.0-rc.0,"
		warning      = "warning: " + line
		mixed        = "a=1.1.0-rc.0 b=minor"
		mixedLine    = "the npm packages need different dist-tags (rc for a@1.1.0-rc.0)"
		mixedWarning = "warning: " + mixedLine
		advised      = "sh -c yarn npm publish ${npm_config_tag:+--tag $npm_config_tag}"
	)
	repo := newRepository(t)
	withTag := func(tag string) map[string]string {
		return map[string]string{"a/package.json": `{"name": "a", "version": "1.0.0", "publishConfig": {"tag": "` + tag + `"}}`}
	}
	for _, c := range []struct {
		name, command, env string
		each               bool
		scenario
		want string // the start of the only message, or "" for none
	}{
		{name: "npm", command: "npm publish", want: line},
		{name: "an unknown script", command: "./release.sh", want: line},
		{name: "Yarn only builds", command: "sh -c yarn build && npm publish", want: line},
		{name: "a script that Yarn runs", command: "yarn publish:all", want: line},
		{name: "Yarn 1", command: "yarn publish", want: warning},
		{name: "Yarn 4", command: "yarn workspaces foreach -A npm publish --access public", want: warning},
		{name: "Bun", command: "bun publish", want: warning},
		{name: "Changesets", command: "pnpm changeset publish", want: warning},
		{name: "Changesets by its package", command: "npx @changesets/cli@2 publish", want: warning},
		{name: "the manifest asks for latest", command: "npm publish", scenario: scenario{files: withTag("latest")}, want: warning},
		{
			name: "one line for --each", command: "npm publish", each: true,
			scenario: scenario{args: "a=1.1.0-rc.0 b=patch", tags: "b@2.0.0=side"},
			want:     "the upload command must use the dist-tag rc for a@1.1.0-rc.0 and backport for b@1.0.1,",
		},

		{name: "no command"},
		{name: "a final version", command: "yarn publish", scenario: scenario{args: "a=minor"}},
		{name: "a private package", command: "yarn publish", scenario: scenario{settings: "packages: {a: {private: true}}"}},
		{name: "a flag", command: "yarn publish --tag next"},
		{name: "Lerna's flag", command: "yarn lerna publish --dist-tag=next"},
		{name: "the advice", command: advised},
		{name: "the user's variable", command: "yarn publish", env: "npm_config_tag=next"},

		{name: "mixed", command: "pnpm -r publish", scenario: scenario{args: mixed}, want: mixedWarning},
		{name: "mixed, and the command reads the variable", command: advised, scenario: scenario{args: mixed}, want: mixedWarning},
		{name: "mixed, with a flag", command: "pnpm -r publish --tag next", scenario: scenario{args: mixed}, want: mixedLine},
		{name: "mixed, and the command sets the variable", command: "env npm_config_tag=next npm publish", scenario: scenario{args: mixed}, want: mixedLine},
		{name: "mixed, with a setting", command: "npm publish", scenario: scenario{args: mixed, files: withTag("next")}, want: mixedLine},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.args = cmp.Or(c.args, "a=1.1.0-rc.0")
			f := c.open(t)
			releases := f.decide(t).Releases
			f.checkout.Repo = repo.open(t, strings.Fields(c.env)...)
			u := f.uploader(c.command)
			u.each = c.each
			f.printed = nil

			u.explainDistTags(releases)

			if c.want == "" {
				expect(t, strings.Join(f.printed, "\n"), "")
			} else if len(f.printed) != 1 || !strings.HasPrefix(f.printed[0], c.want) {
				t.Errorf("got %q, want one message that starts with %q", f.printed, c.want)
			}
		})
	}
}
