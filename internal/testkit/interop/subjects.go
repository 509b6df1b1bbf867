//go:build interop

package interop

import (
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/apache"
)

// Server is a running server.
type Server struct {
	URL string
	// Hold locks the server's database to block catalog changes. It is nil if unsupported.
	Hold Locker
}

// Subject is a kind of server to test.
type Subject struct {
	Name string
	// Start starts a fresh server that runs until the test ends.
	Start func(*testing.T, Run) Server
	// Dots is true if names may contain dots.
	Dots bool
	// Advertise is the key lifetime that the tests inject into the server's configuration response.
	// It is empty if the server advertises one itself.
	Advertise string
	// InProgress is the status that a retry gets while the first attempt is running, or "wait" if
	// the retry blocks until that attempt finishes. It is empty if the tests can't hold an attempt.
	InProgress string
	// Logins is true if the server supports authentication.
	Logins bool
	// KnownFailures maps suite and test names to the reason that the test is known to fail.
	KnownFailures map[string]map[string]string
}

// Warehouse is the warehouse name that clients send.
const Warehouse = "warehouse"

// StartApache starts Apache's RESTCatalogServer.
func StartApache(t *testing.T, r Run) Server {
	t.Helper()
	java, err := PrepareJava()
	if err != nil {
		t.Fatal(err)
	}
	s := apache.Start(t, java, 30*time.Second, "JAVA_TOOL_OPTIONS="+strings.Join(JavaFlags, " "))
	r.keepLog(t, s.Process)
	return Server{URL: s.URL, Hold: SQLiteLocker(s.Database)}
}
