package upload_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

const pyproject = "[project]\nname = 'a'\nversion = '1.0.0'\n"

// uvEntry returns an index for uploads, as pyproject.toml has it.
func uvEntry(name, address string) string {
	return fmt.Sprintf("[[tool.uv.index]]\nname = '%s'\npublish-url = '%s'\n", name, address)
}

// TestIndexHiddenByUVTOML checks that tesd refuses an upload that would miss a private index of
// pyproject.toml because of a uv.toml, unless the user has named another index.
func TestIndexHiddenByUVTOML(t *testing.T) {
	const (
		unrelated = "link-mode = 'copy'\n"
		public    = "https://upload.pypi.example/legacy/"
		missed    = "a would go to PyPI instead of house (" + house + "), because uv.toml hides"
	)
	private := uvEntry("house", house)
	for name, c := range map[string]struct {
		entries, uvTOML string
		usersUVTOML     string
		variable        string

		want        string // the index
		wantRefusal string // a part of the error, if there must be one
	}{
		"an unrelated setting":     {entries: private, uvTOML: unrelated, wantRefusal: missed},
		"an empty file":            {entries: private, wantRefusal: missed},
		"an index for downloads":   {entries: private, uvTOML: "[[index]]\nurl = '" + mirror + "'", wantRefusal: missed},
		"a copy with its prefix":   {entries: private, uvTOML: private, wantRefusal: `without the prefix "tool.uv", or remove uv.toml`},
		"an address without entry": {entries: "[tool.uv]\npublish-url = '" + house + "'", wantRefusal: "instead of " + house},
		"a public entry beside it": {entries: uvEntry("public", public) + private, wantRefusal: missed},
		"a test name":              {entries: uvEntry("TestPyPI", house), wantRefusal: "instead of TestPyPI"},
		"a test host":              {entries: uvEntry("trial", "https://test.pypi.acme.example/"), wantRefusal: "instead of trial"},
		"a private index named pypi": {
			entries: uvEntry("pypi", house), wantRefusal: "instead of pypi (" + house + ")",
		},
		"another default of the user": {
			entries: private, usersUVTOML: "publish-url = '" + ofUser + "'", wantRefusal: "would go to " + ofUser + " instead of house",
		},

		"an entry for downloads": {entries: "[[tool.uv.index]]\nurl = '" + mirror + "'", want: "PyPI"},
		"the public index":       {entries: uvEntry("public", public), want: "PyPI"},
		"its test index":         {entries: uvEntry("trial", "https://test.pypi.example/legacy/"), want: "PyPI"},
		"the user's default is one of the entries": {
			entries: uvEntry("mirror", mirror) + private, usersUVTOML: "publish-url = 'https://house.example'", want: "https://house.example",
		},

		"a copied entry":                          {entries: private, uvTOML: strings.Replace(private, "tool.uv.", "", 1), want: "house (" + house + ")"},
		"an address in uv.toml":                   {entries: private, uvTOML: "publish-url = '" + mirror + "'", want: mirror},
		"UV_PUBLISH_URL":                          {entries: private, variable: "UV_PUBLISH_URL=" + mirror, want: mirror},
		"UV_PUBLISH_INDEX":                        {entries: private, variable: "UV_PUBLISH_INDEX=other", want: "other"},
		"an address in uv.toml, and UV_NO_CONFIG": {uvTOML: "publish-url = '" + mirror + "'", variable: "UV_NO_CONFIG=1", want: "PyPI"},
		"UV_CONFIG_FILE":                          {entries: private, variable: "UV_CONFIG_FILE=" + os.DevNull, want: "PyPI"},
	} {
		t.Run(name, func(t *testing.T) {
			root, home := t.TempDir(), t.TempDir()
			writeFile(t, root, "pyproject.toml", pyproject+c.entries)
			writeFile(t, root, "uv.toml", c.uvTOML)
			writeFile(t, home, ".config/uv/uv.toml", c.usersUVTOML)

			got, _, err := upload.DescribeIndex(t.Context(), root, []string{"HOME=" + home, c.variable}, artifactsOf(t, root)[0], false)

			if c.wantRefusal != "" {
				wantError(t, err, c.wantRefusal)
			} else if got != c.want || err != nil {
				t.Errorf("got the index %q and the error %v; want %q", got, err, c.want)
			}
		})
	}
}

// TestIndexHiddenInOtherFolder checks that tesd refuses an upload that would miss a private index
// in the folder of a workspace's member, or in the nearest folder with settings above a project.
func TestIndexHiddenInOtherFolder(t *testing.T) {
	const (
		workspace = "[tool.uv.workspace]\nmembers = ['packages/*']\n"
		inMember  = "instead of house (" + house + "), because uv ignores the settings in packages/a,"
		inParent  = "instead of house (" + house + "), because tesd does not choose an index"
	)
	private := uvEntry("house", house)
	privateInUVTOML := strings.Replace(private, "tool.uv.", "", 1)
	for name, c := range map[string]struct {
		files    map[string]string
		own      string // the end of packages/a/pyproject.toml
		variable string

		want        string // the index
		wantRefusal string // a part of the error, if there must be one
	}{
		"a member's entry": {files: map[string]string{"pyproject.toml": workspace}, own: private, wantRefusal: inMember},
		"a member's uv.toml": {
			files: map[string]string{"pyproject.toml": workspace, "packages/a/uv.toml": privateInUVTOML}, wantRefusal: inMember,
		},
		"the root chooses another entry": {
			files: map[string]string{"pyproject.toml": workspace + uvEntry("mirror", mirror)}, own: private, wantRefusal: inMember,
		},
		"the root chooses the same entry": {
			files: map[string]string{"pyproject.toml": workspace + private}, own: private, want: "house (" + house + ")",
		},
		"a variable overrides a member": {
			files: map[string]string{"pyproject.toml": workspace}, own: private, variable: "UV_PUBLISH_URL=" + mirror, want: mirror,
		},

		"an entry above the project": {files: map[string]string{"uv.toml": privateInUVTOML}, wantRefusal: inParent},
		"UV_PUBLISH_INDEX finds that entry": {
			files: map[string]string{"uv.toml": privateInUVTOML}, variable: "UV_PUBLISH_INDEX=house", want: "house (" + house + ")",
		},
		"an address above the project": {files: map[string]string{"uv.toml": "publish-url = '" + house + "'"}, want: house},
		"the project has settings": {
			files: map[string]string{"uv.toml": privateInUVTOML}, own: "[tool.uv]\nlink-mode = 'copy'", want: "PyPI",
		},
		"a nearer folder has settings": {
			files: map[string]string{"uv.toml": privateInUVTOML, "packages/uv.toml": "link-mode = 'copy'"}, want: "PyPI",
		},
		"an entry above the checkout": {files: map[string]string{"../uv.toml": privateInUVTOML}, want: "PyPI"},
	} {
		t.Run(name, func(t *testing.T) {
			root := filepath.Join(t.TempDir(), "checkout")
			writeFile(t, root, "packages/a/pyproject.toml", pyproject+c.own)
			for file, text := range c.files {
				writeFile(t, root, file, text)
			}

			got, _, err := upload.DescribeIndex(t.Context(), root, []string{"HOME=" + t.TempDir(), c.variable}, artifactsOf(t, root)[0], false)

			if c.wantRefusal != "" {
				wantError(t, err, c.wantRefusal)
			} else if got != c.want || err != nil {
				t.Errorf("got the index %q and the error %v; want %q", got, err, c.want)
			}
		})
	}
}

// TestHiddenIndexStopsOnlyUploads checks that a hidden index stops a rerun only if that still has to
// upload the package, and that it also stops an upload if the build has written the uv.toml.
func TestHiddenIndexStopsOnlyUploads(t *testing.T) {
	testenv.Need(t, "sh", "tar")
	bin, root := t.TempDir(), t.TempDir()
	writeFile(t, bin, "uv", fakeTool)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	writeFile(t, root, "pyproject.toml", pyproject+uvEntry("house", house))
	environ := []string{"CALLS=" + os.DevNull, "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH"), "UV_PUBLISH_TOKEN=t"}
	b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))
	if err := cmp.Or(b.Check(t.Context()), b.pack()); err != nil {
		t.Fatal(err)
	}

	writeFile(t, root, "uv.toml", "link-mode = 'copy'")
	wantError(t, b.upload(upload.Options{}), "uv.toml hides")

	b.IsSpent = true
	wantError(t, b.Check(t.Context()), "uv.toml hides")

	b.Packages[0].SkipsUpload = true
	if err := b.Check(t.Context()); err != nil {
		t.Errorf("checking a package that is already uploaded: %v", err)
	}
}
