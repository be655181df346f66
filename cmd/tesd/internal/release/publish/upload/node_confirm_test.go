package upload_test

import "testing"

// TestRegistryOfTheArchive checks that an archive goes to the announced registry, or with a warning
// to one that it names itself.
func TestRegistryOfTheArchive(t *testing.T) {
	const (
		none = `"access": "public"`
		lost = "would go to " + ofUser + " instead of " + house
	)
	own := field("registry", house)
	runChoices(t, files{"package.json": `{"private": true, "workspaces": ["packages/*"]}`}, map[string]choiceCase{
		"a lost registry": {config: own, packed: none, wantRefusal: lost},
		"a lost scope":    {config: field("@co:registry", house), packed: none, wantRefusal: lost},
		"a root that npm misses for pnpm": {
			files:  files{"pnpm-lock.yaml": "", ".npmrc": "registry=" + house, "packages/a/.npmrc": ""},
			config: own, packed: none, wantRefusal: lost,
		},

		"an added registry":  {packed: own, want: house, wantWarning: "Give packages/a/package.json"},
		"another registry":   {config: field("registry", mirror), packed: own, want: house, wantWarning: "instead of " + mirror},
		"npm stages for Bun": {files: files{"bun.lockb": "", "home/.npmrc": ""}, stages: true, packed: own, want: house},
		"an unknown default": {files: files{"home/.npmrc": ""}, config: own, packed: none, want: "the default registry", wantWarning: "Keep"},

		"the settings name it too": {files: files{".npmrc": "registry=" + house}, config: own, packed: none, want: house},
		"a scope beats it":         {files: files{".npmrc": "@co:registry=" + mirror}, packed: own, want: mirror},
		"Bun gets a flag":          {files: files{"bun.lockb": ""}, config: own, packed: none, want: house},
		"the source has chosen against Lerna": {
			files: files{"lerna.json": "{" + own + "}"}, config: field("registry", ofUser), packed: none, want: ofUser,
		},
	})
}
