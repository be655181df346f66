package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/test/testenv"
)

func dirWithSettings(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, config.FileName), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func parse(t *testing.T, text string) *config.Config {
	t.Helper()
	c, err := config.Parse(config.FileName, []byte(text))
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return c
}

func diffSettings(want, got *config.Config, options ...cmp.Option) string {
	return cmp.Diff(want, got, append(options, cmpopts.IgnoreUnexported(config.Config{}), cmpopts.EquateEmpty())...)
}

// TestQuotedTrueIsACommand checks that upload: "true" names the program true, whereas upload: true asks for the
// default.
func TestQuotedTrueIsACommand(t *testing.T) {
	c := parse(t, `packages: {a: {upload: "true"}, b: {upload: true}}`)
	if a, b := c.Packages["a"].Upload, c.Packages["b"].Upload; a != "true" || b != "" {
		t.Errorf(`the uploads are %q and %q, want the command "true" and the default`, a, b)
	}
}

// TestFind checks that Find reads the tesd.yaml of a parent folder, but does not look beyond the root of a nested
// repository.
func TestFind(t *testing.T) {
	dir := dirWithSettings(t, "\ufeffendpoints: [https://n1.example]\r\nregistry: ui\r\ngroups: [[a]]\r\nprepare:\r\nchangelog: false\r\n"+
		"packages: {a: {dir: ./a/, tag: 'v{version}', release: false, changelog: ./NEWS.md}}\r\n")
	if err := os.MkdirAll(filepath.Join(dir, "a/nested/.git"), 0o700); err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]*config.Config{
		"a/nested": {},
		"a": {
			Path: filepath.Join(dir, config.FileName), Endpoints: []string{"https://n1.example"}, Registry: "ui",
			Groups: [][]string{{"a"}}, Changelog: config.Changelog{Path: config.Off},
			Packages: map[string]config.Package{"a": {Dir: "a", Tag: config.PlainTag, Release: new(false), Changelog: config.Changelog{Path: "NEWS.md"}}},
		},
	} {
		got, err := config.Find(filepath.Join(dir, from))
		if diff := diffSettings(want, got); err != nil || diff != "" {
			t.Errorf("Find(%s): %v (-want +got):\n%s", from, err, diff)
		}
	}
}

// TestErrorsNameTheLineAndAWayOut checks that each mistake in line 2 of tesd.yaml gives an error with that line, and
// with the given advice.
func TestErrorsNameTheLineAndAWayOut(t *testing.T) {
	for text, want := range map[string]string{
		"dependants: never":                                `unknown key "dependants"; did you mean dependents?`,
		"packages: {a: {relase: false}}":                   `did you mean release?`,
		"commits: {zzz: 1}":                                "the keys are types, below-1.0",
		"release: false":                                   "it belongs below packages",
		"publish.build: make":                              `write "publish:" on a line of its own`,
		"peers: keep":                                      `unknown key "peers"`,
		"branches: ['!wip']":                               "cannot be negated",
		"branches: []":                                     "remove the key to allow any branch",
		"packages: {a: {upload: yes}}":                     "write true or false instead of yes",
		"ignore-tags: ['!v1*']":                            "cannot be negated",
		"paths: ['!../docs']":                              "outside the checkout",
		"commits: {types: {'fix(ui)': none}}":              "one word without a scope",
		`commits: {sections: {fix: "a\nb"}}`:               "a single line",
		`commits: {prefix: '\Qa'}`:                         `close \Q with \E`,
		"packages: {a: {baseline: 1.0.0}}":                 "the keys are version, commit",
		"token: x":                                         "holds no secrets",
		"registry: b":                                      "merge it with the one in line 1",
		"dependents: often":                                `dependents is "often"; want`,
		"commits: {types: {docs: tiny}}":                   `docs is "tiny"; want`,
		"infer: no":                                        "expected true or false",
		"groups: [a, b]":                                   "written as [[a, b]]",
		"groups: [[@a/b]]":                                 "needs quotes",
		"prepare: [make]":                                  "expected a non-empty string",
		"paths: [!docs/**]":                                "quote text that begins with !",
		"paths: [!docs x]":                                 "quote text that begins with !",
		"tag: {version}":                                   "quote text that begins with !, {",
		"packages: [a]":                                    "expected a mapping, such as",
		"exclude: ['[']":                                   "close each [",
		"commits: {prefix: '(a'}":                          `write \ before`,
		"repository: git@git.example:a/b":                  "expected a web address, such as",
		"repository: https://me:pw@git.example":            "remove the credentials",
		"tag: v":                                           "must end in {version}",
		"tag: '{package}@{version}'":                       "unknown placeholder {package}; use",
		"old-tags: [false]":                                "must end in {version}",
		"commit-message: 'release {name}'":                 "unknown placeholder {name}; use",
		`commit-message: "\nrelease"`:                      "needs a subject",
		`commit-message: "a\n\n- {versions}"`:              "remove or reword it",
		`commit-message: "a\n\nTesd-Reservation: 1"`:       "remove or reword it",
		"forge-releases: drafts":                           "want true, false or draft",
		"changelog: main.go":                               "Markdown",
		"changelog: {heading: '{date}'}":                   "needs {version} or {tag}",
		"packages: {a: {dir: ../a}}":                       "paths are relative to tesd.yaml",
		"packages: {a: {scheme: roman}}":                   "roman",
		"packages: {a: {baseline: {commit: v1}}}":          "git rev-parse",
		"packages: {a: {baseline: {version: ?x}}}":         "such as 1.2.3",
		"packages: {a: {files: [{path: x.json}]}}":         "key",
		"packages: {a: {copies: [{path: x, pattern: x}]}}": "write {version} there",
		"packages: {a: {copies: [{path: x, pattern: '[{version}'}]}}": "missing closing ]",
		"publish: {indexes: {npm.example/house: [a]}}":                "an index is public, a name, a host, or an address",
		"publish: {indexes: {public: ['!a']}}":                        "cannot be negated",
		"publish: {generated: ['[']}":                                 "close each [",
		"--- {}":                                                      "more than one document",
	} {
		// Line 1 is always the same, which makes the case "registry: b" a duplicate.
		_, err := config.Load(dirWithSettings(t, "registry: a\n"+text))
		if err == nil || !strings.Contains(err.Error(), "tesd.yaml:2: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q at line 2", text, err, want)
		}
	}
}

// TestAllErrorsAreListed checks that one error reports both the unknown key and the wrong type.
func TestAllErrorsAreListed(t *testing.T) {
	_, err := config.Parse(config.FileName, []byte("tags: x\npackages:\n  a:\n    private: 1\n"))
	if err == nil || !strings.Contains(err.Error(), "tesd.yaml:1: ") || !strings.Contains(err.Error(), "tesd.yaml:4: ") {
		t.Errorf("got %v, want errors in lines 1 and 4", err)
	}
}

// TestLinkOutOfTheCheckoutIsNotRead checks that a tesd.yaml that links to a file elsewhere is refused, and that the
// error shows nothing of that file.
func TestLinkOutOfTheCheckoutIsNotRead(t *testing.T) {
	testenv.SkipOnWindows(t, "symbolic links")
	dir := t.TempDir()
	outside := filepath.Join(dirWithSettings(t, "secret: x\n"), config.FileName)
	if err := os.Symlink(outside, filepath.Join(dir, config.FileName)); err != nil {
		t.Fatal(err)
	}
	_, err := config.Load(dir)
	if err == nil || !strings.Contains(err.Error(), "tesd.yaml:1: ") || !strings.Contains(err.Error(), "replace the link") || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v, want advice without the content", err)
	}
}

// TestNodeConfigurationIsNotRead checks that a tesd.yaml with the settings of a node is ignored, without an error.
func TestNodeConfigurationIsNotRead(t *testing.T) {
	if c, err := config.Load(dirWithSettings(t, "node-id: n1\nlog-level: debug\n")); err != nil || c.Path != "" {
		t.Errorf("got %+v, %v; want no settings", c, err)
	}
}

// TestRepositoryIsAWebAddress checks that the setting repository loses a final slash and ".git".
func TestRepositoryIsAWebAddress(t *testing.T) {
	const want = "https://git.example/acme/ui"
	for _, suffix := range []string{"", "/", ".git", ".git/"} {
		if got := parse(t, "repository: "+want+suffix).Repository; got != want {
			t.Errorf("with the suffix %q: got %s, want %s", suffix, got, want)
		}
	}
}

// TestPosition checks that Position gives the line of a key. For a missing key, it gives the line of the nearest
// parent, or only the file.
func TestPosition(t *testing.T) {
	c := parse(t, "groups:\n  - [a]\n  - - b\n    - c\npackages:\n  a:\n    dir: a\n")
	for want, key := range map[string][]any{
		"tesd.yaml:4": {"groups", 1, 1}, "tesd.yaml:7": {"packages", "a", "dir"}, "tesd.yaml:6": {"packages", "a", "tag"}, "tesd.yaml": {"tag"},
	} {
		if got := c.Position(key...); got != want {
			t.Errorf("Position(%v) = %s, want %s", key, got, want)
		}
	}
}

// TestTagFormat checks each placeholder of a tag format, for @acme/ui 1.2.3+7 in the folder libs/web.
func TestTagFormat(t *testing.T) {
	for format, want := range map[config.TagFormat]string{
		"{name}@{version}":            "@acme/ui@1.2.3+7",
		"{unscoped}-v{version}":       "ui-v1.2.3+7",
		"{dir}/{version}":             "libs/web/1.2.3+7",
		"{folder}-{version}":          "web-1.2.3+7",
		"v{major}.{minor}.{patch}":    "v1.2.3",
		"rel_{major}_{minor}_{patch}": "rel_1_2_3",
	} {
		if got := format.For("@acme/ui", "libs/web").Tag("1.2.3+7"); got != want {
			t.Errorf("%s gives %s, want %s", format, got, want)
		}
	}
}

// TestCheckIndex checks which texts can name an index, and that the error does not repeat one,
// because it may hold a token.
func TestCheckIndex(t *testing.T) {
	for name, c := range map[string]struct {
		text    string
		isValid bool
	}{
		"a name":             {text: "public", isValid: true},
		"a host with a port": {text: "npm.example:8443", isValid: true},
		"an address":         {text: "sparse+https://crates.example/house/", isValid: true},
		"a variable first":   {text: "${SERVER}/house/", isValid: true},
		"nothing":            {text: ""},
		"no scheme":          {text: "npm.example/secret/"},
		"no host":            {text: "https:///secret/"},
		"two words":          {text: "public secret"},
	} {
		t.Run(name, func(t *testing.T) {
			err := config.CheckIndex(c.text)

			if (err == nil) != c.isValid || err != nil && strings.Contains(err.Error(), "secret") {
				t.Errorf("%q: got %v; want it to be valid: %t", c.text, err, c.isValid)
			}
		})
	}
}
