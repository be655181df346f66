package upload_test

import "testing"

// TestUnreadableSettings checks that tesd does not take a setting that it cannot read for a missing
// one, unless no commit could repair it any more.
func TestUnreadableSettings(t *testing.T) {
	const refusal = "cannot tell to which index"
	utf32 := files{"package.json": packageJSON, ".npmrc": "@\x00\x00\x00"}
	fails := []string{"CONFIG_STATUS=1"}
	toHouse := indexes{house: {"*"}}
	runCases(t, nil, map[string]checkoutCase{
		".npmrc":                    {files: utf32, flags: []string{"public"}, wantRefusal: refusal},
		".npmrc of a begun release": {files: utf32, flags: []string{"public"}, isSpent: true},
		"uv.toml":                   {files: files{"pyproject.toml": pyproject, "uv.toml": "["}, flags: []string{"public"}, wantRefusal: refusal},
		"poetry.toml":               {files: files{"pyproject.toml": withPoetry, "poetry.toml": "["}, flags: []string{"public"}, wantRefusal: refusal},
		"npm fails": {
			files: files{"package.json": packageJSON, ".npmrc": "registry=" + house}, environ: fails, indexes: toHouse,
			wantRefusal: "tesd cannot ask this npm",
		},
		"npm fails, but the manifest decides": {files: files{"package.json": publishing("registry", house)}, environ: fails, want: house},
	})
}
