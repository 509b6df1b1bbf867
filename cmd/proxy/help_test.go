package main

import (
	"strings"
	"testing"
)

func TestHelpShowsBooleanFlagsWithoutAValue(t *testing.T) {
	t.Parallel()
	var output strings.Builder
	code := run(t.Context(), network{}, []string{"--no-keys=false", "--help"}, &output, &output)
	if help := output.String(); code != 0 || !strings.Contains(help, "--no-keys  ") || strings.Contains(help, "[=") {
		t.Errorf("exit code %d\n%s", code, help)
	}
}
