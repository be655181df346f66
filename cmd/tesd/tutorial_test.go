package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestTutorial runs all commands of the tutorial in one shell, and compares the output of its console blocks.
func TestTutorial(t *testing.T) {
	t.Parallel()
	testenv.Need(t, "git")
	r := newRunner(t)
	r.env = append(r.env, "HOME="+r.dir, "XDG_CONFIG_HOME=", "CI=", "GITHUB_ACTIONS=", "GITLAB_CI=", "GITEA_ACTIONS=", "TESD_FORCE_TTY=100")
	script := "git config --global user.name Ada; git config --global user.email ada@example.com\n"
	var want string
	for _, block := range regexp.MustCompile("(?s)```(sh|console)\n(.*?)```").FindAllStringSubmatch(r.source("docs/tutorial.md"), -1) {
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
	out, err := r.shell(script).CombinedOutput()
	if err != nil || !matchesPage(want, out) {
		t.Errorf("the tutorial printed (%v)\n%s\nwant\n%s", err, out, want)
	}
}

// TestSessionsWithExampleData runs the console sessions of the pages that start from "tesd dev".
func TestSessionsWithExampleData(t *testing.T) {
	t.Parallel()
	session := regexp.MustCompile("(?m)^\\$ (.*)\n((?:[^$`].*\n)*)")
	for _, page := range []string{"README.md", "docs/releases.md", "docs/linked-versions.md"} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			r := newRunner(t)
			r.env = append(r.env, "TESD_FORCE_TTY=100")
			steps := session.FindAllStringSubmatch(r.source(page), -1)
			if len(steps) == 0 {
				t.Fatal("the page has no commands")
			}
			for _, step := range steps {
				if out, _ := r.shell(step[1]).CombinedOutput(); !matchesPage(step[2], out) {
					t.Errorf("%s printed\n%swant\n%s", step[1], out, step[2])
				}
			}
		})
	}
}

// matchesPage reports whether output is what a page shows. An ellipsis at the end of a line stands for any lines, and
// another one for any text within its line.
func matchesPage(shown string, output []byte) bool {
	pattern := strings.NewReplacer("…\n", "(?s:.*)", "…", ".*").Replace(regexp.QuoteMeta(shown))
	return regexp.MustCompile("^" + pattern + "$").Match(output)
}
