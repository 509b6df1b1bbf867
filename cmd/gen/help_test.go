package main

import (
	"strings"
	"testing"
)

func TestHelpShowsBooleanFlagsWithoutAValue(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"", "generate", "check", "report", "diff", "stubs", "import", "init", "vendor", "spec import", "help"} {
		for _, args := range []string{command + " --help", "help " + command} {
			checkFragments(t, gen("", strings.Fields(args)...).stdout, "  -h, --help  ", "![=", "!(default false)")
		}
	}
	if r := gen("", "report", payments, "--validate=false", "--help=false"); r.code != exitOK || strings.Contains(r.stdout, "Usage:") {
		t.Errorf("a boolean flag must still accept a value: %+v", r)
	}
}
