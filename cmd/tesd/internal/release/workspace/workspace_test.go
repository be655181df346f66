package workspace_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"golang.org/x/tools/txtar"
)

// A testCase is an archive in testdata. Its files mark each expected edit as «old→new». The file "case" has the input,
// and "want" the packages, notes and errors.
type testCase struct {
	workspace.Options
	workspace.EditOptions
	Versions, Released map[string]string

	name, want    string
	before, after map[string]string
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readCases(t testing.TB) (cases []testCase) {
	names, _ := filepath.Glob("testdata/*.txtar")
	mark := regexp.MustCompile(`«(.*?)→(.*?)»`)
	for _, name := range names {
		archive, err := txtar.ParseFile(name)
		must(t, err)
		c := testCase{name: filepath.Base(name), before: map[string]string{}, after: map[string]string{}}
		for _, f := range archive.Files {
			switch text := string(f.Data); f.Name {
			case "case":
				must(t, json.Unmarshal(f.Data, &c))
			case "want":
				c.want = text
			default:
				c.before[f.Name], c.after[f.Name] = mark.ReplaceAllString(text, "$1"), mark.ReplaceAllString(text, "$2")
			}
		}
		cases = append(cases, c)
	}
	return cases
}

func checkout(t testing.TB, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o777))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
	}
	return dir
}

// run loads and edits a checkout. In the description, "follows" lists the dependencies that release a package.
func (c testCase) run(dir string) (description string, files []workspace.FileEdit) {
	w, err := workspace.Load(dir, c.Options)
	if err != nil {
		return fmt.Sprintln(err), nil
	}
	for _, p := range w.Packages {
		p.Released = c.Released[p.ID]
	}
	var lines []string
	for _, p := range w.Packages {
		line := p.ID + " " + p.Version
		add := func(ok bool, text string) {
			if ok {
				line += ", " + text
			}
		}
		add(p.Scheme != "", p.Scheme)
		add(p.Private, "private")
		add(p.TagsOnly, strings.TrimSpace("tags "+p.TagPrefix))
		add(p.Group != "", "group "+p.Group)
		for _, d := range p.Dependencies {
			v := c.Versions[d.On.ID]
			add(v != "" && d.Kind != workspace.Dev && d.Tied() && !d.Accepts(v), "follows "+d.On.ID)
		}
		lines = append(lines, line)
	}
	lines = append(lines, w.Notes...)
	for _, err := range w.Errors {
		lines = append(lines, "error: "+err.Error())
	}
	if edits, err := w.Edit(c.Versions, c.EditOptions); err != nil {
		lines = append(lines, "edit: "+err.Error())
	} else {
		lines, files = slices.Concat(lines, edits.Notes, edits.Warnings), edits.Files
	}
	return strings.Join(lines, "\n") + "\n", files
}

// savedOnWindows returns the case with a byte-order mark and CRLF in each file, and no line break at the end.
func (c testCase) savedOnWindows() testCase {
	convert := func(files map[string]string) map[string]string {
		converted := make(map[string]string)
		for name, text := range files {
			converted[name] = "\uFEFF" + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\r\n")
		}
		return converted
	}
	c.name, c.before, c.after = c.name+"/windows", convert(c.before), convert(c.after)
	return c
}

// TestEdit checks, for each case in testdata, what setting the versions reports and writes, and that doing so again
// changes nothing. Each case also runs as Windows would save its files.
//
// In an archive, the file "case" has the input, "want" has the report, and «old→new» marks each expected edit.
func TestEdit(t *testing.T) {
	var cases []testCase
	for _, c := range readCases(t) {
		cases = append(cases, c, c.savedOnWindows())
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			dir := checkout(t, c.before)
			got, files := c.run(dir)
			if got != c.want {
				t.Errorf("got:\n%swant:\n%s", got, c.want)
			}
			must(t, workspace.Write(dir, files))
			for name, want := range c.after {
				text, _ := os.ReadFile(filepath.Join(dir, name))
				if diff := cmp.Diff(want, string(text)); diff != "" {
					t.Errorf("%s (-want +got):\n%s", name, diff)
				}
			}
			if _, files := c.run(dir); len(files) > 0 {
				t.Errorf("a second edit changes %s", files[0].Path)
			}
		})
	}
}

// TestInterruptedWrite checks that after an edit has written only some of its three files, the next one writes exactly the rest. A
// requirement that still has the old version must not look like a deliberate pin.
func TestInterruptedWrite(t *testing.T) {
	c := testCase{Versions: map[string]string{"a": "2.0.0", "b": "2.0.0"}}
	for written := range 3 {
		dir := checkout(t, map[string]string{
			"a/package.json": `{"name": "a", "version": "1.0.0"}`,
			"b/package.json": `{"name": "b", "version": "1.0.0", "dependencies": {"a": "1.0.0"}}`,
			"c/package.json": `{"name": "c", "version": "1.0.0", "dependencies": {"b": "1.0.0"}}`,
		})
		_, all := c.run(dir)
		must(t, workspace.Write(dir, all[:written]))
		if _, rest := c.run(dir); !cmp.Equal(rest, all[written:]) {
			t.Errorf("after %d files: got %s, want %s", written, rest, all[written:])
		}
	}
}

// FuzzEdit replaces one file of a test case. Nothing may panic, and a second edit must have nothing left to do.
func FuzzEdit(f *testing.F) {
	cases := readCases(f)
	for i, c := range cases {
		for name, text := range c.before {
			if strings.Count(name, "/") == 0 || strings.HasPrefix(name, "b/") {
				f.Add(uint(i), name, text)
			}
		}
	}
	f.Fuzz(func(t *testing.T, i uint, name, text string) {
		c := cases[i%uint(len(cases))]
		if c.before[name] == "" {
			return
		}
		dir := checkout(t, c.before)
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
		_, files := c.run(dir)
		for _, edit := range files {
			must(t, os.WriteFile(filepath.Join(dir, edit.Path), edit.New, 0o666))
		}
		if _, files := c.run(dir); len(files) > 0 {
			t.Errorf("a second edit changes %s", files)
		}
	})
}

// BenchmarkEdit gives every package a new major version. The time per package should not depend on their number.
func BenchmarkEdit(b *testing.B) {
	for _, e := range []struct{ file, root, entry, member string }{
		{"package.json", `{"workspaces": ["*"]}`, "", `{"name": "SELF", "version": "0.1.0", "dependencies": {"DEP": "^0.1.0"}}`},
		{"Cargo.toml", "[workspace]\nmembers = ['*']\n[workspace.dependencies]\n", "SELF = {path = 'SELF', version = '0.1.0'}\n",
			"[package]\nname = 'SELF'\nversion = '0.1.0'\n[dependencies]\nDEP.workspace = true\n"},
		{"pyproject.toml", "[tool.uv.workspace]\nmembers = ['*']\n[tool.uv.sources]\n", "SELF.workspace = true\n",
			"[project]\nname = 'SELF'\nversion = '0.1.0'\ndependencies = ['DEP==0.1.0']\n"},
		{"go.mod", "module root\n", "require SELF v0.1.0 // indirect\n", "module SELF\nrequire DEP v0.1.0\nreplace DEP => ../DEP\n"},
	} {
		for _, n := range []int{500, 5000} {
			b.Run(fmt.Sprint(e.file, "/", n), func(b *testing.B) {
				files, c := map[string]string{e.file: e.root}, testCase{Versions: map[string]string{}}
				for i := range n {
					name := fmt.Sprint("p", i)
					fill := strings.NewReplacer("SELF", name, "DEP", fmt.Sprint("p", i/2)).Replace
					files[e.file] += fill(e.entry)
					files[name+"/"+e.file], c.Versions[name] = fill(e.member), "1.0.0"
				}
				dir := checkout(b, files)
				b.ReportAllocs()
				for b.Loop() {
					if _, edits := c.run(dir); len(edits) < n {
						b.Fatalf("%d edits", len(edits))
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/package")
			})
		}
	}
}
