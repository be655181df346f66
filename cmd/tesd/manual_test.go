package main

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

var manualDir = flag.String("manual-dir", "", "write the manual pages to this `directory`, as scripts/package does")

// TestManualPages checks that the help of each command converts to a manual page, and that text which Markdown would interpret
// survives. With -manual-dir, it also generates the pages for a release, so that the command itself needs no Markdown converter.
func TestManualPages(t *testing.T) {
	dir := cmp.Or(*manualDir, t.TempDir())
	root := commands(&cli.App{})
	root.DisableAutoGenTag = true
	escapeMarkdown(root)
	header := &doc.GenManHeader{Section: "1", Source: "tesd " + cli.ReadBuild().Version, Manual: "tesd manual"}
	if err := doc.GenManTree(root, header, dir); err != nil {
		t.Fatal(err)
	}
	for name, wanted := range map[string][]string{
		"tesd.1":          {"tesd-publish(1)"},
		"tesd-verify.1":   {"<FILE | --history>", "--public-key", "tesd verify --history"},
		"tesd-get.1":      {">=1.4.0 <2          all of these"},
		"tesd-node-add.1": {"ID=RAFT_ADDRESS", "--replace"},
	} {
		page, err := os.ReadFile(filepath.Join(dir, name))
		for _, text := range wanted {
			if !strings.Contains(string(page), text) {
				t.Errorf("%s lacks %q (%v):\n%s", name, text, err, page)
			}
		}
	}
}

// escapeMarkdown prepares the help of a command for the generator, which reads it as Markdown.
func escapeMarkdown(c *cobra.Command) {
	c.Use = strings.NewReplacer("<", `\<`, "_", `\_`).Replace(c.Use)
	c.Long = "```\n" + c.Long + "\n```"
	for _, below := range c.Commands() {
		escapeMarkdown(below)
	}
}
