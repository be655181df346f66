package publish

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestMissingEmbeds checks that a pattern of go:embed counts exactly if it fails for the users of a
// library. Unless a case says otherwise, web/web.go has the pattern.
func TestMissingEmbeds(t *testing.T) {
	for _, c := range []struct {
		name, pattern string
		others        string // the further files that users get
		file, header  string // of the Go file
		root          string // the text of root.go
		module        string
		want          string
	}{
		{name: "missing", pattern: "a.txt", others: "a.txt", want: "m/web/web.go:3 embeds a.txt"},
		{name: "present", pattern: "a.txt", others: "web/a.txt"},
		{name: "one of two", pattern: `"a b.txt" c.txt`, others: "web/c.txt", want: "m/web/web.go:3 embeds a b.txt"},
		{name: "glob", pattern: "*/*.txt", others: "web/dist/a.txt"},
		{name: "glob in a name", pattern: "d?st/[ab].txt", others: "web/a web/dist/b.txt web/e"},
		{name: "in a folder with a longer name", pattern: "a.txt", others: "web/a.txt.old webs/a.txt", want: "m/web/web.go:3 embeds a.txt"},
		{name: "folder", pattern: "dist", others: "web/dist/js/a.js"},
		{name: "folder with hidden files", pattern: "dist", others: "web/dist/.keep web/dist/_x/a", want: "m/web/web.go:3 embeds dist"},
		{name: "all of such a folder", pattern: "all:dist", others: "web/dist/.keep"},
		{name: "glob for a hidden file", pattern: "dist/*", others: "web/dist/.keep"},
		{name: "glob for such a folder", pattern: "ui/*", others: "web/ui/a web/ui/dist/.keep", want: "m/web/web.go:3 embeds ui/*"},
		{name: "in the root", pattern: "a.txt", file: "m.go", want: "m/m.go:3 embeds a.txt"},
		{name: "present in the root", pattern: "dist", file: "m.go", others: "dist/a"},
		{name: "saved on Windows", pattern: "a.txt\r", header: "\uFEFFpackage web\r", want: "m/web/web.go:3 embeds a.txt"},
		{name: "one platform", pattern: "a.dll", file: "web/web_windows.go", want: "m/web/web_windows.go:3 embeds a.dll"},
		{name: "without a tag", pattern: "dist", header: "//go:build !dev\n\npackage web", want: "m/web/web.go:5 embeds dist"},
		{name: "with a tag", pattern: "dist", header: "//go:build assets\n\npackage web"},
		{name: "test", pattern: "a.txt", file: "web/web_test.go"},
		{name: "testdata", pattern: "a.txt", file: "web/testdata/x/x.go"},
		{name: "hidden package", pattern: "a.txt", file: "_examples/x.go"},
		{name: "internal package", pattern: "a.txt", file: "internal/web/web.go"},
		{name: "internal module", pattern: "a.txt", module: "example.test/internal/m"},
		{name: "program", pattern: "a.txt", header: "package main"},
		{name: "part of a program", pattern: "a.txt", root: "package main"},
		{name: "beside a generator", pattern: "a.txt", root: "//go:build ignore\n\npackage main", want: "m/web/web.go:3 embeds a.txt"},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := cmp.Or(c.header, "package web") + "\nimport \"embed\"\n//go:embed " + c.pattern + "\nvar Files embed.FS\n"
			sources := map[string][]byte{"m/" + cmp.Or(c.file, "web/web.go"): []byte(text)}
			if c.root != "" {
				sources["m/root.go"] = []byte(c.root)
			}
			downloaded := strings.Fields(c.others)
			for _, name := range slices.Sorted(maps.Keys(sources)) {
				downloaded = append(downloaded, strings.TrimPrefix(name, "m/"))
			}

			got := missingEmbeds(cmp.Or(c.module, "example.test/m"), "m", downloaded, nil, sources)

			expect(t, strings.Join(got, "; "), c.want)
		})
	}
}

// TestMayMatch checks that a pattern is only compared with the files that start as it does.
func TestMayMatch(t *testing.T) {
	files := []string{"a.svg", "ui/a.svg", "ui/svg/a.svg", "ui/svg/b.svg", "ui2/a.svg"}
	for _, c := range []struct{ dir, pattern, want string }{
		{dir: ".", pattern: "a.svg", want: "a.svg"},
		{dir: "ui", pattern: "svg/b.svg", want: "ui/svg/b.svg"},
		{dir: "ui", pattern: "all:svg", want: "ui/svg/a.svg ui/svg/b.svg"},
		{dir: "ui", pattern: "*.svg", want: "ui/a.svg ui/svg/a.svg ui/svg/b.svg"},
		{dir: "ui", pattern: "z", want: ""},
	} {
		t.Run(c.pattern, func(t *testing.T) {
			expect(t, strings.Join(mayMatch(c.dir, c.pattern, files), " "), c.want)
		})
	}
}
