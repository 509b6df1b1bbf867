package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

// Progress appears at the start, and also while no case ends.
func TestProgress(t *testing.T) {
	t.Parallel()
	const first = "conform: 0 of 2 cases, 0 failed"
	const second = "conform: 1 of 2 cases, 1 failed"
	const later = second + ", after 15s"
	for terminal, want := range map[bool]string{
		true:  "\r" + first + "\r" + second + "\r" + later + "\r" + strings.Repeat(" ", len(later)) + "\r",
		false: first + "\n" + later + "\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			p := &progress{w: &out, isTerminal: terminal}
			p.start(2)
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
