// Package flaghelp adjusts how the commands list their flags.
package flaghelp

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// OmitBoolValues makes the help of root and its subcommands print a boolean flag as --name instead
// of --name[=true|false]. The flag still accepts a value.
func OmitBoolValues(root *cobra.Command) {
	writeUsage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		// Cobra adds --help and --version while it executes, so they can't be changed any earlier.
		cmd.LocalFlags().VisitAll(omitBoolValue)
		cmd.InheritedFlags().VisitAll(omitBoolValue)
		return writeUsage(cmd)
	})
}

// omitBoolValue hides the value's IsBoolFlag method, which is what makes pflag print the suffix.
func omitBoolValue(flag *pflag.Flag) {
	if flag.Value.Type() == "bool" {
		flag.Value = struct{ pflag.Value }{flag.Value}
	}
}
