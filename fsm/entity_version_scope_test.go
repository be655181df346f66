package fsm_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

// npmIncrements returns 20,000 random versions with a scope, a preid, and the result of semver.inc of npm 7.8.5,
// which is empty for an error. Tabs separate them.
func npmIncrements(t *testing.T) []byte {
	t.Helper()
	packed, err := os.ReadFile("testdata/npm-increments.tsv.gz")
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	rows, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// TestIncAsNpm checks that Inc agrees with the recorded results of npm's semver.inc.
func TestIncAsNpm(t *testing.T) {
	for row := range strings.Lines(string(npmIncrements(t))) {
		// A row has a version, a scope, a preid and npm's result, which is empty for an error.
		part := strings.Split(strings.TrimSuffix(row, "\n"), "\t")
		v, err := fsm.ParseVersion(part[0])
		if err != nil {
			t.Fatal(err)
		}
		scope, err := fsm.ParseScope(part[1])
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if next, err := v.Inc(scope, part[2]); err == nil {
			got = next.String()
		}
		if got != part[3] {
			t.Errorf("%s %s with preid %q = %q, npm says %q", part[0], part[1], part[2], got, part[3])
		}
	}
}

// TestRecordedIncrements checks that the npm of this machine still gives the recorded results on which TestIncAsNpm relies.
func TestRecordedIncrements(t *testing.T) {
	testenv.SkipUnlessWide(t)
	root, err := exec.Command("npm", "root", "-g").Output()
	if err != nil {
		testenv.Missing(t, "npm")
	}
	const script = `
const inc = require(process.argv[1])
for (const row of require('fs').readFileSync(0, 'utf8').trimEnd().split('\n')) {
  const [version, scope, preid] = row.split('\t')
  console.log([version, scope, preid, inc(version, scope, preid || undefined) || ''].join('\t'))
}`
	node := exec.Command("node", "-e", script, filepath.Join(strings.TrimSpace(string(root)), "npm/node_modules/semver/functions/inc.js"))
	rows := npmIncrements(t)
	node.Stdin = bytes.NewReader(rows)
	got, err := node.Output()
	if err != nil {
		t.Fatalf("node: %v\n%s", err, err.(*exec.ExitError).Stderr)
	}
	if !bytes.Equal(got, rows) {
		t.Error("npm gives other results than those recorded")
	}
}
