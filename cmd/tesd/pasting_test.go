package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestCommandsCanBePasted checks that the manual avoids commands that fail for readers who have a
// Mac, or who sign their tags.
func TestCommandsCanBePasted(t *testing.T) {
	quoted := regexp.MustCompile(`'[^']*'|"[^"]*"`)
	traps := []struct {
		pattern *regexp.Regexp
		advice  string
	}{
		{regexp.MustCompile(`(^|\s)#.*`), "an interactive zsh has no comments; say it in the text"},
		{regexp.MustCompile(`http\S*\?`), "zsh takes this URL for a pattern; quote it"},
		{regexp.MustCompile(`until [^;]*\*`), "zsh ends the loop if the pattern matches no file"},
		{regexp.MustCompile(`set -e`), "a failure would close the reader's terminal"},
		{regexp.MustCompile(`sed -i\s`), "BSD's sed needs a suffix, as in -i.bak"},
		{regexp.MustCompile(`git tag [^-]`), "a signed tag needs a message; begin with -m"},
	}
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "packaging/*.md"} {
		pages, _ := filepath.Glob("../../" + pattern)
		if len(pages) == 0 {
			t.Errorf("no page matches %s", pattern)
		}
		for _, page := range pages {
			commands := quoted.ReplaceAllString(pastedCommands(t, page), "TEXT")
			for _, trap := range traps {
				for _, found := range trap.pattern.FindAllString(commands, -1) {
					t.Errorf("%s has %q: %s", page, found, trap.advice)
				}
			}
		}
	}
}

// pastedCommands returns the commands of a page. It leaves out each block that begins with a name
// such as "# post.sh", because readers save that as a file.
func pastedCommands(t *testing.T, page string) string {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	commands, _ := session(string(text))
	fileName := regexp.MustCompile(`^# \S+\.sh\n`)
	for _, block := range codeBlocks(string(text), "sh") {
		if !fileName.MatchString(block) {
			commands = append(commands, block)
		}
	}
	return strings.Join(commands, "")
}
