package upgrade_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// public are the packages that other programs may rely on.
var public = []string{"client", "client/clienttest"}

// TestExportedNamesStay checks that the public packages have no incompatible change since the
// last release, apart from those that the changelog announces.
func TestExportedNamesStay(t *testing.T) { withLastRelease(t, testExportedNamesStay) }

func testExportedNamesStay(t *testing.T, b *builds) {
	announced := []string{"OwnersResponse.Available: removed", "Reservation.LongNumber: removed"}
	old, current := load(t, b.source, unoptimized), load(t, ".")
	for _, name := range public {
		path := modulePath + "/" + name
		for _, change := range apidiff.Changes(old[path].Types, current[path].Types).Changes {
			if !change.Compatible && !slices.Contains(announced, change.Message) {
				t.Errorf("%s: %s", name, change.Message)
			}
		}
	}
}

// load returns the types of the public packages of the module that a directory belongs to, by path.
func load(t *testing.T, dir string, buildFlags ...string) map[string]*packages.Package {
	t.Helper()
	var patterns []string
	for _, name := range public {
		patterns = append(patterns, modulePath+"/"+name)
	}
	loaded, err := packages.Load(&packages.Config{Dir: dir, BuildFlags: buildFlags, Mode: packages.LoadTypes}, patterns...)
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string]*packages.Package)
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("loading %s: %v", p.PkgPath, p.Errors)
		}
		all[p.PkgPath] = p
	}
	return all
}

// TestReleasedExamples runs the release's own examples and tests of the client with the packages of this checkout. They
// are in a module of their own, which has the dependencies of this one.
func TestReleasedExamples(t *testing.T) { withLastRelease(t, testReleasedExamples) }

func testReleasedExamples(t *testing.T, b *builds) {
	root, err := output(".", "go", "list", "-m", "-f", "{{.Dir}}", modulePath)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	copyFile(t, filepath.Join(root, "go.mod"), filepath.Join(dir, "go.mod"))
	copyFile(t, filepath.Join(root, "go.sum"), filepath.Join(dir, "go.sum"))
	for _, file := range []string{"client/example_test.go", "client/clienttest/server_test.go", "client/clienttest/failures_test.go"} {
		copyFile(t, filepath.Join(b.source, file), filepath.Join(dir, filepath.Base(filepath.Dir(file)), filepath.Base(file)))
	}
	for _, args := range [][]string{
		{"mod", "edit", "-module=example.com/program", "-require=" + modulePath + "@v0.0.0", "-replace=" + modulePath + "=" + root},
		{"test", "-mod=mod", "-vet=off", "./..."},
	} {
		if _, err := output(dir, append([]string{"go"}, args...)...); err != nil {
			t.Fatal(err)
		}
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	content, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, content, 0o644); err != nil {
		t.Fatal(err)
	}
}
