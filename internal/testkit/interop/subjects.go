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
	// Hold locks the server's database, so that changes of the catalog wait. Nil if that is impossible.
	Hold Locker
}

// Subject is a kind of server to test.
type Subject struct {
	Name string
	// Start starts a new server. It ends with the test.
	Start func(*testing.T, Run) Server
	// Dots is true if names may contain dots.
	Dots bool
	// Advertise is the lifetime of keys that the tests add to the configuration of the server. Empty if the
	// server advertises a lifetime itself.
	Advertise string
	// InProgress is the status of a retry while the first attempt runs, or "wait" if the response
	// comes after the attempt. It is empty if the tests cannot hold an attempt.
	InProgress string
	// Logins is true if the server supports authentication.
	Logins bool
	// KnownFailures contains the reason for each known failure, by suite and test.
	KnownFailures map[string]map[string]string
}

// Warehouse is the name that clients send.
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
