package upload_test

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestYarnrcIsPassedOver checks that tesd warns if Yarn 1 would upload to another registry than npm
// does.
func TestYarnrcIsPassedOver(t *testing.T) {
	testenv.SkipUnlessWide(t)
	const (
		warning = ".yarnrc names the registry " + house
		general = `registry "` + house + `"`
		scoped  = `"@co:registry" "` + house + `"`
	)
	variable := []string{"npm_config_registry=" + mirror}
	base := files{"package.json": `{"private": true, "workspaces": ["packages/*"]}`, "yarn.lock": "# yarn lockfile v1\n", ".yarnrc": general}
	runChoices(t, base, map[string]choiceCase{
		"the general registry":   {want: ofUser, wantWarning: warning},
		"the scope's registry":   {files: files{".yarnrc": scoped}, want: ofUser, wantWarning: warning},
		"a member's file":        {files: files{".yarnrc": "", "packages/a/.yarnrc": "registry " + house}, want: ofUser, wantWarning: "packages/a/" + warning},
		".npmrc and a scope":     {files: files{".yarnrc": scoped, ".npmrc": "registry=" + mirror}, want: mirror, wantWarning: warning},
		"a variable and a scope": {files: files{".yarnrc": scoped}, environ: variable, want: mirror, wantWarning: warning},

		"a variable":              {environ: variable, want: mirror},
		"publishConfig":           {files: files{".yarnrc": scoped}, config: field("registry", mirror), want: mirror},
		"the repository's .npmrc": {files: files{".npmrc": "registry=" + mirror}, want: mirror},
		"npm agrees":              {files: files{".npmrc": "registry=" + house}, want: house},
		"a scope in .npmrc":       {files: files{".npmrc": "@co:registry=" + mirror}, want: mirror},
		"another scope":           {files: files{".yarnrc": `"@other:registry" "` + house + `"`}, want: ofUser},
		"a comment":               {files: files{".yarnrc": "# " + general}, want: ofUser},
		"Yarn's default":          {files: files{".yarnrc": `registry "` + yarnsPublic + `"`, "home/.npmrc": ""}, want: "the default registry"},
		"a project that left":     {files: files{"package.json": `{"private": true, "workspaces": ["packages/*"], "packageManager": "npm@11.0.0"}`}, want: ofUser},
	})
}
