package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

// Progress appears at the start, and also while no case ends. It names the pause when only late retries are left.
func TestProgress(t *testing.T) {
	t.Parallel()
	const first = "conform: 0 of 2 cases, 0 failed"
	const second = "conform: 1 of 2 cases, 1 failed; waiting for --pause"
	const later = "conform: 1 of 2 cases, 1 failed, after 15s; waiting for --pause"
	for terminal, want := range map[bool]string{
		true:  "\r" + first + "\r" + second + "\r" + later + "\r" + strings.Repeat(" ", len(later)) + "\r",
		false: first + "\n" + later + "\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			p := &progress{w: &out, isTerminal: terminal}
			p.start([]string{"dropTable/replay", "dropTable/late-retry"})
			p.add(conformance.Result{Status: conformance.Fail}, 1, 2)
			<-time.After(20 * time.Second)
			p.stop()
			<-time.After(time.Minute)
			if out.String() != want {
				t.Errorf("terminal %t: %q, want %q", terminal, out.String(), want)
			}
		})
	}
}
