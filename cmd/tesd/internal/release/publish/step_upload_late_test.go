package publish

import (
	"errors"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// TestLateUploadSortsPackages checks which packages of a finished release still need an upload: those that the index lacks, unless
// the cluster has a report of their upload. A Python version has several files, so a listed one also needs it if the release is
// known to have forgotten its uploads. A package with an upload script is listed separately.
func TestLateUploadSortsPackages(t *testing.T) {
	const forgotten, unknown = history.UploadsForgotten, history.UploadsUnknown
	var (
		npm      = &upload.Package{ID: "a", Version: "1.1.0", Artifacts: []workspace.Artifact{{Ecosystem: workspace.NPM}}}
		python   = &upload.Package{ID: "a", Version: "1.1.0", Artifacts: []workspace.Artifact{{Ecosystem: workspace.Python}}}
		scripted = &upload.Package{ID: "a", Version: "1.1.0", Script: "upload"}
		down     = errors.New("the index is down")
	)
	for _, c := range []struct {
		name       string
		listing    upload.Listing
		known      history.Uploads
		isReported bool

		isMissing, isScripted bool
		err                   string
	}{
		{name: "missing", listing: upload.Listing{Package: npm, Missing: true}, known: forgotten, isMissing: true},
		{
			name:    "missing for an unknown reason",
			listing: upload.Listing{Package: npm, Missing: true}, known: unknown, isMissing: true,
		},
		{name: "listed", listing: upload.Listing{Package: npm}, known: forgotten},
		{
			name:    "removed after its upload",
			listing: upload.Listing{Package: npm, Missing: true}, known: forgotten, isReported: true,
		},
		{name: "listed, but may lack files", listing: upload.Listing{Package: python}, known: forgotten, isMissing: true},
		{name: "listed, and probably has all files", listing: upload.Listing{Package: python}, known: unknown},
		{name: "script", listing: upload.Listing{Package: scripted}, known: forgotten, isScripted: true},
		{name: "script that has run", listing: upload.Listing{Package: scripted}, known: forgotten, isReported: true},
		{
			name:    "no answer",
			listing: upload.Listing{Package: python, Err: down}, known: forgotten, err: "a@1.1.0: the index is down",
		},
		{name: "no answer is needed", listing: upload.Listing{Package: npm, Err: down}, known: forgotten, isReported: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			late := &lateUpload{}
			c.listing.Package.SkipsUpload = c.isReported
			expectError(t, late.addListings([]upload.Listing{c.listing}, c.known), c.err)
			expect(t, late.missing != nil, c.isMissing)
			expect(t, late.scripted != nil, c.isScripted)
		})
	}
}
