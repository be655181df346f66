package phrase_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/text/phrase"
)

// TestShellCommand lets a shell split the command again.
func TestShellCommand(t *testing.T) {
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
