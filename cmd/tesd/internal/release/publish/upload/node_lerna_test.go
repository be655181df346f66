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
		"the root's registry":        {root: general, wantRefusal: `Set "registry" in packages/a/.npmrc`},
		"the root's scope":           {root: scoped, wantRefusal: `Set "@co:registry" in packages/a/.npmrc`},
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
