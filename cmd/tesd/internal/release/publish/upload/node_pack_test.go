package upload_test

import "testing"

// TestPackageBuiltElsewhere checks that the sources are refused if the build has written the
// package to an ignored folder, but not because of any other manifest there.
func TestPackageBuiltElsewhere(t *testing.T) {
	const refusal = "the build has written this package to "
	unpacked := []string{"out/package.json", "out/libs/shared/a/package.json", ".cache/package.json"}
	withBuild := files{"package.json": packageWith(`"files": ["out/a.js"]`)}
	runCases(t, files{"package.json": packageJSON, ".gitignore": "out\n.cache", ".npmrc": "@co:registry=" + house}, map[string]checkoutCase{
		"a folder":         {built: files{"out/package.json": packageJSON}, unpacked: unpacked, wantRefusal: refusal + "out."},
		"a deeper one":     {built: files{"out/libs/shared/a/package.json": packageJSON}, unpacked: unpacked, wantRefusal: refusal + "out/libs/shared/a."},
		"another package":  {built: files{"out/package.json": `{"name": "site", "version": "1.0.0"}`}, unpacked: unpacked},
		"a cache":          {built: files{".cache/package.json": packageJSON}, unpacked: unpacked},
		"the build is in":  {files: withBuild, built: files{"out/package.json": packageJSON, "out/a.js": ""}, unpacked: unpacked},
		"that is accepted": {built: files{"out/package.json": packageJSON}, unpacked: unpacked, isSpent: true, isAccepted: true},
	})
}
