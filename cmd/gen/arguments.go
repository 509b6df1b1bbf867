package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// acceptSpecArgument lets commands take the spec as an argument instead of --spec.
func acceptSpecArgument(commands ...*cobra.Command) {
	for _, cmd := range commands {
		cmd.Use += " [SPEC]"
		cmd.Args = setSpecFromArgument
	}
}

func setSpecFromArgument(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case !looksLikeFile(args[0]):
		return unknownCommandError(cmd, args[0])
	case len(args) > 1:
		return fmt.Errorf("unexpected argument %q; gen takes one spec, after the command if there is one", args[1])
	case cmd.Flags().Changed("spec"):
		return fmt.Errorf("both --spec and the argument %q name a spec; use only one", args[0])
	}
	return cmd.Flags().Set("spec", args[0])
}

// looksLikeFile distinguishes a spec path, even one that doesn't exist, from a mistyped command.
func looksLikeFile(arg string) bool {
	if arg == "-" || strings.ContainsAny(arg, `./\`) {
		return true
	}
	info, err := os.Stat(arg)
	return err == nil && !info.IsDir()
}

func unknownCommandError(cmd *cobra.Command, name string) error {
	hint := ""
	if suggestions := cmd.SuggestionsFor(name); len(suggestions) > 0 {
		hint = fmt.Sprintf("; did you mean %q?", suggestions[0])
	}
	return fmt.Errorf("unknown command %q for %q%s", name, cmd.CommandPath(), hint)
}

// explainFlagError names the real mistake behind an unknown flag: a mistyped command, or a long
// flag with one dash, such as -spec, which pflag reads as a group of shorthands.
func explainFlagError(cmd *cobra.Command, args []string, err error) error {
	if before := cmd.Flags().Args(); cmd.HasSubCommands() && len(before) > 0 && !looksLikeFile(before[0]) {
		return unknownCommandError(cmd, before[0])
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok || unknown.GetSpecifiedShortnames() == "" {
		return err
	}
	for _, arg := range args {
		flag, hasDash := strings.CutPrefix(arg, "-")
		if !hasDash || !strings.HasSuffix(flag, unknown.GetSpecifiedShortnames()) {
			continue
		}
		name, _, _ := strings.Cut(flag, "=")
		hasFlag := func(c *cobra.Command) bool { return c.Flag(name) != nil }
		if hasFlag(cmd) || slices.ContainsFunc(cmd.Commands(), hasFlag) {
			return fmt.Errorf("unknown flag -%s; did you mean --%[1]s?", name)
		}
	}
	return err
}
