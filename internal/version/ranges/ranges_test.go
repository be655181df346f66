package ranges

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

var moves = []struct {
	syntax             Syntax
	text, old, v, want string // want is empty if the range cannot move
}{
	{NPM, "^1.0.0", "1.2.3", "2.0.0", "^2.0.0"},
	{NPM, "= v1.2.3", "1.2.3", "1.2.4", "= v1.2.4"},
	{NPM, "1", "1.2.3", "2.0.0", "2"},
	{NPM, "1.x.x", "1.2.3", "2.1.0", "2.x.x"},
	{NPM, "~1.2", "1.2.3", "1.3.1", "~1.3"},
	{NPM, "~1", "1.2.3", "2.0.0-rc.0", "^2.0.0-rc.0"},
	{NPM, "1.2.x", "1.2.3", "1.3.0-rc.0", "~1.3.0-rc.0"},
	{NPM, "*", "1.2.3", "2.0.0", "*"},
	{NPM, "*", "1.2.3", "2.0.0-0", ">=2.0.0-0"},
	{NPM, ">1.0.0 <2.0.0-0", "1.2.3", "2.0.0", ">=2.0.0 <3.0.0-0"},
	{NPM, ">=1 <3", "1.2.3", "2.0.0-rc.0", ">=2.0.0-rc.0 <3"},
	{NPM, "<2", "1.2.3", "2.0.0-rc.0", ">=2.0.0-rc.0 <3"},
	{NPM, "1.0.0 - 1.x", "1.2.3", "2.0.0", "2.0.0 - 2.x"},
	{NPM, "^0.9.0 || ^1.0.0", "1.2.3", "2.0.0", "^0.9.0 || ^1.0.0 || ^2.0.0"},
	{NPM, "^1.0.0 || ^2.0.0-rc.0", "2.0.0-rc.0", "2.0.0", "^1.0.0 || ^2.0.0"},
	{NPM, "^2.0.0", "2.0.0", "1.2.3", "^1.2.3"},
	{Cargo, "0.3", "0.3.1", "0.4.0", "0.4"},
	{Cargo, "0.3", "0.3.1", "1.0.0-rc.0", "1.0.0-rc.0"},
	{Cargo, "1.*", "1.2.3", "2.0.0", "2.*"},
	{Cargo, "=1.2.3", "1.2.3", "1.2.4+lib.5", "=1.2.4"},
	{Cargo, ">= 0.3.0, < 0.4.0", "0.3.1", "1.0.0", ">= 1.0.0, < 2.0.0"},
	{Python, "~=1.0", "1.2.3", "2.0.0", "~=2.0"},
	{Python, "~=1.0", "1.2.3", "2.0.0rc0", "~=2.0rc0"},
	{Python, "~=2.0rc0", "2.0.0rc0", "2.0.0", "~=2.0"},
	{Python, "~=1.2.0", "1.2", "1.3", "~=1.3.0"},
	{Python, "==1.2", "1.2", "1.2.1", "==1.2.1"},
	{Python, "== 1.2.0.dev", "1.2.0.dev0", "1.2.0", "== 1.2.0"},
	{Python, "==1.*", "1.2.3", "2.0.0rc0", "==2.*"},
	{Python, "<0.3,>=0.2,!=0.2.1", "0.2.7", "0.3.0", "<0.4,>=0.3,!=0.2.1"},
	{Python, ">=1.0.0,<2", "1.2.3", "2.0.0rc0", ">=2.0.0rc0,<3"},
	{Python, "<=1.2", "1.2", "1.2.1", "<=1.2.1"},
	{Python, "^0.2", "0.2.7", "0.3.0", "^0.3"},
	{Python, ">=1,!=2.*", "1.2.3", "2.0.0", ""},
}

// TestMove checks that a range is rewritten to accept the new version v of a dependency that had the version old, and keeps its
// style as far as it can. An empty want means that no such rewrite exists.
func TestMove(t *testing.T) {
	for _, c := range moves {
		if !c.syntax.Accepts(c.text, c.old) {
			t.Errorf("%q rejects %s", c.text, c.old)
		}
		if got, ok := c.syntax.Move(c.text, c.old, c.v); ok != (c.want != "") || ok && got != c.want {
			t.Errorf("%q to %s: got %q, %v; want %q", c.text, c.v, got, ok, c.want)
		}
	}
}

// FuzzMove checks that a moved range accepts the new version, and gains no character that a manifest would have to escape.
func FuzzMove(f *testing.F) {
	for _, c := range moves {
		f.Add(uint(c.syntax), c.text, c.old, c.v)
	}
	f.Fuzz(func(t *testing.T, n uint, text, old, v string) {
		const special = "\"'\\\n" // would need escaping in a manifest
		got, ok := Syntax(n%3).Move(text, old, v)
		if ok && (!Syntax(n%3).Accepts(got, v) || strings.ContainsAny(got, special) && !strings.ContainsAny(text+v, special)) {
			t.Errorf("%q to %s: got %q", text, v, got)
		}
	})
}

// TestRangesAgreeWithTools compares the evaluation of ranges, before and after a move, with that of npm and pip.
func TestRangesAgreeWithTools(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for _, c := range []struct {
		syntax                Syntax
		ops, bounds, versions string
		script                string // prints the cases on its input that it judges differently
	}{
		{NPM, ";=;^;~;>;>=;<;<=;>=0.1.0 <;0.1.0 - ;^3 || ^", "0 0.0 0.0.1 0.2 1 1.x 1.2.x 1.2.3 1.2.3-rc.1 2.0.0-0 2.0.0",
			"0.0.0 0.0.1 0.0.2 0.2.1 1.0.0-rc.0 1.0.0 1.2.3-rc.1 1.2.3-rc.2 1.2.3 1.3.0-0 1.3.0 2.0.0-rc.0 2.0.0",
			`node -e 'const fs = require("fs"), semver = require("module").createRequire(fs.realpathSync(process.argv[1]))("semver")
for (const [r, v, ok] of JSON.parse(fs.readFileSync(0))) if (semver.satisfies(v, r) != ok) console.log(r, "/", v, ok)' "$(command -v npm)"`},
		{Python, "==;!=;~=;>;>=;<;<=;>=0.1,<", "0.2 1.0 1.2.3 1.2.3rc1 1.0.post1 2.0.dev0 2.0.0",
			"0.2.1 1 1.2.3rc1 1.2.3rc2 1.2.3 1.0.post1 1.3.0 2.0.0.dev1 2.0.0rc0 2.0.0",
			`python3 -c 'import json, sys
from pip._vendor.packaging.specifiers import SpecifierSet
for r, v, ok in json.load(sys.stdin):
    if SpecifierSet(r).contains(v, prereleases=True) != ok: print(r, "/", v, ok)'`},
	} {
		var cases [][]any
		for op := range strings.SplitSeq(c.ops, ";") {
			for bound := range strings.FieldsSeq(c.bounds) {
				for v := range strings.FieldsSeq(c.versions) {
					moved, ok := c.syntax.Move(op+bound, bound, v)
					cases = append(cases, []any{op + bound, v, c.syntax.Accepts(op+bound, v)}, []any{moved, v, ok})
				}
			}
		}
		input, _ := json.Marshal(cases)
		cmd := exec.Command("sh", "-c", c.script)
		cmd.Stdin = bytes.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%v\n%s", err, out)
		}
	}
}
