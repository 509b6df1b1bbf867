//go:build interop

package interop_test

import (
	"flag"
	"os"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

var given = flag.String("url", "", "URL of a running server, which becomes the subject \"given\"")

func TestMain(m *testing.M) { os.Exit(interop.Main(m, "server")) }

// TestInterop runs every suite on every subject. Each suite gets a new server.
func TestInterop(t *testing.T) {
	for _, subject := range subjects() {
		t.Run(subject.Name, func(t *testing.T) {
			for _, suite := range suites(subject) {
				t.Run(suite.Name, func(t *testing.T) { interop.RunSuite(t, subject, suite) })
			}
		})
	}
}

func suites(s interop.Subject) []interop.Suite {
	all := append(interop.JavaSuites(), []interop.Suite{
		{Name: "java-plans", AtLeast: 51, Run: interop.JavaTests("PlanningTest")},
		{Name: "pyiceberg", AtLeast: 29, Run: interop.PyIcebergTests("--ignore=test_login.py")},
		{Name: "iceberg-go", AtLeast: 33, Run: icebergGo("-skip=TestLogin")},
	}...)
	if s.InProgress != "" {
		all = append(all, interop.Suite{Name: "java-running", AtLeast: 2, Run: interop.JavaTests("InProgressTest")})
	}
	if s.Logins {
		all = append(all,
			interop.Suite{Name: "java-login", AtLeast: 17, Run: runJavaLogins},
			interop.Suite{Name: "pyiceberg-login", AtLeast: 9, Run: withLogins(interop.PyIcebergTests("test_login.py"))},
			interop.Suite{Name: "iceberg-go-login", AtLeast: 8, Run: withLogins(icebergGo("-run=TestLogin"))})
	}
	return all
}
