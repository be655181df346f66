package upload_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestLernaRoot checks that a member that only lerna.json lists goes to another registry than the
// root's only if somebody has chosen that.
func TestLernaRoot(t *testing.T) {
	const (
		general = "registry=https://house.example/"
		scoped  = "@co:" + general
		other   = "registry=https://other.example/"
	)
	for name, c := range map[string]struct {
		root, member, user string // the content of each .npmrc
		publishConfig      string
		environ            []string
		wantRefusal        string // a part of the error, if there must be one
	}{
		"the root's registry":        {root: general, wantRefusal: "Set publishConfig.registry in packages/a/package.json"},
		"the root's scope":           {root: scoped, wantRefusal: "Put its login into ~/.npmrc or packages/a/.npmrc"},
		"the scope of both":          {root: scoped, user: "@co:" + other, member: general, wantRefusal: "other.example"},
		"a variable that is not set": {root: "registry=${HOUSE}", wantRefusal: "${HOUSE}"},
		"a member's other settings":  {root: general, member: "fund=false", wantRefusal: "lerna.json"},
		"a script's variable": {
			root: scoped, environ: []string{"npm_lifecycle_event=release", "npm_config_" + other}, wantRefusal: "lerna.json",
		},

		"no registry in the root":   {root: "fund=false"},
		"another scope in the root": {root: "@else:" + general},
		"the same without a slash":  {root: general, user: "registry=https://house.example"},
		"an optional variable":      {root: "registry=${HOUSE?}", user: general, environ: []string{"HOUSE=https://house.example"}},
		"the user's scope":          {root: general, user: "@co:" + other},
		"the member's registry":     {root: general, member: other},
		"the member's scope":        {root: scoped, member: "@co:" + other},
		"the manifest":              {root: general, publishConfig: `"registry": "https://other.example/"`},
		"the environment":           {root: general, environ: []string{"npm_config_" + other}},
	} {
		for _, tool := range []string{"npm", "bun"} {
			t.Run(name+" with "+tool, func(t *testing.T) {
				root := t.TempDir()
				writeFile(t, root, "lerna.json", "{}")
				writeFile(t, root, "package.json", fmt.Sprintf(`{"private": true, "packageManager": "%s@1.0.0"}`, tool))
				writeFile(t, root, "packages/a/package.json", `{"name": "@co/a", "version": "1.0.0", "publishConfig": {`+c.publishConfig+`}}`)
				writeFile(t, root, ".npmrc", c.root)
				writeFile(t, root, "packages/a/.npmrc", c.member)
				writeFile(t, root, "home/.npmrc", "registry=https://user.example/\n"+c.user)
				environ := append([]string{"HOME=" + filepath.Join(root, "home")}, c.environ...)

				_, _, err := upload.DescribeIndex(t.Context(), root, environ, artifactsOf(t, root)[0], false)

				if c.wantRefusal != "" {
					wantError(t, err, c.wantRefusal)
				} else if err != nil {
					t.Errorf("finding the registry: %v; want no refusal", err)
				}
			})
		}
	}
}

// TestLernaSettings checks that a workspace below Lerna's settings goes to Lerna's registry or to a
// chosen one, with each package manager and each kind of file.
func TestLernaSettings(t *testing.T) {
	const (
		members = `"private": true, "workspaces": ["packages/*"]`
		refusal = " names the registry " + house + ", but @co/a would go to "
	)
	naming := func(address string) string { return `{"command": {"publish": {` + field("registry", address) + `}}}` }
	lerna := naming(house)
	withYarn := files{"lerna.json": lerna, ".yarnrc.yml": ""}
	runChoices(t, files{"package.json": "{" + members + "}"}, map[string]choiceCase{
		"lerna.json":         {files: files{"lerna.json": lerna}, wantRefusal: "lerna.json" + refusal + ofUser},
		"lerna.jsonc":        {files: files{"lerna.jsonc": "// Ours.\n" + lerna}, wantRefusal: "lerna.jsonc" + refusal},
		"lerna.json5":        {files: files{"lerna.json5": lerna}, wantRefusal: "lerna.json5" + refusal},
		"package.json":       {files: files{"package.json": "{" + members + `, "lerna": ` + lerna + "}"}, wantRefusal: "package.json" + refusal},
		"for all commands":   {files: files{"lerna.json": "{" + field("registry", house) + "}"}, wantRefusal: refusal},
		"a mirror":           {files: files{"lerna.json": lerna, ".npmrc": "registry=" + mirror}, wantRefusal: refusal + mirror},
		"a password":         {files: files{"lerna.json": naming("https://ada:secret@house.example/")}, wantRefusal: refusal},
		"the default":        {files: files{"lerna.json": lerna, "home/.npmrc": ""}, wantRefusal: refusal + "the default registry"},
		"pnpm":               {files: files{"lerna.json": lerna, "pnpm-lock.yaml": ""}, wantRefusal: refusal},
		"Bun":                {files: files{"lerna.json": lerna, "bun.lockb": ""}, wantRefusal: refusal},
		"Yarn and its user":  {files: withYarn, environ: []string{"YARN_DOWNLOADS=" + mirror}, wantRefusal: refusal + mirror},
		"an unreadable file": {files: files{"lerna.json5": "{a: 1}", ".yarnrc.yml": "", ".npmrc": "registry=" + house}, wantRefusal: ".npmrc" + refusal},
		"Yarn and the user's scope": {
			files: files{"lerna.json": "{}", ".yarnrc.yml": "", "home/.npmrc": "@co:registry=" + house}, wantRefusal: refusal,
		},
		"a job's login": {
			files: files{"lerna.json": lerna, "bun.lockb": ""}, environ: []string{"NPM_CONFIG_USERCONFIG=/job/npmrc"}, wantRefusal: "login into /job/npmrc or .npmrc",
		},
		"the default of an outer script": {
			files:       files{"lerna.json": lerna, "home/.npmrc": ""},
			environ:     []string{"npm_lifecycle_event=release", "npm_config_user_agent=pnpm/12.0.0", "npm_config_registry=" + npmsPublic},
			wantRefusal: refusal,
		},
		"the default of an outer script of Yarn 1": {
			files:       files{"lerna.json": lerna, "home/.npmrc": ""},
			environ:     []string{"npm_lifecycle_event=release", "npm_config_user_agent=pnpm/12.0.0", "npm_config_registry=" + yarnsPublic},
			wantRefusal: refusal,
		},
		"two packages": {
			files:       files{"lerna.json": lerna, "packages/b/package.json": `{"name": "b", "version": "1.0.0"}`},
			wantRefusal: "Also choose the registry of b@1.0.0",
		},
		"a member's options": {
			files:       files{"lerna.json": lerna, "packages/a/package.json": `{"name": "@co/a", "version": "1.0.0", "lerna": {}}`},
			wantRefusal: refusal,
		},

		"another spelling": {files: files{"lerna.json": naming("http://ada:secret@USER.example")}, want: ofUser},
		"a scope":          {files: files{"lerna.json": lerna, ".npmrc": "@co:registry=" + mirror}, want: mirror},
		"the manifest":     {files: files{"lerna.json": lerna}, config: field("registry", mirror), want: mirror},
		"pnpm's file":      {files: files{"lerna.json": lerna, "pnpm-workspace.yaml": "registry: " + mirror}, environ: []string{"PNPM_VERSION=12.0.0"}, want: mirror},
		"Bun's file":       {files: files{"lerna.json": lerna, "bun.lockb": "", "bunfig.toml": "install.registry = '" + mirror + "'"}, want: mirror},
		"Yarn's file":      {files: files{"lerna.json": lerna, ".yarnrc.yml": "npmRegistryServer: " + mirror}, want: mirror},
		"Yarn's uploads":   {files: withYarn, environ: []string{"YARN_UPLOADS=" + mirror}, want: mirror},
		"both public addresses": {
			files: files{"lerna.json": naming(npmsPublic), ".yarnrc.yml": ""}, environ: []string{"YARN_DOWNLOADS=" + yarnsPublic}, want: yarnsPublic,
		},
		"Yarn and the user's mirror for npm": {files: files{"lerna.json": "{}", ".yarnrc.yml": ""}, want: "the default registry"},
		"a variable that is not set":         {files: files{"lerna.json": "{}", ".npmrc": "registry=${HOUSE?}"}, want: ofUser},
		"both domains of the default": {
			files:   files{"lerna.json": naming("https://example.com"), "home/.npmrc": ""},
			environ: []string{"NPM_DEFAULT=https://example.org/"}, want: "the default registry",
		},
		"the user's variable in a script of Bun": {
			files:   files{"lerna.json": lerna},
			environ: []string{"npm_lifecycle_event=release", "npm_config_user_agent=bun/1.5.0", "npm_config_registry=" + ofUser}, want: ofUser,
		},
		"an unknown default": {
			files: files{"lerna.json": naming(npmsPublic), "home/.npmrc": ""}, environ: []string{"NPM_DEFAULT="}, want: "the default registry",
		},
	})
}
