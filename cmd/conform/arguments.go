package main

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// setFlagsFromEnvironment sets each flag not given on the command line from its environment
// variable.
func setFlagsFromEnvironment(f *pflag.FlagSet) error {
	var problems []error
	f.VisitAll(func(flag *pflag.Flag) {
		name := "CONFORM_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
		value := os.Getenv(name)
		// CI scripts use CONFORM_VERSION to choose the release to install.
		if flag.Changed || value == "" || flag.Name == "version" {
			return
		}
		values := []string{value}
		if _, repeatable := flag.Value.(pflag.SliceValue); repeatable {
			values = strings.Split(strings.TrimSpace(value), "\n")
		}
		for _, v := range values {
			if err := f.Set(flag.Name, v); err != nil {
				problems = append(problems, fmt.Errorf("environment variable %s: %w", name, err))
			}
		}
	})
	return cmp.Or(problems...)
}

var flagOrURL = regexp.MustCompile(`(?i)^(--|https?://)`)

// withDefaultJSONFile rewrites a bare --json to --json=-, which selects standard output.
func withDefaultJSONFile(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		if arg == "--" {
			break // the rest is conform engine's write command
		}
		if arg == "--json" && (i+1 == len(args) || flagOrURL.MatchString(args[i+1])) {
			args[i] = "--json=-"
		}
	}
	return args
}
