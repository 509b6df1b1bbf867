package main

import "github.com/spf13/pflag"

// deprecatedFlags maps former flag names to their current names.
var deprecatedFlags = map[string]string{"patience": "retry-timeout", "twins": "duplicates"}

// resolveDeprecatedFlag normalizes a flag name to its current spelling. Both names set the same
// flag, so the old one also takes precedence over the environment, and --help shows only the new
// one.
func resolveDeprecatedFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if current, ok := deprecatedFlags[name]; ok {
		name = current
	}
	return pflag.NormalizedName(name)
}
