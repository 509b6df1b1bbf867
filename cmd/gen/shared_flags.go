package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The flags of the settings belong to the root command, so each command inherits them, also if it has no use for them.

// showOnlySharedFlags removes the inherited flags from the help of a command, except those with the given names.
func showOnlySharedFlags(cmd *cobra.Command, names ...string) {
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) { f.Hidden = f.Hidden || !slices.Contains(names, f.Name) })
		cmd.Root().HelpFunc()(cmd, args)
	})
}

// rejectSharedFlags returns an error if the command line has an inherited flag.
func rejectSharedFlags(cmd *cobra.Command) (err error) {
	cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			err = fmt.Errorf("%s has no flag --%s", cmd.Name(), f.Name)
		}
	})
	return err
}
