package upgrade_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// public are the packages that other programs can import.
var public = []string{"client", "client/clienttest", "cluster", "fsm", "httpapi"}

// TestExportedNamesStay checks that the public packages have no incompatible change since a release, apart from a list of harmless
// ones.
func TestExportedNamesStay(t *testing.T) { forEachRelease(t, testExportedNamesStay) }

func testExportedNamesStay(t *testing.T, b *builds) {
	old, current := load(t, b.source, unoptimized), load(t, ".")
	harmless := regexp.MustCompile(`^(` + strings.Join([]string{
		`httpapi\.Node\.\w+: added`, // only tesd implements it
		`fsm\.MaxLevel: value changed .*`,
		// These methods return types of internal packages, which have moved. Other programs cannot name those types.
		`(cluster|httpapi)\.\S*Node\)?\.(Feed|SigningKeys?): changed from .*/internal/.*`,
		`httpapi\.Config\.Issuers: changed from .*/internal/.*`, // the same holds for this field
		// apidiff does not follow aliases into another package; see TestAliasedTypes.
		`fsm\.\S+: changed from Scope to \S+/internal/version\.Scope`,
		`fsm\.(Version|ParseVersion|ParseScope): changed from .*`,
	}, "|") + `)$`)
	for _, name := range public {
		path := modulePath + "/" + name
		for _, change := range apidiff.Changes(old[path].Types, current[path].Types).Changes {
			if !change.Compatible && !harmless.MatchString(name+"."+change.Message) {
				t.Errorf("%s: %s", name, change.Message)
			}
		}
	}
}

// TestAliasedTypes checks that fsm.Version and fsm.Scope keep their released fields, methods and numbers. They are aliases, which
// TestExportedNamesStay cannot follow. The declarations only have to compile, and the scopes must count from 1 in this order.
func TestAliasedTypes(t *testing.T) {
	var (
		_ func(string) (fsm.Scope, error)   = fsm.ParseScope
		_ func(string) (fsm.Version, error) = fsm.ParseVersion
		_ struct {
			Major, Minor, Patch uint64
			Pre, Build          string
		} = fsm.Version{}
		_ interface {
			Bump(fsm.Scope) (fsm.Version, error)
			Compare(fsm.Version) int
			Inc(fsm.Scope, string) (fsm.Version, error)
			StepTo(fsm.Version) fsm.Scope
			String() string
		} = fsm.Version{}
	)
	for i, scope := range []fsm.Scope{fsm.Major, fsm.Minor, fsm.Patch, fsm.Premajor, fsm.Preminor, fsm.Prepatch, fsm.Prerelease, fsm.Release} {
		if int(scope) != i+1 {
			t.Errorf("%s is %d, want %d", scope.String(), scope, i+1)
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

// TestReleasedProgram checks that testdata/program, which was written for a release and embeds a node, still compiles and prints
// the same with the packages of this checkout.
func TestReleasedProgram(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	ports, err := loopback.Claim(1)
	if err != nil {
		t.Fatal(err)
	}
	defer ports.Release()
	const want = "1.5.0 at revision 2 with 2 valid receipts" // as with the packages of the release
	if got, err := output(".", "go", "run", "./testdata/program", t.TempDir(), ports.Addresses[0]); err != nil || got != want {
		t.Errorf("the program prints %q, %v", got, err)
	}
}

// TestReleasedExamples runs the release's own examples and tests of the client with the packages of this checkout. They
// are in a module of their own, which has the dependencies of this one.
func TestReleasedExamples(t *testing.T) { forEachRelease(t, testReleasedExamples) }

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
