package manifest_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// samples have § where the value of the key is.
var samples = []struct{ name, key, text string }{
	{"a.json", "version", "\ufeff{\"é\": {\"version\": \"1.0.0\"},\r\n\"vers\\u0069on\"\t:\"§\"\n}"},
	{"a.json", "$.a.b[1].v", `{"a.b": [{"v": "1.0.0"}, {"v": "§"}]}`},
	{"a.jsonc", "version", "{ // \"version\": \"1.0.0\"\n\"u\": \"//,}\", \"version\": \"§\", /* é */ }"},
	{"a.toml", "project.version", "s = '''\n[project]\nversion = \"1.0.0\"\n'''\n[ \"project\" ]\r\nversion='§' # 1.0.0\n"},
	{"a.toml", "p.1.x.v", "[[p]]\nx.v = true\n[[p]]\n[p.x]\nv = \"\"\"§\"\"\""},
	{"a.toml", "a.b.v", `a = {n = [1, [2]], b.v = "§"}`},
	{"a.yaml", "version", "deps:\r\n  - version: 1.0.0\r\nversion: § # 1.0.0\r\n"},
	{"a.yaml", "b.v", "---\nx: |\n  v: 1.0.0\n---\nb: {é: ü, v: !!str &v \"§\"}\nc: *v\n"},
	{"pom.xml", "project.version", "<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?><project xmlns=\"x\"><n>\xe9</n><!-- <version>1</version> -->" +
		"<parent><version>1.0.0</version></parent><version>\r\n §\r\n</version></project>"},
	{"a.csproj", "Project.PropertyGroup.Version", `<Project><PropertyGroup/><PropertyGroup><Version If="a>b"><![CDATA[§]]></Version></PropertyGroup></Project>`},
	{"a.xml", "widget.@version", `<widget id="version='1'" version = '§'/>`},
	{"gradle.properties", "app.version", "# app.version=1\nx=a\\\n app.version=2\napp.version : §  \n"},
	{"setup.cfg", "metadata.version", "[x]\nversion = 1\n[metadata]\nversion = §"},
}

func setKey(name, key, text, value string) (string, error) {
	f, err := manifest.Decode(name, []byte(text))
	if err != nil {
		return "", err
	}
	at, err := f.Lookup(key)
	if err == nil {
		f, err = f.Apply([]manifest.Replacement{{Span: at, New: value}})
	}
	if err != nil {
		return "", err
	}
	return string(f.Raw), nil
}

// TestEditKeepsOtherBytes checks that setting a version changes no other byte of a manifest. In each sample, § marks
// the place of the version.
func TestEditKeepsOtherBytes(t *testing.T) {
	for _, s := range samples {
		got, err := setKey(s.name, s.key, strings.Replace(s.text, "§", "1.0.0", 1), "10.0.0-rc.1")
		if want := strings.Replace(s.text, "§", "10.0.0-rc.1", 1); got != want {
			t.Errorf("%s: got %q, %v; want %q", s.key, got, err, want)
		}
	}
}

// TestEditErrors checks that setting the key v gives a clear error if the file is invalid, or the value cannot be
// replaced safely.
func TestEditErrors(t *testing.T) {
	bomb := "a0: &a0 [x, x]\n" // its aliases double in size at each line
	for i := range 40 {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for _, c := range []struct{ path, text, want string }{
		{"a.json", `{"w": 1}`, `a.json: has no key "v"`},
		{"a.json", "{\"v\": \"1\",\n\"v\": \"2\"}", `a.json:1: key "v" is duplicated in line 2`},
		{"a.json", `{"v": {}}`, "not a string or a number"},
		// The new value 1.2.3 would have no quotes, and is not a number.
		{"a.json", `{"v": 1}`, "the edit would break a.json"},
		{"a.json", `{"v": "1"} x`, "a.json:1: is not valid JSON"},
		{"a.toml", "\nv = \"1", "a.toml:2: is not valid TOML"},
		{"a.toml", "\nv =\u00a0\"1\"", "a.toml:2: is not valid TOML: unexpected character U+00A0"},
		{"a.toml", "v = “1”", "unexpected character U+201C"},
		{"a.yaml", "v: >-\n  1.0\n", "a.yaml:1: cannot edit"},
		{"a.yaml", bomb, "alias"},
		{"a.xml", "<v>1<!-- -->.0</v>", "cannot edit"},
		{"a.xml", "<v>\n</w>", "a.xml:2: is not valid XML"},
		{"build.gradle", "v = 1", "use a pattern"},
	} {
		if _, err := setKey(c.path, "v", c.text, "1.2.3"); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %s", c.text, err, c.want)
		}
	}
}

// FuzzEdit checks that an edit can be read back, that a second one touches only the same bytes, and that an independent
// parser still accepts the file.
func FuzzEdit(f *testing.F) {
	for _, s := range samples {
		f.Add(s.name, s.key, strings.Replace(s.text, "§", "1.0.0", 1))
	}
	f.Fuzz(func(t *testing.T, name, key, text string) {
		const first, second = "71.82.93", "4.5.6-rc.7"
		edited, err := setKey(name, key, text, first)
		if err != nil || strings.Count(edited, first) != 1 {
			return
		}
		if again, err := setKey(name, key, edited, second); again != strings.Replace(edited, first, second, 1) {
			t.Errorf("%q became %q, and then %q, %v", text, edited, again, err)
		}
		unmarshal := map[string]func([]byte, any) error{"a.json": json.Unmarshal, "a.toml": toml.Unmarshal}[name]
		if unmarshal != nil && unmarshal([]byte(text), new(any)) == nil && unmarshal([]byte(edited), new(any)) != nil {
			t.Errorf("%q became invalid: %q", text, edited)
		}
	})
}

// TestWriteIsAllOrNothing checks that one bad edit keeps Write from making any of the others.
func TestWriteIsAllOrNothing(t *testing.T) {
	testenv.SkipOnWindows(t, "symbolic links")
	root := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"edit", "delete", "other", ".git/config", "sub/.GIT/config", "bare/HEAD", "bare/objects/x", "bare/refs/x"} {
		must(os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o777))
		must(os.WriteFile(filepath.Join(root, name), []byte("old"), 0o666))
	}
	for link, target := range map[string]string{"to-file": ".git/config", "to-dir": ".git", "out": t.TempDir(), "same": "edit"} {
		must(os.Symlink(target, filepath.Join(root, link)))
	}

	// state returns the contents of the three files that the good edits touch, and of a temporary file, each followed
	// by a comma.
	state := func() (all string) {
		for _, name := range []string{"edit", "delete", "create", "edit" + manifest.TempSuffix} {
			text, _ := os.ReadFile(filepath.Join(root, name))
			all += string(text) + ","
		}
		return all
	}
	const untouched, written = "old,old,,,", "new,,new,,"
	dir, err := manifest.Open(root)
	must(err)
	old, next := []byte("old"), []byte("new")
	good := []manifest.Edit{{Path: "edit", Old: old, New: next}, {Path: "delete", Old: old}, {Path: "create", New: next}}

	// Add an edit of each of these paths to the good ones, and expect its error.
	for name, want := range map[string]string{
		// The edit of "other" expects no file there, "same" links to a file that is already edited, and "none" does not exist.
		"other": "has changed", "same": "conflicting", "out/x": "out of the root", "../x": "out of the root", "none/x": "none/x",
		".git/new": "version control", "sub/.GIT/config": "version control", "to-file": "version control",
		"to-dir/config": "version control", "bare/HEAD": "version control",
	} {
		err := dir.Write(append(good, manifest.Edit{Path: name, New: next}))
		if err == nil || !strings.Contains(err.Error(), want) || state() != untouched {
			t.Errorf("%s: got %v and files %s, want %s", name, err, state(), want)
		}
	}

	// On their own, the good edits are made.
	if must(dir.Write(good)); state() != written {
		t.Errorf("files: %s", state())
	}
}
