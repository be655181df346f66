package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/tesd/tesd/internal/test/testenv"
)

// runScripts is [testscript.Run] with patterns that do not match a hash, a time or a port by chance; see literalNumbers.
// The commands stdout, stderr and grep cannot be replaced, so it runs copies of the scripts, with the same line numbers.
func runScripts(t *testing.T, p testscript.Params) {
	testenv.SkipOnWindows(t, "the programs, paths and error messages of Unix")
	if *update { // the results belong in the originals
		p.UpdateScripts = true
		testscript.RunT(scriptTest{t}, p)
		return
	}
	originals, err := filepath.Glob(filepath.Join(p.Dir, "*.txtar"))
	if err != nil {
		t.Fatal(err)
	}
	p.Dir = t.TempDir()
	for _, original := range originals {
		script, err := txtar.ParseFile(original)
		if err != nil {
			t.Fatal(err)
		}
		script.Comment = []byte(literalNumbers(string(script.Comment)))
		if err := os.WriteFile(filepath.Join(p.Dir, filepath.Base(original)), txtar.Format(script), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	testscript.RunT(scriptTest{t}, p)
}

// A scriptTest is the test of a script. Unlike the wrapper of [testscript.Run], it gives access to its [testing.T].
type scriptTest struct{ *testing.T }

func (t scriptTest) Verbose() bool { return testing.Verbose() }

func (t scriptTest) Run(name string, run func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { run(scriptTest{t}) })
}

var (
	// assertion matches a line of a script up to its pattern, and the pattern with its quotes.
	assertion = regexp.MustCompile(`(?m)^( *(?:\[\S+\] +)*(?:! +)?(?:stdout|stderr|grep) +(?:-count=\d+ +)?)((?:'[^'\n]*'|[^\s'])+)`)

	dottedNumber = regexp.MustCompile(`\d(\.[\d\[(]\d*)+`)
	bareNumber   = regexp.MustCompile(`^'?([0-9a-f]+)'?$`)
)

// literalNumbers rewrites the patterns of a script. A dot within a version matches only a dot, so 1.1.0 does not match the
// 12110 in a hash. A pattern that has only hexadecimal digits matches only a whole word, so 404 does not match the port 34041.
func literalNumbers(script string) string {
	return assertion.ReplaceAllStringFunc(script, func(line string) string {
		parts := assertion.FindStringSubmatch(line)
		command, pattern := parts[1], parts[2]
		pattern = dottedNumber.ReplaceAllStringFunc(pattern, func(number string) string {
			return strings.ReplaceAll(number, ".", `\.`)
		})
		return command + bareNumber.ReplaceAllString(pattern, `\b$1\b`)
	})
}

// TestLiteralNumbers checks that the patterns of scripts are rewritten so that a dot in a version matches only a dot,
// and a bare number only a whole one. Only the pattern of stdout, stderr or grep changes, not a file name or an argument of exec.
func TestLiteralNumbers(t *testing.T) {
	for line, want := range map[string]string{
		`! stdout 1.1.0`:                       `! stdout 1\.1\.0`,
		`[long] stderr -count=2 'a 10.2.3 b'`:  `[long] stderr -count=2 'a 10\.2\.3 b'`,
		`! grep '2.0.[01]|1.0.(1|2)' v1.2.txt`: `! grep '2\.0\.[01]|1\.0\.(1|2)' v1.2.txt`,
		`stdout 'it''s 1.0'`:                   `stdout 'it''s 1\.0'`,
		`! stderr '404'`:                       `! stderr \b404\b`,
		`stdout '1\.0.*2 .{81} 3.+4'`:          `stdout '1\.0.*2 .{81} 3.+4'`,
		`exec grep 1.0 file`:                   `exec grep 1.0 file`,
	} {
		if got := literalNumbers(line); got != want {
			t.Errorf("%s became %s, want %s", line, got, want)
		}
	}
}
