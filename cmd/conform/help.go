package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagGroups are the sections of the help, with their flags in order. Other flags stay under
// "Flags".
var flagGroups = []struct{ title, flags string }{
	{"Cases", "only all strict list seed"},
	{"Reports", "verbose html json junit markdown annotations"},
	{"Known problems", "baseline write-baseline"},
	{"Catalog", "warehouse prefix parent-namespace base-location header keep"},
	{"Authentication", "token credential oauth2-server-uri scope audience oauth2-basic sigv4 sigv4-region " +
		"new-token second-token second-credential"},
	{"TLS", "ca-cert client-cert client-key"},
	{"Timing and load", "wait-ready timeout retry-timeout lifetime-wait pause parallel duplicates"},
}

// groupFlagsInHelp makes the help of root and its subcommands list their flags by topic.
func groupFlagsInHelp(root *cobra.Command) {
	writeUsage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		var sections strings.Builder
		for _, group := range flagGroups {
			flags := pflag.NewFlagSet(group.title, pflag.ContinueOnError)
			flags.SortFlags = false
			for name := range strings.FieldsSeq(group.flags) {
				if flag := cmd.Flags().Lookup(name); flag != nil && !flag.Hidden {
					visible := *flag
					flags.AddFlag(&visible)
					flag.Hidden = true // omit it from cobra's own list
				}
			}
			if flags.HasFlags() {
				fmt.Fprintf(&sections, "\n%s:\n%s", group.title, flags.FlagUsages())
			}
		}
		if err := writeUsage(cmd); err != nil {
			return err
		}
		_, err := fmt.Fprint(cmd.OutOrStderr(), sections.String())
		return err
	})
}
