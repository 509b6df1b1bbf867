package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// helpWidth is the column at which flag descriptions wrap.
const helpWidth = 120

// settingGroups lists the help headings in display order. A setting belongs to the group with the
// longest matching prefix, so the empty prefix catches the rest.
var settingGroups = []struct {
	title    string
	prefixes []string
}{
	{"Network", []string{""}},
	{"Catalog database", []string{"data-folder", "catalog.dsn", "catalog.user", "catalog.password", "catalog.max-pool-size"}},
	{"Tables and their files", []string{"catalog."}},
	{"Temporary S3 credentials for clients", []string{"catalog.vending."}},
	{"Idempotency keys", []string{"idempotency."}},
	{"Idempotency records", []string{
		"idempotency.store-type", "idempotency.sql.", "idempotency.max-", "idempotency.cleanup-interval",
	}},
	{"Authentication and authorization", []string{"auth."}},
	{"OpenID", []string{"auth.oidc."}},
	{"Logging and tracing", []string{"log.", "tracing."}},
	{"Limits", []string{"limits."}},
}

// groupOf returns the title of the group that a setting belongs to.
func groupOf(name string) (title string) {
	longest := -1
	for _, group := range settingGroups {
		for _, prefix := range group.prefixes {
			if strings.HasPrefix(name, prefix) && len(prefix) > longest {
				title, longest = group.title, len(prefix)
			}
		}
	}
	return title
}

// groupSettingsInHelp lists the settings flags by topic in the help of root and its subcommands.
// Cobra would print one alphabetical list, so the flags are hidden from it and printed after its
// usage text.
func groupSettingsInHelp(root *cobra.Command) {
	for _, key := range settings.Keys() {
		root.PersistentFlags().Lookup(key.Name).Hidden = true
	}
	writeUsage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		if err := writeUsage(cmd); err != nil {
			return err
		}
		writeSettingGroups(cmd.OutOrStderr())
		return nil
	})
}

// writeSettingGroups writes each group with its flags, in the order of settings.Keys.
func writeSettingGroups(w io.Writer) {
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings.AddFlags(all)
	for _, group := range settingGroups {
		flags := pflag.NewFlagSet(group.title, pflag.ContinueOnError)
		flags.SortFlags = false
		for _, key := range settings.Keys() {
			if groupOf(key.Name) == group.title {
				flags.AddFlag(all.Lookup(key.Name))
			}
		}
		fmt.Fprintf(w, "\n%s:\n%s", group.title, flags.FlagUsagesWrapped(helpWidth))
	}
}
