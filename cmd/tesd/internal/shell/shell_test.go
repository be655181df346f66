package shell

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestNeedsCmd checks that a script runs in cmd.exe only on Windows without sh, and only if it is one line without a
// shell variable.
func TestNeedsCmd(t *testing.T) {
	for _, c := range []struct {
		system     string
		isShInPath bool
		script     string
		want       bool
	}{
		{system: "windows", script: "npm run build", want: true},
		{system: "windows", script: `echo "a b" && echo %TESD_VERSION%`, want: true},
		{system: "windows", script: "npm run build\n", want: true}, // a block of YAML ends with a line break
		{system: "windows", script: "npm run build\r\n", want: true},
		{system: "windows", script: "npm ci\nnpm run build", want: false},
		{system: "windows", script: "npm ci\rnpm run build", want: false},
		{system: "windows", script: "echo $TESD_VERSION", want: false},
		{system: "windows", isShInPath: true, script: "npm run build", want: false},
		{system: "linux", script: "npm run build", want: false},
		{system: "darwin", isShInPath: true, script: "npm run build", want: false},
	} {
		if got := needsCmd(c.system, c.isShInPath, c.script); got != c.want {
			t.Errorf("needsCmd(%q, %t, %q) = %t", c.system, c.isShInPath, c.script, got)
		}
	}
}

// TestShLine checks how quotes and backslashes in a script are escaped in the command line for sh on Windows.
func TestShLine(t *testing.T) {
	for script, want := range map[string]string{
		"cat <<END\na\nEND": "cat <<END\na\nEND",
		`echo "$A" 'b'`:     `echo \"$A\" 'b'`,
		`printf 'a\n'`:      `printf 'a\n'`,
		`echo a\\b \"`:      `echo a\\\\b \\\"`,
	} {
		if got := shLine([]string{"-e"}, script); got != `sh -e -c " `+want+"\n\"" {
			t.Errorf("the script %q gives %q", script, got)
		}
	}
}

// TestBatchLine checks that an argument of a batch file is quoted if cmd.exe would split or interpret it.
//
// Inside the quotes, a quote is doubled. So is a backslash before any quote, because it would otherwise escape that quote.
func TestBatchLine(t *testing.T) {
	const npm = `C:\Program Files\nodejs\npm.cmd`
	for arg, want := range map[string]string{
		`--tag=next`:       `--tag=next`,
		`C:\Users\A B\tmp`: `"C:\Users\A B\tmp"`,
		`C:\Users\A B\`:    `"C:\Users\A B\\"`,
		`C:\R&D`:           `"C:\R&D"`,
		`a@^1.0.0`:         `"a@^1.0.0"`,
		`say "a & b"`:      `"say ""a & b"""`,
		`a\"b`:             `"a\\""b"`,
		``:                 `""`,
	} {
		if got := batchLine(npm, []string{"pack", arg}); got != `"`+npm+`" pack `+want {
			t.Errorf("the argument %s gives %s", arg, got)
		}
	}
}

// TestCommandPassesOptions checks that an option reaches the shell: with -e, a script stops at its first failure.
func TestCommandPassesOptions(t *testing.T) {
	testenv.Need(t, "sh")
	const script = "echo a\nfalse\necho b"
	if out, err := Command(script).Output(); err != nil || string(out) != "a\nb\n" {
		t.Errorf("the script printed %q, with the error %v", out, err)
	}
	if out, err := Command(script, "-e").Output(); err == nil || string(out) != "a\n" {
		t.Errorf("with -e, the script printed %q, with the error %v", out, err)
	}
}
