//go:build interop

package interop

import (
	"runtime"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var buildProxy = testproc.Program("proxy")

// TestProxy runs conform engine with the faults between cmd/proxy and the catalog, over HTTPS.
func TestProxy(t *testing.T) {
	for _, e := range []engine{duckDB, pyIceberg, spark} {
		e.runThroughProxy(t)
	}
}

// runThroughProxy uses our server, which supports keys, and Apache's, which does not advertise them.
func (e engine) runThroughProxy(t *testing.T) {
	proxy := buildProxy(t)
	e.outcomes, e.wrapper = outcomes{}, []string{"./through_proxy.sh", proxy}
	if runtime.GOOS != "darwin" { // there, Go ignores SSL_CERT_FILE
		e.wrapper = append([]string{"python3", "with_tls.py"}, e.wrapper...)
	}
	t.Run(e.name+"-sqlite", func(t *testing.T) { e.runConform(t, subject{name: "proxy-sqlite", start: startOnSQLite}) })
	if e.name != duckDB.name { // without a key, the first commit of a table is not safe to repeat
		for _, fault := range []string{"unapplied-disconnect", "unapplied-502", "unapplied-503"} {
			e.outcomes[fault], e.outcomes["second-"+fault] = conformance.FailedNotWritten, conformance.WrittenOnce
		}
	}
	t.Run(e.name+"-apache", func(t *testing.T) { e.runConform(t, subject{name: "proxy-apache", start: startApache}) })
}
