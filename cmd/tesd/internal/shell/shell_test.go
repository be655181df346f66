package shell

import "testing"

func TestNeedsCmd(t *testing.T) {
	for _, c := range []struct {
		system     string
		isShInPath bool
		script     string
		want       bool
	}{
		{"windows", false, "npm run build", true},
		{"windows", false, `echo "a b" && echo %TESD_VERSION%`, true},
		{"windows", false, "npm run build\n", true}, // a block of YAML ends with a line break
		{"windows", false, "npm run build\r\n", true},
		{"windows", false, "npm ci\nnpm run build", false},
		{"windows", false, "npm ci\rnpm run build", false},
		{"windows", false, "echo $TESD_VERSION", false},
		{"windows", true, "npm run build", false},
		{"linux", false, "npm run build", false},
		{"darwin", true, "npm run build", false},
	} {
		if got := needsCmd(c.system, c.isShInPath, c.script); got != c.want {
			t.Errorf("needsCmd(%q, %t, %q) = %t", c.system, c.isShInPath, c.script, got)
		}
	}
}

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

func TestCommandPassesOptions(t *testing.T) {
	const script = "echo a\nfalse\necho b"
	if out, err := Command(script).Output(); err != nil || string(out) != "a\nb\n" {
		t.Errorf("the script printed %q, with the error %v", out, err)
	}
	if out, err := Command(script, "-e").Output(); err == nil || string(out) != "a\n" {
		t.Errorf("with -e, the script printed %q, with the error %v", out, err)
	}
}
