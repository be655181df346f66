package upload_test

import (
	"cmp"
	"encoding/json"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestPlainCommands checks that a command is refused if its text shows that npm sends the member
// @co/a to the mirror, although the repository names another index.
func TestPlainCommands(t *testing.T) {
	useFakeManagers(t)
	const elsewhere = "npm would send @co/a to " + mirror
	for name, c := range map[string]struct {
		text    string
		dir     string  // in which it runs; the default is that of the member
		scripts scripts // of the member
		given   checkoutCase
		want    string // a part of the refusal
	}{
		"npm":                           {text: "npm publish", want: elsewhere},
		"flags":                         {text: `CI=1 npm publish . --access public '--otp=1'` + tagFlag + " > log", want: elsewhere},
		"staging":                       {text: "set -e\r\necho now\r\nnpm stage publish\r\n", want: elsewhere},
		"a script":                      {text: "npm run a", scripts: scripts{"a": "yarn b", "b": "npm publish"}, want: elsewhere},
		"after a script":                {text: "npm run a && npm publish", scripts: scripts{"a": "tsc"}, want: elsewhere},
		"after a pre-script":            {text: "npm run a", scripts: scripts{"prea": "tsc", "a": "npm publish"}, want: elsewhere},
		"after a missing script":        {text: "npm run a --if-present && npm publish", want: elsewhere},
		"after another member's script": {text: "npm run a -w b && npm publish -w @co/a", dir: ".", want: elsewhere},
		"all members":                   {text: "npm publish --workspaces", dir: ".", want: elsewhere},
		"a member by its name":          {text: "npm -w @co/a publish", dir: ".", want: elsewhere},
		"the script of a member":        {text: "npm run a -w ./p/a", dir: ".", scripts: scripts{"a": "npm publish"}, want: elsewhere},
		"a workspace of pnpm":           {text: "npm publish", given: checkoutCase{files: files{"pnpm-lock.yaml": ""}}, want: elsewhere},
		"a rerun":                       {text: "npm publish", given: checkoutCase{isSpent: true}, want: "pass its whole address with --index"},
		"only --index states one":       {text: "npm publish", given: checkoutCase{indexes: indexes{}, flags: []string{house}}, want: "no committed file"},
		"a scope beats the flag": {
			text: "npm publish --registry " + house, given: checkoutCase{files: files{"~/.npmrc": "@co:registry=" + mirror}}, want: elsewhere,
		},

		"the stated index":          {text: "npm publish", given: checkoutCase{files: files{".npmrc": "registry=" + house}}},
		"no statement":              {text: "npm publish", given: checkoutCase{indexes: indexes{}}},
		"a rerun with --index":      {text: "npm publish", given: checkoutCase{isSpent: true, flags: []string{mirror}}},
		"its own registry":          {text: "npm publish --registry " + house},
		"a registry for a script":   {text: "npm_config_registry=" + house + " npm run a", scripts: scripts{"a": "npm publish"}},
		"another program first":     {text: "./login && npm publish"},
		"the same in a script":      {text: "npm run a", scripts: scripts{"a": "./login && npm publish"}},
		"an archive":                {text: "npm publish a.tgz"},
		"an archive for a script":   {text: "npm run a -- a.tgz", scripts: scripts{"a": "npm publish"}},
		"flags in a variable":       {text: "npm publish $FLAGS"},
		"a dry run":                 {text: "npm publish --dry-run"},
		"only the root":             {text: "npm publish", dir: "."},
		"another member":            {text: "npm publish -w b", dir: "."},
		"a script that runs itself": {text: "npm run a", scripts: scripts{"a": "npm run a"}},
	} {
		t.Run(name, func(t *testing.T) {
			list, err := json.Marshal(c.scripts)
			must(t, err)
			if c.given.indexes == nil {
				c.given.indexes = indexes{house: {"@co/a"}}
			}
			c.given.environ = []string{"CONFIG_STATUS=1"} // tesd then reads the files
			b := c.given.open(t, files{
				"package.json": `{"private": true, "workspaces": ["p/*"]}`, ".npmrc": "registry=" + mirror,
				"p/a/package.json": packageWith(`"scripts": ` + string(list)),
			})
			own := upload.OwnUpload{Artifact: b.checkout.Artifacts[0], Command: b.checkout.OwnCommand(cmp.Or(c.dir, "p/a"), c.text)}

			err = b.checkout.LocatePlain(t.Context(), []upload.OwnUpload{own}, b.State)

			if c.want == "" {
				must(t, err)
			} else {
				wantError(t, err, c.want)
			}
		})
	}
}
