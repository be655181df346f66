package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

var update = flag.Bool("update", false, "rewrite docs/reference/commands.md, and the files that scripts compare with cmp")

const commandsIntroduction = `# Commands

<!-- Generated from the help of the commands: go test ./cmd/tesd -run Reference -update -->

This page has the help of every command. The flags that all client commands share, the output formats and the exit codes are in
[Command line](cli.md).
`

// TestCommandReference checks that docs/reference/commands.md has the current help of every command.
func TestCommandReference(t *testing.T) {
	const path = "../../docs/reference/commands.md"
	want := commandReference(t)
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("docs/reference/commands.md is outdated; run this test with -update (-want +got):\n%s", diff)
	}
}

// commandReference returns a table of the commands in each group, followed by the help of each command.
func commandReference(t *testing.T) string {
	var tables, sections strings.Builder
	var add func(c *cobra.Command)
	add = func(c *cobra.Command) {
		name := c.CommandPath()
		fmt.Fprintf(&tables, "| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), c.Short)
		fmt.Fprintf(&sections, "\n## %s\n\n```text\n%s\n```\n", name, ownHelp(t, c))
		for _, below := range c.Commands() {
			add(below)
		}
	}
	root := commands(&cli.App{})
	for _, group := range append(root.Groups(), &cobra.Group{Title: "Other commands"}) {
		fmt.Fprintf(&tables, "\n| %s | |\n| --- | --- |\n", strings.TrimSuffix(group.Title, ":"))
		for _, c := range root.Commands() {
			if c.GroupID == group.ID {
				add(c)
			}
		}
	}
	return commandsIntroduction + tables.String() + sections.String()
}

// ownHelp returns the help of a command without the connection flags, which come last.
func ownHelp(t *testing.T, c *cobra.Command) string {
	help := tesd(t, nil, append(strings.Fields(c.CommandPath())[1:], "--help")...)
	help, _, _ = strings.Cut(help, "\nConnection flags:\n")
	return strings.TrimSpace(help)
}
