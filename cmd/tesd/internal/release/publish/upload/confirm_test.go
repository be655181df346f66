package upload_test

import (
	"os/exec"
	"testing"
	"testing/synctest"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestUploadIsConfirmed checks that an upload fails if a private index should list the new version,
// but never does. The package manager always reports success.
func TestUploadIsConfirmed(t *testing.T) {
	const earlier = `SAYS={"versions": ["0.9.0"], "dist-tags": {"latest": "0.9.0"}}`
	const higher = `SAYS={"versions": ["3.0.0"], "dist-tags": {"latest": "3.0.0"}}`
	for name, c := range map[string]checkoutCase{
		"it never appears":  {environ: []string{earlier}, wantRefusal: "does not list @co/a@1.0.0"},
		"nor in a rerun":    {environ: []string{earlier}, isSpent: true, wantRefusal: "--accept-upload @co/a@1.0.0"},
		"the index fails":   {environ: []string{"SAYS=E503", "STATUS=1"}, isSpent: true, wantRefusal: "E503"},
		"it is accepted":    {environ: []string{earlier}, isSpent: true, isAccepted: true},
		"it appears":        {environ: []string{`SAYS={"versions": ["0.9.0", "1.0.0"]}`}},
		"only a higher one": {environ: []string{higher}, wantRefusal: "does not list @co/a@1.0.0"},
		"that for a hotfix": {environ: []string{higher}, hasRelease: true, wantRefusal: "does not list @co/a@1.0.0"},
		"a first upload":    {environ: []string{"SAYS=E404", "STATUS=1"}, wantRefusal: "--accept-upload @co/a@1.0.0"},
		"that is accepted":  {environ: []string{"SAYS=E404", "STATUS=1"}, isSpent: true, isAccepted: true},
		"nothing is listed": {environ: []string{"SAYS=E404", "STATUS=1"}, hasRelease: true},
		"the public index":  {environ: []string{earlier}, files: files{"package.json": packageJSON}, flags: []string{"public"}},
	} {
		t.Run(name, func(t *testing.T) {
			useFakeManagers(t)
			synctest.Test(t, func(t *testing.T) {
				b := c.open(t, files{"package.json": publishing("registry", house)})
				b.Packages[0].IsAccepted = c.isAccepted
				b.Packages[0].HasRelease = c.hasRelease
				must(t, b.Locate(t.Context()))
				must(t, b.pack())
				b.execute = func(*exec.Cmd) error { return nil }

				err := b.upload(upload.Options{Rerun: c.isSpent})

				if c.wantRefusal == "" {
					must(t, err)
				} else {
					wantError(t, err, c.wantRefusal)
				}
			})
		})
	}
}
