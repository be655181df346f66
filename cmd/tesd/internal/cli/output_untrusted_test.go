package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// TestPrintableEscapesRunnerCommands checks that text which a CI runner would take for a command is escaped, and only
// once.
//
// A command is "::" at the start of a line, even after invisible characters, or a "[" anywhere that follows "##" and optional letters.
func TestPrintableEscapesRunnerCommands(t *testing.T) {
	for text, want := range map[string]string{
		"::set-output name=a::b":          `\::set-output name=a::b`,
		"one\n \t::error::two\n":          "one\n \t\\::error::two\n",
		"\u200b::error::x":                "\u200b\\::error::x",
		"a\r::error::x":                   "a\ufffd::error::x", // with the CR replaced, no line starts here
		"fix: ##[error]x":                 `fix: ##\[error]x`,
		"###vso[task.complete] ##a[":      `###vso\[task.complete] ##a\[`,
		"##teamcity[buildStop]":           `##teamcity\[buildStop]`,
		"std::vec, ## [1.0], #a[1], #a#[": "std::vec, ## [1.0], #a[1], #a#[",
	} {
		got := Printable(text, '\n', '\t')
		if again := Printable(got, '\n', '\t'); got != want || again != want {
			t.Errorf("printable(%q) = %q, and then %q; want %q", text, got, again, want)
		}
	}
}

// TestJSONGuard checks that JSON output hides the commands of CI runners, but decodes to the same value. The test
// writes one byte at a time, because an encoder can split its output anywhere.
func TestJSONGuard(t *testing.T) {
	const value = "### Fixes\n##[error] ##vso[x]"
	encoded, _ := json.Marshal([]string{value})
	var out bytes.Buffer
	guard := newJSONGuard(&out)
	for _, c := range encoded {
		guard.Write([]byte{c})
	}
	var decoded []string
	if err := json.Unmarshal(out.Bytes(), &decoded); err != nil || decoded[0] != value {
		t.Errorf("%s decodes to %q, %v", &out, decoded, err)
	}
	if strings.Count(out.String(), "[") != 1 { // only the bracket of the array
		t.Errorf("%s still has a command", &out)
	}
}

// TestPrintableJoinsLines checks that several lines become one, unless the caller allows line breaks.
func TestPrintableJoinsLines(t *testing.T) {
	for text, want := range map[string]string{
		"one\ntwo\r\n\n\tthree\n":  "one; two; three",
		"2 errors:\n  one.\n  two": "2 errors: one. two",
		"one\n::error::two":        "one; ::error::two",
		"\n::error::one\ntwo":      `\::error::one; two`,
		"a name\n":                 "a name\ufffd", // the line break is probably the mistake that a message is about
	} {
		if got := Printable(text); got != want {
			t.Errorf("printable(%q) = %q, want %q", text, got, want)
		}
	}
	if got := Printable("one\r\ntwo", '\n'); got != "one\ntwo" {
		t.Errorf("with Windows line endings: got %q", got)
	}
}
