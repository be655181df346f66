package upload_test

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestRerunRefusesDefects checks that a rerun refuses what a first run refuses, and that
// --accept-upload lifts that only for a release that has begun, and never for a leak.
func TestRerunRefusesDefects(t *testing.T) {
	absent, listed := []string{"SAYS=E404", "STATUS=1"}, []string{`SAYS=["1.0.0"]`}
	withPrivate := files{"package.json": packageWith(`"workspaces": ["b"]`), "b/package.json": `{"name": "b", "private": true}`}
	runBuilds(t, files{"package.json": packageWith(`"main": "a.js", "bin": "cli.js"`), "cli.js": ""}, map[string]checkoutCase{
		"a rerun":               {environ: absent, isSpent: true, wantRefusal: "as it is with --accept-upload @co/a@1.0.0"},
		"one that builds":       {environ: absent, isSpent: true, built: files{"a.js": "1"}},
		"an accepted one":       {environ: absent, isSpent: true, isAccepted: true},
		"an accepted first run": {environ: absent, isAccepted: true, wantRefusal: "the archive lacks these files"},
		"a private member":      {files: withPrivate, environ: absent, isSpent: true, isAccepted: true, wantRefusal: "private packages: b"},
		"one that is uploaded":  {files: withPrivate, environ: listed, isSpent: true, isAccepted: true},
	})
}

// TestAcceptedDefectLiftsNothingElse checks that the flag which lets a faulty archive pass does not
// also accept somebody else's upload of that version.
func TestAcceptedDefectLiftsNothingElse(t *testing.T) {
	useFakeManagers(t)
	c := checkoutCase{flags: []string{"public"}, environ: []string{"SAYS=E404 EPUBLISHCONFLICT", "STATUS=1"}, isSpent: true}
	b := c.open(t, files{"package.json": packageWith(`"main": "a.js", "bin": "cli.js"`), "cli.js": ""})
	b.Packages[0].IsAccepted = true
	must(t, b.Locate(t.Context()))
	must(t, b.pack())

	err := b.upload(upload.Options{Rerun: true})

	wantError(t, err, "EPUBLISHCONFLICT")
}

// TestLernaPackageKeepsItsLicense checks that a member needs a license if Lerna would have added one.
func TestLernaPackageKeepsItsLicense(t *testing.T) {
	lerna := files{"lerna.json": "{}", "LICENSE.md": "Free."}
	runBuilds(t, files{"package.json": `{"private": true, "workspaces": ["a"]}`, "a/package.json": packageJSON}, map[string]checkoutCase{
		"it is lost":          {files: lerna, wantRefusal: "lacks LICENSE.md of the root"},
		"the build copies it": {files: lerna, built: files{"a/LICENSE.md": "Free."}},
		"pnpm adds it":        {files: lerna, inArchive: files{"LICENSE.md": "Free."}},
		"it has its own":      {files: files{"lerna.json": "{}", "LICENSE.md": "Free.", "a/licence": "Other."}},
		"the root has none":   {files: files{"lerna.json": "{}"}},
		"without Lerna":       {files: files{"LICENSE.md": "Free."}},
		"with Changesets":     {files: files{"lerna.json": "{}", "LICENSE.md": "Free.", ".changeset/config.json": "{}"}},
	})
}
