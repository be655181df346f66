package upload_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

const tagFlag = " ${TESD_DIST_TAG:+--tag $TESD_DIST_TAG}"

type scripts = map[string]string

func ownCommand(t *testing.T, text string, s scripts) *upload.OwnCommand {
	root := t.TempDir()
	manifest, err := json.Marshal(map[string]any{"scripts": s})
	must(t, err)
	writeFile(t, root, "a/package.json", string(manifest))
	return upload.Open(root, nil).OwnCommand("a", text)
}

// TestPassesDistTag checks that an own command is accepted only if its text shows that a version
// which needs a dist-tag cannot become "latest".
func TestPassesDistTag(t *testing.T) {
	changesets := scripts{"release": "changeset publish"}
	for name, c := range map[string]struct {
		text          string
		scripts       scripts
		asksForLatest bool // publishConfig.tag does
		want          bool
	}{
		"the advised flag":            {text: "pnpm publish" + tagFlag, want: true},
		"the variable without braces": {text: `./release.sh "$TESD_DIST_TAG"`, want: true},
		"a longer variable":           {text: "pnpm publish --tag $TESD_DIST_TAGS"},
		"the name without a dollar":   {text: "TESD_DIST_TAG=rc pnpm publish"},
		"the variable is only shown":  {text: "echo $TESD_DIST_TAG; pnpm publish"},
		"the variable in a comment":   {text: "# $TESD_DIST_TAG\npnpm publish"},
		"the variable goes to a file": {text: "echo tag=$TESD_DIST_TAG >> .npmrc; pnpm publish", want: true},

		"npm's variable":               {text: "yarn npm publish ${npm_config_tag:+--tag $npm_config_tag}", want: true},
		"Changesets with that":         {text: "changeset publish ${npm_config_tag:+--tag $npm_config_tag}"},
		"Changesets by its package":    {text: "npx @changesets/cli@2 publish --tag $npm_config_tag"},
		"Changesets with the new flag": {text: "changeset publish" + tagFlag, want: true},

		"npm":                           {text: "npm publish --access public", want: true},
		"npm for a member":              {text: "npm -w a publish", want: true},
		"npm stages":                    {text: "npm stage publish", want: true},
		"npm after a build":             {text: "yarn build && if true; then CI=1 npm \\\n publish; fi", want: true},
		"npm with latest":               {text: "npm publish --tag latest"},
		"npm with latest in a manifest": {text: "npm publish", asksForLatest: true},
		"npm with another variable":     {text: "NPM_CONFIG_TAG=latest npm publish"},
		"npm and then pnpm":             {text: "npm publish; pnpm publish"},
		"pnpm":                          {text: "pnpm -r publish"},
		"Yarn":                          {text: "yarn npm publish"},
		"Bun":                           {text: "bun publish"},
		"a file":                        {text: "./release.sh"},

		"a literal dist-tag":          {text: "pnpm publish --tag next", want: true},
		"it beats the manifest":       {text: "npm publish --tag='next'", asksForLatest: true, want: true},
		"Lerna's flag":                {text: "lerna publish --dist-tag=next", want: true},
		"latest in quotes":            {text: `pnpm publish --tag "latest"`},
		"latest comes last":           {text: "pnpm publish --tag next --tag latest"},
		"latest comes first":          {text: "pnpm publish --tag latest --tag next", want: true},
		"another variable":            {text: "pnpm publish --tag $CHANNEL"},
		"only one of two calls":       {text: "pnpm publish a --tag next && pnpm publish b"},
		"a call that is no publisher": {text: "./release.sh --tag next"},

		"a script with the flag":      {text: "pnpm release", scripts: scripts{"release": "changeset publish" + tagFlag}, want: true},
		"a script without it":         {text: "npm run release", scripts: changesets},
		"a script that runs npm":      {text: "yarn run release", scripts: scripts{"release": "npm run up", "up": "npm publish"}, want: true},
		"a script named publish":      {text: "npm run publish", scripts: scripts{"publish": "npm publish"}, want: true},
		"pnpm's publish is no script": {text: "pnpm publish", scripts: scripts{"publish": "npm publish"}},
		"the script's hook":           {text: "npm run release", scripts: scripts{"release": "npm publish", "postrelease": "bun publish"}},
		"a script that is not run":    {text: "pnpm publish", scripts: scripts{"release": "pnpm publish" + tagFlag}},
		"the flag in a comment":       {text: "pnpm publish # --tag rc, or $TESD_DIST_TAG"},
		"a script that runs itself":   {text: "npm run release", scripts: scripts{"release": "npm run release"}},
		"latest for a script":         {text: "npm run release -- --tag latest", scripts: scripts{"release": "npm publish"}},
		"npm run swallows the flag":   {text: "npm run release" + tagFlag, scripts: changesets},
		"npm run swallows a literal":  {text: "npm run publish --tag next"},
		"the flag after two dashes":   {text: "npm run release --" + tagFlag, scripts: changesets, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := ownCommand(t, c.text, c.scripts).PassesDistTag(c.asksForLatest); got != c.want {
				t.Errorf("%q with the scripts %q: got %t, want %t", c.text, c.scripts, got, c.want)
			}
		})
	}
}

// TestTakesFlag checks that tesd advises a whole command only if a flag at its end reaches the tool
// that publishes.
func TestTakesFlag(t *testing.T) {
	for text, want := range map[string]bool{
		"pnpm -r publish --access public": true,
		"yarn npm publish":                true,
		"npx changeset publish":           true,
		"npm run publish":                 false,
		"pnpm publish --tag latest":       false,
		"pnpm publish && git push":        false,
		"pnpm publish 'a b'":              false,
		"./release.sh":                    false,
	} {
		t.Run(text, func(t *testing.T) {
			if got := ownCommand(t, text, nil).TakesFlag(); got != want {
				t.Errorf("got %t, want %t", got, want)
			}
		})
	}
}

// TestVariablesOfOwnCommand checks that each tool gets the dist-tag in its own variable, except
// that Changesets must not see npm's once it has a flag.
func TestVariablesOfOwnCommand(t *testing.T) {
	const (
		all     = "TESD_DIST_TAG=rc pnpm_config_tag=rc npm_config_tag=rc NPM_CONFIG_TAG=rc"
		onlyNPM = "TESD_DIST_TAG=rc npm_config_tag=rc NPM_CONFIG_TAG=rc"
		emptied = "TESD_DIST_TAG=rc npm_config_tag= NPM_CONFIG_TAG="
	)
	for name, c := range map[string]struct {
		text, tag string
		scripts   scripts
		setByUser string // the name of a variable
		want      string
	}{
		"no dist-tag":                {text: "npm publish", want: "TESD_DIST_TAG="},
		"a dist-tag":                 {text: "pnpm publish" + tagFlag, tag: "rc", want: all},
		"latest":                     {text: "npm publish", tag: "latest", want: "TESD_DIST_TAG=latest npm_config_tag=latest NPM_CONFIG_TAG=latest"},
		"the user's choice for pnpm": {text: "./up", tag: "rc", setByUser: "pnpm_config_tag", want: onlyNPM},
		"the same in capitals":       {text: "./up", tag: "rc", setByUser: "PNPM_CONFIG_TAG", want: onlyNPM},
		"Changesets with the flag":   {text: "changeset publish" + tagFlag, tag: "rc", want: emptied},
		"Changesets in a script":     {text: "yarn up", scripts: scripts{"up": "changeset publish --tag rc"}, tag: "rc", want: emptied},
		"Changesets without a flag":  {text: "changeset publish", tag: "rc", want: all},
		"npm needs its variable":     {text: "changeset publish" + tagFlag + "; npm publish", tag: "rc", want: all},
	} {
		t.Run(name, func(t *testing.T) {
			getenv := func(name string) string { return map[string]string{c.setByUser: "next"}[name] }

			got := strings.Join(ownCommand(t, c.text, c.scripts).Env(c.tag, getenv), " ")

			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestDistTagOfScript checks that the upload command of a package gets a TESD_DIST_TAG only if its
// version needs one, and never inherits that variable.
func TestDistTagOfScript(t *testing.T) {
	testenv.Need(t, "git", "sh")
	for name, c := range map[string]struct {
		version            string
		isForNPM, backport bool
		want               string
	}{
		"a pre-release":     {version: "1.0.0-rc.0", isForNPM: true, want: "rc"},
		"a hotfix":          {version: "1.0.1", isForNPM: true, backport: true, want: "backport"},
		"a final version":   {version: "1.0.0", isForNPM: true, want: ""},
		"another ecosystem": {version: "1.0.0", want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			p := &upload.Package{ID: "a", Version: c.version, Script: `printf %s "$TESD_DIST_TAG" > tag`, ScriptIsForNPM: c.isForNPM}
			b := newBatch(t, root, []string{"TESD_DIST_TAG=inherited"}, []*upload.Package{p})

			must(t, b.upload(upload.Options{Backport: c.backport}))

			if got, err := os.ReadFile(filepath.Join(root, "tag")); err != nil || string(got) != c.want {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}
