package testproc

import (
	"strings"
	"testing"
)

// CheckUsesTransactions fails the test if the guard of a server has logged a mutation that did not use its transaction.
func CheckUsesTransactions(tb testing.TB, server *Process) {
	tb.Helper()
	for line := range strings.Lines(server.Log.String()) {
		if strings.Contains(line, "bunstore.Join(pool)") {
			tb.Error(line)
		}
	}
}
