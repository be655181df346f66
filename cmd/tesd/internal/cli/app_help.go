package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/tesd/tesd/internal/text/phrase"
)

// connectionFlag is the annotation of the flags that all client commands share.
const connectionFlag = "connection"

// ForEntity is an annotation of a command that takes no entity, although users expect it to. It
// holds the command that does the job, up to the entity's id.
const ForEntity = "for an entity"

// helpWidth is the number of columns at which help wraps. Descriptions and examples are written
// to fit it.
const helpWidth = 80

// Explained is an annotation of a command with many subcommands. It names those that get a line in its help, in their
// order and separated by spaces. The help lists the others only by name.
const Explained = "explained"

// setUpHelp installs the help command, the usage text, and suggestions for mistyped commands and flags.
func (a *App) setUpHelp(root *cobra.Command) {
	root.SetUsageFunc(a.usage)
	root.InitDefaultHelpCmd()
	if help, _, err := root.Find([]string{"help"}); err == nil {
		help.Example = "  tesd help node add"
		help.Run = nil
		a.Command(help, func(_ context.Context, topic []string) error { return showHelp(root, topic) }).Args = cobra.ArbitraryArgs
	}
	for _, c := range append([]*cobra.Command{root}, root.Commands()...) {
		if c.HasSubCommands() {
			c.Args = unknownCommand
			c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
			c.Flags().SetInterspersed(false) // report a mistyped command rather than its flags
		}
	}
}

// showHelp replaces cobra's help command, which exits with 0 for an unknown command.
func showHelp(root *cobra.Command, topic []string) error {
	command, rest, err := root.Find(topic)
	if err != nil || len(rest) > 0 {
		return Usagef("there is no command %q", "tesd "+strings.Join(topic, " "))
	}
	command.InitDefaultHelpFlag()
	return command.Help()
}

// unknownCommand rejects the arguments of a command that only groups others.
func unknownCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
	}
	hint := phrase.DidYouMean(args[0], names)
	for _, synonyms := range [][]string{
		{"revert", "undo", "rollback"}, {"history", "log", "logs"}, {"list", "ls"}, {"versions", "releases", "tags"},
		{"delete", "remove", "revoke", "rm"}, {"put", "create", "add", "new"}, {"migrate", "import"}, {"abandon", "cancel"},
		{"bump", "set"},
	} {
		for _, name := range names {
			if slices.Contains(synonyms, args[0]) && slices.Contains(synonyms, name) {
				hint = "; did you mean " + name + "?"
			}
		}
	}
	lists := map[string]string{"registry": "tesd registries", "node": "tesd status"}
	if other := lists[c.Name()]; other != "" && (args[0] == "list" || args[0] == "ls") {
		hint = fmt.Sprintf("; did you mean %q?", other)
	}
	return fmt.Errorf("unknown command %q for %q%s", args[0], c.CommandPath(), hint)
}

// suggestFlag returns a suggestion for an unknown flag, to append to a message, or "".
func suggestFlag(c *cobra.Command, typed string) string {
	if output := c.Flags().Lookup("output"); output != nil {
		if format, ok := output.Value.(*choice); ok && slices.Contains(format.choices, typed) {
			return "; did you mean -o " + typed + "?"
		}
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	return phrase.DidYouMean("--"+typed, names)
}

// suggestForEntity returns a suggestion for an unexpected argument, to append to a message, or "".
// The command may be nil.
func suggestForEntity(c *cobra.Command, args []string) string {
	if c == nil || c.Annotations[ForEntity] == "" || len(args) != 1 {
		return ""
	}
	return "; for an entity, run: " + c.Annotations[ForEntity] + " " + phrase.ShellQuote(args[0])
}

// usage prints the part of a command's help that follows its description.
func (a *App) usage(c *cobra.Command) error {
	section := func(title, body string) {
		if body != "" {
			c.Printf("\n%s\n%s\n", title, strings.TrimRight(body, "\n"))
		}
	}
	use := c.UseLine()
	if c.HasSubCommands() {
		use = c.CommandPath() + " <COMMAND> [flags]"
	}
	c.Printf("Usage:\n  %s\n", use)
	section("Examples:", c.Example)
	ungrouped := "Commands:"
	for _, group := range c.Groups() {
		section(group.Title, listCommands(c, group.ID))
		ungrouped = "Other commands:"
	}
	section(ungrouped, listCommands(c, ""))
	var own, shared pflag.FlagSet
	c.Flags().VisitAll(func(f *pflag.Flag) {
		f = withoutBoolSuffix(f)
		if _, ok := f.Annotations[connectionFlag]; ok {
			shared.AddFlag(f)
		} else {
			own.AddFlag(f)
		}
	})
	width := min(a.NewPage().width, helpWidth) // 0 in a pipe, where grep wants a line per flag
	section("Flags:", own.FlagUsagesWrapped(width))
	section("Connection flags:", shared.FlagUsagesWrapped(width))
	section("Exit codes:", c.Annotations["exit codes"])
	if c.HasSubCommands() {
		c.Printf("\nRun \"%s <COMMAND> --help\" for more about a command.\n", c.CommandPath())
	}
	return nil
}

// withoutBoolSuffix returns a flag that pflag lists as --force, and not as --force[=true|false], which would narrow every description.
func withoutBoolSuffix(f *pflag.Flag) *pflag.Flag {
	if f.Value.Type() != "bool" {
		return f
	}
	plain := *f
	plain.Value = struct{ pflag.Value }{f.Value} // hides the method IsBoolFlag
	return &plain
}

// listCommands returns the lines of a command's help that list one group of its subcommands.
func listCommands(c *cobra.Command, group string) string {
	var members []*cobra.Command
	for _, sub := range c.Commands() {
		if sub.GroupID == group && !sub.Hidden {
			members = append(members, sub)
		}
	}
	explained := strings.Fields(c.Annotations[Explained])
	position := func(sub *cobra.Command) int { return slices.Index(explained, sub.Name()) }
	slices.SortStableFunc(members, func(a, b *cobra.Command) int { return position(a) - position(b) })

	var lines strings.Builder
	var others []string
	for _, sub := range members {
		if len(explained) == 0 || position(sub) >= 0 {
			fmt.Fprintf(&lines, "  %-8s  %s\n", sub.Name(), sub.Short)
		} else {
			others = append(others, sub.Name())
		}
	}
	if len(others) == 0 {
		return lines.String()
	}
	if lines.Len() > 0 {
		others[0] = "Also: " + others[0]
	}
	line := "  " + others[0]
	for _, name := range others[1:] {
		if len(line+", "+name+",") > helpWidth {
			lines.WriteString(line + ",\n")
			line = "  " + name
		} else {
			line += ", " + name
		}
	}
	return lines.String() + line + "\n"
}

// HideFlags leaves flags out of a command's help.
func HideFlags(c *cobra.Command, names ...string) {
	for _, name := range names {
		c.Flags().Lookup(name).Hidden = true
	}
}
