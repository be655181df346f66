package upload_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// uvEntry returns an index for uploads, as pyproject.toml has it.
func uvEntry(name, address string) string {
	return fmt.Sprintf("[[tool.uv.index]]\nname = '%s'\npublish-url = '%s'\n", name, address)
}

// TestDestinationOfUV checks that tesd finds the index to which uv would upload, and that only
// the user chooses between two.
func TestDestinationOfUV(t *testing.T) {
	const toHouse, named = "publish-url = '" + house + "'", "own (" + house + ")"
	var (
		ofUser = files{"~/.config/uv/uv.toml": toHouse}
		one    = files{"lib/pyproject.toml": pyproject + uvEntry("own", house)}
		two    = files{"lib/pyproject.toml": pyproject + uvEntry("lab", mirror) + uvEntry("own", house)}
		above  = files{"uv.toml": "[[index]]\nname = 'own'\n" + toHouse}
	)
	runDestinations(t, files{"lib/pyproject.toml": pyproject}, map[string]checkoutCase{
		"the default":         {want: "PyPI"},
		"the user's file":     {files: ofUser, want: house},
		"another file":        {files: ofUser, environ: []string{"UV_CONFIG_FILE=" + os.DevNull}, want: "PyPI"},
		"without files":       {files: ofUser, environ: []string{"UV_NO_CONFIG=1"}, want: "PyPI"},
		"with files":          {files: ofUser, environ: []string{"UV_NO_CONFIG=0"}, want: house},
		"a file further up":   {files: files{"uv.toml": toHouse}, want: house},
		"a nearer table":      {files: files{"uv.toml": toHouse, "lib/pyproject.toml": pyproject + "[tool.uv]\npackage = true"}, want: "PyPI"},
		"the only entry":      {files: one, want: named},
		"it beats the user":   {files: one, untracked: files{"~/.config/uv/uv.toml": "publish-url = '" + mirror + "'"}, want: named},
		"a variable beats it": {files: one, environ: []string{"UV_PUBLISH_URL=" + mirror}, want: mirror},
		"uv.toml hides it":    {files: one, untracked: files{"lib/uv.toml": ""}, want: "PyPI"},

		"an entry further up":   {files: above, want: "PyPI"},
		"that entry is chosen":  {files: above, environ: []string{"UV_PUBLISH_INDEX=own"}, want: named},
		"the chosen one of two": {files: two, environ: []string{"UV_PUBLISH_INDEX=own"}, want: named},
		"an unknown choice":     {files: one, environ: []string{"UV_PUBLISH_INDEX=lab"}, wantRefusal: `UV_PUBLISH_INDEX is "lab", but uv has no index`},
		"two entries": {
			files:       two,
			wantRefusal: "If all packages go to the same index, set UV_PUBLISH_INDEX to its name; the variable applies to every package",
		},
		"the listed one of two": {files: two, indexes: indexes{"own": {"a"}, "lab": {"*"}}, want: named},
		"a pattern is too weak": {files: one, indexes: indexes{"public": {"*"}}, wantRefusal: "uv would send a to " + named},
		"listed as public":      {files: two, indexes: indexes{"public": {"a"}}, want: "PyPI"},
	})
}

// TestSettingsOfUVLookUp checks that a look-up keeps the settings that say how to reach the index,
// and drops those that hide a version or ask another index. The fake uv logs what it is given.
func TestSettingsOfUVLookUp(t *testing.T) {
	writeFile(t, useFakeManagers(t), "uv", `#!/bin/sh
for file; do :; done
while read -r line; do echo "$line"; done < "$file" > "$HOME/requests"
export -p > "$HOME/variables"
`)
	dropped := []string{
		"UV_EXCLUDE_NEWER=x", "UV_CONSTRAINT=x", "UV_OVERRIDE=x", "UV_EXCLUDE=x", "UV_FIND_LINKS=x",
		"UV_DEFAULT_INDEX=x", "UV_INDEX=x", "UV_INDEX_URL=x", "UV_EXTRA_INDEX_URL=x", "UV_NO_CONFIG=x",
	}
	b := checkoutCase{environ: append(dropped, "UV_INDEX_OWN_PASSWORD=p"), flags: []string{"own"}}.open(t, files{
		"~/.config/uv/uv.toml": "keyring-provider = 'subprocess'\nnative-tls = false",
		"pyproject.toml": pyproject + `[tool.uv]
exclude-newer = '2000-01-01'
allow-insecure-host = ['house.example']
native-tls = true
[[tool.uv.index]]
url = 'https://mirror.example/simple'
[[tool.uv.index]]
name = 'own'
url = 'https://house.example/simple'
publish-url = 'https://house.example/'
authenticate = 'always'
ignore-error-codes = [403, 410]
`})
	const want = `keyring-provider = "subprocess"
allow-insecure-host = ["house.example"]
native-tls = true
[[index]]
name = "own"
url = "https://house.example/simple"
default = true
authenticate = "always"
ignore-error-codes = [403, 410]
`

	must(t, cmp.Or(b.Locate(t.Context()), b.LookUp(t.Context())[0].Err))

	if got := b.requests(); got != want {
		t.Errorf("got the settings\n%swant\n%s", got, want)
	}
	variables, _ := os.ReadFile(b.home + "/variables")
	for _, pair := range append(dropped, "UV_INDEX_OWN_PASSWORD=p") {
		got, want := strings.Contains(string(variables), " "+pair[:len(pair)-1]), !slices.Contains(dropped, pair)
		if got != want {
			t.Errorf("uv gets %s: %t, want %t", pair, got, want)
		}
	}
}

// TestUVLooksUpVersionsOfAnyAge checks that exclude-newer, which the user's own uv.toml can have,
// hides no taken version on the public index. The fake uv finds the version only with the flag.
func TestUVLooksUpVersionsOfAnyAge(t *testing.T) {
	writeFile(t, useFakeManagers(t), "uv", `#!/bin/sh
case "$*" in *--exclude-newer-package=a=false*) echo a==1.0.0; exit; esac
echo 'there is no version of a==1.0.0' >&2; exit 1
`)
	b := checkoutCase{flags: []string{"public"}}.open(t, files{"pyproject.toml": pyproject})

	must(t, b.Locate(t.Context()))

	if got := b.LookUp(t.Context())[0]; !got.IsComplete() {
		t.Errorf("got %+v, want a version that is taken", got)
	}
}

// TestOldUVIsRefused checks that a uv which cannot show young versions gives no answer.
func TestOldUVIsRefused(t *testing.T) {
	writeFile(t, useFakeManagers(t), "uv", `#!/bin/sh
case "$*" in *--exclude-newer-package=a=false*) echo "invalid value 'a=false'" >&2; exit 2; esac
echo 'there is no version of a==1.0.0' >&2; exit 1
`)
	b := checkoutCase{flags: []string{"public"}}.open(t, files{"pyproject.toml": pyproject})
	must(t, b.Locate(t.Context()))

	wantError(t, b.LookUp(t.Context())[0].Err, "tesd needs uv 0.9.25 or later")
}

// TestRealUVFindsExcludedVersion checks that the real uv accepts the settings of a look-up, and
// finds a version that the user's constraints exclude.
func TestRealUVFindsExcludedVersion(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	f := newFixture(t, "uv", indextest.Python(t))
	b := f.batch(f.index.Environ, f.artifacts[0])
	must(t, cmp.Or(b.pack(), b.upload(upload.Options{})))
	writeFile(t, b.root, "uv.toml", "allow-insecure-host = ['127.0.0.1']\nnative-tls = false\nkeyring-provider = 'disabled'")
	writeFile(t, f.dir, "constraints.txt", "kelp<1")
	b = f.batch(append(slices.Clone(f.index.Environ), "UV_EXCLUDE_NEWER=2000-01-01", "UV_CONSTRAINT="+f.dir+"/constraints.txt"), f.artifacts[0])

	b.wantMissing(false)
}
