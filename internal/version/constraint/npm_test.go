package constraint

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestConstraintsAgreeWithNPM lets the package semver of npm judge each operator with each bound and version.
func TestConstraintsAgreeWithNPM(t *testing.T) {
	testenv.Need(t, "node", "npm")
	const (
		operators = ";=;^;~;>;>=;<;<=;>=0.0.1 <=;0.0.1 - ;^3 || ^;>=2.0.0-0 || >"
		bounds    = "0 0.0 0.0.1 0.2 1 1.x 1.2.x 1.2.3 v1.2.3 1.2.3+7 1.2.3-rc.1 2.0.0-0 2.0.0 *"
		versions  = "0.0.0 0.0.1 0.0.2 0.2.1 1.0.0-rc.0 1.0.0 1.2.3-rc.1 1.2.3-rc.10 1.2.3 1.2.3+8 1.3.0-0 1.3.0 1.10.0 2.0.0-rc.0 2.0.0 3.1.0"

		// judge prints the cases on its input that it judges differently.
		judge = `const fs = require("fs"), semver = require("module").createRequire(fs.realpathSync(process.argv[1]))("semver")
for (const [range, version, ok] of JSON.parse(fs.readFileSync(0))) if (semver.satisfies(version, range) != ok) console.log(range, "/", version, ok)`
	)
	var cases [][]any
	var refused []string
	for operator := range strings.SplitSeq(operators, ";") {
		for bound := range strings.FieldsSeq(bounds) {
			matches, err := Parse(operator+bound, "semver")
			if err != nil {
				refused = append(refused, operator+bound)
				continue
			}
			for version := range strings.FieldsSeq(versions) {
				cases = append(cases, []any{operator + bound, version, matches(version)})
			}
		}
	}
	// npm accepts these, but their upper bound looks lower than their start. A refusal is at least no wrong result.
	if want := []string{"0.0.1 - 0", "0.0.1 - 0.0", "0.0.1 - *"}; !slices.Equal(refused, want) {
		t.Errorf("refused are %q, want %q", refused, want)
	}
	input, _ := json.Marshal(cases)
	npm, _ := exec.LookPath("npm")
	cmd := exec.Command("node", "-e", judge, npm)
	cmd.Stdin = bytes.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("npm disagrees with these results (%v):\n%s", err, out)
	}
}
