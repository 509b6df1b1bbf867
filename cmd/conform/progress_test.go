package main

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

func TestProgress(t *testing.T) {
	t.Parallel()
	const line = "conform: 1 of 2 cases, 1 failed"
	for terminal, want := range map[bool]string{true: "\r" + line + "\r" + strings.Repeat(" ", len(line)) + "\r", false: ""} {
		var out strings.Builder
		progress := newProgress(&out, terminal)
		progress(conformance.Result{Status: conformance.Fail}, 1, 2)
		progress(conformance.Result{Status: conformance.Pass}, 2, 2)
		if out.String() != want {
			t.Errorf("terminal %t: %q, want %q", terminal, out.String(), want)
		}
	}
}
