//go:build interop

package interop

import (
	"testing"

	"github.com/onceberg/onceberg/internal/testproc"
)

var buildProxy = testproc.Program("proxy")

// TestProxy runs conform engine with the faults between cmd/proxy and the catalog. Our server
// supports keys; Apache's does not advertise them. Every engine must write its rows once.
func TestProxy(t *testing.T) {
	proxy, err := buildProxy()
	if err != nil {
		t.Fatal(err)
	}
	for name, start := range map[string]func(*testing.T, run) server{"sqlite": startOnSQLite, "apache": startApache} {
		for _, e := range []engine{duckDB, pyIceberg, spark} {
			t.Run(e.name+"-"+name, func(t *testing.T) {
				e.outcomes, e.wrapper = nil, []string{"./through_proxy.sh", proxy}
				e.runConform(t, subject{name: "proxy-" + name, start: start})
			})
		}
	}
}
