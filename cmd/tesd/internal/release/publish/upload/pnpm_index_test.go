package upload_test

import "testing"

// TestPNPMAndNPMAgree checks that pnpm 10 uploads to the registry that its settings name, or to one
// that somebody has chosen for npm.
func TestPNPMAndNPMAgree(t *testing.T) {
	const (
		members = "packages: [packages/*]\n"
		own     = "packages/a/.npmrc"
		refusal = "name the registry " + house + ", but @co/a would go to "
	)
	hidden := files{".npmrc": "registry=" + house, own: "save-exact=true"}
	hiddenScope := files{".npmrc": "@co:registry=" + house, own: "save-exact=true"}
	inScript := []string{"npm_lifecycle_event=release", "npm_config_user_agent=pnpm/10.0.0", "npm_config_registry=" + mirror}
	runChoices(t, files{"package.json": `{"private": true}`, "pnpm-workspace.yaml": members}, map[string]choiceCase{
		"a hidden root":       {files: hidden, wantRefusal: refusal + ofUser},
		"a hidden scope":      {files: hiddenScope, wantRefusal: refusal + ofUser},
		"registry":            {files: files{"pnpm-workspace.yaml": members + "registry: " + house}, wantRefusal: refusal},
		"registries":          {files: files{"pnpm-workspace.yaml": members + "registries: {default: '" + house + "'}"}, wantRefusal: refusal},
		"pnpm's user file":    {environ: []string{"PNPM_REGISTRY=" + house}, wantRefusal: refusal},
		"npm fails":           {files: hiddenScope, environ: []string{"NPM_ERROR=broken"}, wantRefusal: refusal + ofUser},
		"a script's variable": {files: hiddenScope, environ: append(inScript, "PNPM_REGISTRY="+mirror), wantRefusal: refusal + mirror},

		"only the root":                   {files: files{".npmrc": "registry=" + house}, want: house},
		"pnpm 12":                         {files: hidden, environ: []string{"PNPM_VERSION=12.0.0"}, want: house},
		"the manifest":                    {files: hiddenScope, config: field("registry", mirror), want: mirror},
		"the member's file":               {files: files{".npmrc": "@co:registry=" + house, own: "registry=" + mirror}, want: mirror},
		"a variable":                      {files: hiddenScope, environ: []string{"npm_config_registry=" + mirror}, want: mirror},
		"the user's variable in a script": {files: hiddenScope, environ: inScript, want: mirror},
		"pnpm skips the root's file":      {files: files{".npmrc": "registry=" + house}, environ: []string{"PNPM_REGISTRY=" + ofUser}, want: house},
		"pnpm skips the user's file":      {environ: []string{"PNPM_REGISTRY=" + npmsPublic}, want: ofUser},
		"a protected scope":               {environ: []string{"NPM_ERROR=The option is protected", "PNPM_SCOPE=" + house}, want: house},
		"both public addresses": {
			files: files{".npmrc": "registry=" + yarnsPublic, own: "", "home/.npmrc": "registry=" + npmsPublic}, want: npmsPublic,
		},
		"npm's registry is unknown": {
			files: files{".npmrc": "registry=" + house, own: "", "home/.npmrc": ""}, environ: []string{"NPM_ERROR=broken"}, want: house,
		},
	})
}
