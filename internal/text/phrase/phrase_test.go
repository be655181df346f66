package phrase_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
	"github.com/tesd/tesd/internal/text/phrase"
)

// TestShellCommand checks that a real shell splits a quoted command into the original words.
func TestShellCommand(t *testing.T) {
	testenv.Need(t, "sh")
	words := []string{"@harbor/ui=1.0.0+b", "", "a b", "it's", "$(false)", "~", "1!2.0", "*", "[::1]:9001", "é;x"}
	line := phrase.ShellCommand(append([]string{"printf", `%s\n`}, words...)...)
	out, err := exec.Command("sh", "-c", line).Output()
	if want := strings.Join(words, "\n") + "\n"; err != nil || string(out) != want {
		t.Errorf("%s prints %q, %v", line, out, err)
	}
	if !strings.Contains(line, " @harbor/ui=1.0.0+b ") {
		t.Errorf("%s quotes an ordinary word", line)
	}
}

// TestTesd checks that a suggested command puts its arguments after "--" if one of them looks like a flag.
func TestTesd(t *testing.T) {
	for _, test := range []struct {
		args, flags []string
		want        string
	}{
		{args: []string{"auth", "1.0.0"}, flags: []string{"--ref", "a b"}, want: "tesd record auth 1.0.0 --ref 'a b'"},
		{args: []string{"auth"}, flags: []string{"--from-entity", "-x"}, want: "tesd record auth --from-entity -x"},
		{args: []string{"-x", "1.0.0"}, flags: []string{"--registry", "team"}, want: "tesd record --registry team -- -x 1.0.0"},
		{args: []string{"auth", "-x"}, want: "tesd record -- auth -x"},
	} {
		if got := phrase.Tesd("record", test.args, test.flags...); got != test.want {
			t.Errorf("the arguments %q and the flags %q give %q, want %q", test.args, test.flags, got, test.want)
		}
	}
}
