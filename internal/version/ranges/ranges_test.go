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

// These scripts read a JSON list of verdicts, and print those with which the library inside npm or pip disagrees.
const (
	askNPM = `node -e '
const fs = require("fs");
const requireFromNPM = require("module").createRequire(fs.realpathSync(process.argv[1]));
const semver = requireFromNPM("semver");
for (const verdict of JSON.parse(fs.readFileSync(0))) {
	if (semver.satisfies(verdict.version, verdict.range) !== verdict.accepts) console.log(verdict);
}' "$(command -v npm)"`

	askPip = `python3 -c '
import json, sys
from pip._vendor.packaging.specifiers import SpecifierSet
for verdict in json.load(sys.stdin):
    if SpecifierSet(verdict["range"]).contains(verdict["version"], prereleases=True) != verdict["accepts"]:
        print(verdict)'`
)

// A verdict is what this package says about a range and a version.
type verdict struct {
	Range   string `json:"range"`
	Version string `json:"version"`
	Accepts bool   `json:"accepts"`
}

// TestRangesAgreeWithTools checks that npm and pip agree with Accepts, and that they accept a version once Move has moved a range
// to it. Each range is a prefix followed by a bound, such as "^" and "1.2.3", and is tried with each version.
func TestRangesAgreeWithTools(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for _, c := range []struct {
		tool, script               string
		syntax                     Syntax
		prefixes, bounds, versions []string
	}{
		{
			tool: "npm", script: askNPM, syntax: NPM,
			prefixes: []string{"", "=", "^", "~", ">", ">=", "<", "<=", ">=0.1.0 <", "0.1.0 - ", "^3 || ^"},
			bounds:   strings.Fields("0 0.0 0.0.1 0.2 1 1.x 1.2.x 1.2.3 1.2.3-rc.1 2.0.0-0 2.0.0"),
			versions: strings.Fields("0.0.0 0.0.1 0.0.2 0.2.1 1.0.0-rc.0 1.0.0 1.2.3-rc.1 1.2.3-rc.2 1.2.3 1.3.0-0 1.3.0 2.0.0-rc.0 2.0.0"),
		},
		{
			tool: "pip", script: askPip, syntax: Python,
			prefixes: []string{"==", "!=", "~=", ">", ">=", "<", "<=", ">=0.1,<"},
			bounds:   strings.Fields("0.2 1.0 1.2.3 1.2.3rc1 1.0.post1 2.0.dev0 2.0.0"),
			versions: strings.Fields("0.2.1 1 1.2.3rc1 1.2.3rc2 1.2.3 1.0.post1 1.3.0 2.0.0.dev1 2.0.0rc0 2.0.0"),
		},
	} {
		t.Run(c.tool, func(t *testing.T) {
			var verdicts []verdict
			for _, prefix := range c.prefixes {
				for _, bound := range c.bounds {
					for _, v := range c.versions {
						original := prefix + bound
						moved, couldMove := c.syntax.Move(original, bound, v)
						verdicts = append(verdicts,
							verdict{Range: original, Version: v, Accepts: c.syntax.Accepts(original, v)},
							verdict{Range: moved, Version: v, Accepts: couldMove})
					}
				}
			}
			input, _ := json.Marshal(verdicts)
			cmd := exec.Command("sh", "-c", c.script)
			cmd.Stdin = bytes.NewReader(input)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("asking %s: %v\n%s", c.tool, err, out)
			} else if len(out) > 0 {
				t.Errorf("%s disagrees with these verdicts:\n%s", c.tool, out)
			}
		})
	}
}

// TestIsAbove checks that only the lower bounds of a range can put it above a version.
func TestIsAbove(t *testing.T) {
	for _, c := range []struct {
		syntax  Syntax
		text, v string
		want    bool
	}{
		{syntax: NPM, text: "^2.0.0", v: "1.5.0", want: true},
		{syntax: NPM, text: "2.x || ^3", v: "1.5.0", want: true},
		{syntax: NPM, text: "^2.0.0", v: "2.0.0-rc.0", want: true},
		{syntax: NPM, text: "^0.1.0", v: "", want: true},
		{syntax: NPM, text: "^1.5.0", v: "1.5.0"},
		{syntax: NPM, text: "^0.9.0 || ^2.0.0", v: "1.5.0"},
		{syntax: NPM, text: "1 - 3", v: "1.5.0"},
		{syntax: NPM, text: "<3", v: "2.0.0-rc.0"},
		{syntax: NPM, text: "*", v: ""},
		{syntax: Cargo, text: ">= 1.6, < 2", v: "1.5.0", want: true},
		{syntax: Python, text: "~=2.0rc0,!=1.0", v: "1.5.0", want: true},
		{syntax: Python, text: "!=2.*", v: "1.5.0"},
		{syntax: Python, text: "", v: "1.5.0"},
		{syntax: Go, text: "v1.6.0", v: "1.5.0", want: true},
	} {
		if got := c.syntax.IsAbove(c.text, c.v); got != c.want {
			t.Errorf("IsAbove(%q, %q) = %t, want %t", c.text, c.v, got, c.want)
		}
	}
}
