package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestOversizedDetails checks that a release succeeds although its details exceed the limits. Notes are cut, and the
// requirements that are left out are counted.
//
// The package p0 has 2,101 requirements, of which one has an invalid name. The others are cut to fsm.MaxRequirements, which is
// 2,000, and then halved twice to fit into fsm.MaxDescribeSize. That keeps 500, and leaves out 1,601.
func TestOversizedDetails(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	const packages = 20
	m := newMonorepo(t, monorepoSize{packages: packages, changesets: 1})
	var changeset, dependencies strings.Builder
	for i := range packages {
		fmt.Fprintf(&changeset, "p%d: minor\n", i)
	}
	for i := range 2100 {
		fmt.Fprintf(&dependencies, `"library-%d": "^1.0.0-%s", `, i, strings.Repeat("x", 200))
	}
	for name, text := range map[string]string{
		".changeset/c0.md":   "---\n" + changeset.String() + "---\n\n" + strings.Repeat("One of many lines.\n", 1000),
		"p/0/0/package.json": `{"name": "p0", "version": "1.0.0", "dependencies": {` + dependencies.String() + `"no name": "1"}}`,
	} {
		if err := os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	m.run("git", "commit", "-qam", "Add much")
	output, _ := m.run(commandName, "publish")
	if !bytes.Contains(output, []byte("the details of p0@1.1.0 lack 1601 of its requirements")) {
		t.Errorf("publish printed\n%.2000s", output)
	}
	versions, _ := m.run(commandName, "versions", "--details", "-o", "json")
	if n := bytes.Count(versions, []byte("(cut at 16 KiB)")); n != packages {
		t.Errorf("%d versions have notes that are cut, want %d", n, packages)
	}
}
