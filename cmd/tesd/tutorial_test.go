package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestTutorial runs all commands of the tutorial in one shell, and compares the output of its console blocks.
func TestTutorial(t *testing.T) {
	testenv.SkipUnlessWide(t)
	t.Parallel()
	testenv.Need(t, "git")
	r := newRunner(t)
	r.env = append(r.env, "HOME="+r.dir, "XDG_CONFIG_HOME=", "TESD_FORCE_TTY=100")
	script := "git config --global user.name Ada; git config --global user.email ada@example.com\n"
	script += "git config --global init.defaultBranch master\n" // the tutorial must not rely on the reader's default
	script += "cluster=$TESD_ENDPOINTS; TESD_ENDPOINTS=http://127.0.0.1:1\n"
	// Only the last section may use the cluster.
	page := strings.Replace(r.source("docs/releasing/tutorial.md"), "## Optional: add a cluster", "```sh\nTESD_ENDPOINTS=$cluster\n```", 1)
	var want string
	for _, block := range regexp.MustCompile("(?s)```(sh|console)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		if block[1] == "sh" {
			script += block[2]
			continue
		}
		for line := range strings.Lines(block[2]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				script += strings.TrimSpace(command) + ` || echo "[exit code $?]"` + "\n"
			} else {
				want += line
			}
		}
	}
	script += "git clone -q ../origin.git ../fresh; test -e ../fresh/tesd.yaml\n" // it promises that a fresh clone works
	out, err := r.shell(script).CombinedOutput()
	if err != nil || !matchesPage(want, out) {
		t.Errorf("the tutorial printed (%v)\n%s\nwant\n%s", err, out, want)
	}
}

// TestSessionsWithExampleData checks that each command in the console blocks of these pages prints what the page shows. Each page
// starts with the example data of "tesd dev". In the README, the saved response must also verify, and the Go example must print what
// its comment says.
func TestSessionsWithExampleData(t *testing.T) {
	t.Parallel()
	for _, path := range []string{
		"README.md", "docs/registry/api.md", "docs/registry/entities.md", "docs/registry/releases.md", "docs/registry/linked-versions.md",
	} {
		t.Run(path, func(t *testing.T) {
			if path != "README.md" {
				testenv.SkipUnlessWide(t)
			}
			t.Parallel()
			testenv.Need(t, "curl", "jq")
			r := newRunner(t)
			r.env = append(r.env, "TESD_FORCE_TTY=100")
			page := r.page(path)
			r.follow(page)
			if path == "README.md" {
				r.want(r.shell("tesd verify response.json"), 0, "verified")
				r.checkGoExample(page)
			}
		})
	}
}

// page returns a page of the manual, with the addresses of the runner's nodes instead of the default ones.
func (r *runner) page(path string) string {
	text := r.source(path)
	for i, url := range strings.Split(strings.TrimPrefix(r.env[0], "TESD_ENDPOINTS="), ",") {
		text = strings.ReplaceAll(text, fmt.Sprint("http://127.0.0.1:", 8001+i), url)
	}
	return text
}

// follow runs each command in the console blocks of a page, and compares its output.
func (r *runner) follow(page string) {
	commands, outputs := session(page)
	if len(commands) == 0 {
		r.t.Fatal("the page has no commands")
	}
	for i, command := range commands {
		if out, _ := r.shell(command).CombinedOutput(); !matchesPage(outputs[i], out) {
			r.t.Errorf("%sprinted\n%swant\n%s", command, out, outputs[i])
		}
	}
}

// session returns the commands in the console blocks of a page, and the output of each. A command continues on the lines
// that are indented by four spaces.
func session(page string) (commands, outputs []string) {
	for line := range strings.Lines(strings.Join(codeBlocks(page, "console"), "")) {
		last := len(commands) - 1
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			commands = append(commands, command)
			outputs = append(outputs, "")
		} else if strings.HasPrefix(line, "    ") && outputs[last] == "" {
			commands[last] += line
		} else {
			outputs[last] += line
		}
	}
	return commands, outputs
}

// codeBlocks returns the code blocks of a page that are in a language.
func codeBlocks(page, language string) (blocks []string) {
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

// matchesPage reports whether output is what a page shows. An ellipsis at the end of a line stands for any lines, and
// another one for any text within its line.
func matchesPage(shown string, output []byte) bool {
	pattern := strings.NewReplacer("…\n", "(?s:.*)", "…", ".*").Replace(regexp.QuoteMeta(shown))
	return regexp.MustCompile("^" + pattern + "$").Match(output)
}
