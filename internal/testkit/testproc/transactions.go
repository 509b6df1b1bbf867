package testproc

import (
	"strings"
	"testing"
)

// CheckUsesTransactions fails the test if the server's guard logged that a mutation didn't use its
// transaction.
func CheckUsesTransactions(tb testing.TB, server *Process) {
	tb.Helper()
	for line := range strings.Lines(server.Log.String()) {
		if strings.Contains(line, "bunstore.Join(pool)") {
			tb.Error(line)
		}
	}
}
