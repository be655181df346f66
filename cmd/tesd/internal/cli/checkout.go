package cli

import "github.com/spf13/cobra"

// CheckoutCommands returns the commands that work on a checkout, in the order of the help text.
func CheckoutCommands(a *App) []*cobra.Command {
	return []*cobra.Command{Scan(a), Stamp(a)}
}
