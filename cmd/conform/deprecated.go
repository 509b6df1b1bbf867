package main

import "github.com/spf13/pflag"

// deprecatedFlags contains the current name for each former name of a flag.
var deprecatedFlags = map[string]string{"patience": "retry-timeout", "twins": "duplicates"}

// resolveDeprecatedFlag returns the current name of a flag. Both names set the same flag, so the former name also takes
// precedence over the environment, and --help shows only the current name.
func resolveDeprecatedFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if current, ok := deprecatedFlags[name]; ok {
		name = current
	}
	return pflag.NormalizedName(name)
}
