package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/cmd/tesd/internal/config"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

func checkout(t *testing.T, text string) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, config.FileName), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestFind(t *testing.T) {
	dir := checkout(t, "\ufeffendpoints: [https://n1.example]\r\nregistry: ui\r\ngroups: [[a]]\r\nprepare:\r\npackages: {a: {dir: ./a/, tag: 'v{version}'}}\r\n")
	if err := os.MkdirAll(filepath.Join(dir, "a/nested/.git"), 0o700); err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]*config.Config{
		"a/nested": {},
		"a": {
			Path: filepath.Join(dir, config.FileName), Endpoints: []string{"https://n1.example"}, Registry: "ui",
			Groups:   [][]config.Pattern{{{Text: "a", Line: 3}}},
			Packages: map[string]config.Package{"a": {PackageOptions: workspace.PackageOptions{Dir: "a"}, TagPrefix: new("v")}},
		},
	} {
		got, err := config.Find(filepath.Join(dir, from))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("Find(%s): %v (-want +got):\n%s", from, err, diff)
		}
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	for text, want := range map[string]string{
		"dependants: never":                        `unknown key "dependants"`,
		"dependents: often":                        `dependents is "often"`,
		"token: x":                                 "holds no secrets",
		"registry: b":                              "is duplicated",
		"groups: [a, b]":                           "expected a list",
		"groups: [[@a/b]]":                         "needs quotes",
		"exclude: ['[']":                           "not a valid pattern",
		"prepare: [make]":                          "expected a non-empty string",
		"packages: [a]":                            "expected a mapping",
		"packages: {a: {dir: ../a}}":               "outside the checkout",
		"packages: {a: {private: 1}}":              "true or false",
		"packages: {a: {tag: v}}":                  "{version}",
		"packages: {a: {scheme: roman}}":           "roman",
		"packages: {a: {files: [{path: x.json}]}}": "key",
		"--- {}":                                   "more than one document",
	} {
		_, err := config.Load(checkout(t, "registry: a\n"+text))
		if err == nil || !strings.Contains(err.Error(), "tesd.yaml:2: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q at line 2", text, err, want)
		}
	}
}

func TestNodeConfigurationIsNotRead(t *testing.T) {
	if c, err := config.Load(checkout(t, "node-id: n1\nlog-level: debug\n")); err != nil || c.Path != "" {
		t.Errorf("got %+v, %v; want no settings", c, err)
	}
}
