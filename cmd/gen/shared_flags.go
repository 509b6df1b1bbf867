package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The flags for settings are defined on the root command, so every subcommand inherits them whether
// or not it uses them.

// showOnlySharedFlags hides all inherited flags from a command's help, except the named ones.
func showOnlySharedFlags(cmd *cobra.Command, names ...string) {
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) { f.Hidden = f.Hidden || !slices.Contains(names, f.Name) })
		cmd.Root().HelpFunc()(cmd, args)
	})
}

// rejectSharedFlags returns an error if any inherited flag was set.
func rejectSharedFlags(cmd *cobra.Command) (err error) {
	cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			err = fmt.Errorf("%s has no flag --%s", cmd.Name(), f.Name)
		}
	})
	return err
}
