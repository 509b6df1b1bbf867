//go:build interop

package interop

import (
	"runtime"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var buildProxy = testproc.Program("proxy")

// StartProxy runs cmd/proxy in front of a catalog until the test ends, and returns its URL.
func StartProxy(t *testing.T, catalog string) string {
	t.Helper()
	url, _ := testproc.Serve(t, ServerCommand(t, buildProxy(t), "--catalog", catalog, "--listen", "127.0.0.1:0"))
	return url
}

// RunThroughProxy runs "conform engine" over HTTPS, injecting the faults between cmd/proxy and a
// catalog that supports keys.
func (e Engine) RunThroughProxy(t *testing.T, s Subject) { e.runThroughProxy(t, s, nil) }

// RunThroughProxyOnApache is like RunThroughProxy but uses Apache's server, which doesn't advertise
// key support.
func (e Engine) RunThroughProxyOnApache(t *testing.T) {
	want := Outcomes{}
	// Without a key, the proxy resends a table's first commit only if the engine would.
	failing := []string{"unapplied-disconnect", "unapplied-502", "unapplied-503"}
	switch e.Name {
	case OldDuckDB.Name:
		failing = nil
	case DuckDB.Name:
		failing = []string{"unapplied-502", "unapplied-503"}
	}
	for _, fault := range failing {
		want[fault], want["second-"+fault] = conformance.FailedNotWritten, conformance.WrittenOnce
	}
	e.runThroughProxy(t, Subject{Name: "apache", Start: StartApache}, want)
}

func (e Engine) runThroughProxy(t *testing.T, s Subject, want Outcomes) {
	t.Run(e.Name+"-"+s.Name, func(t *testing.T) {
		e.Outcomes, e.wrapper = want, []string{"./through_proxy.sh", buildProxy(t)}
		if runtime.GOOS != "darwin" { // Go ignores SSL_CERT_FILE on macOS
			python, err := PreparePython(e.Requirements)
			if err != nil {
				t.Fatal(err)
			}
			e.wrapper = append([]string{python, "with_tls.py"}, e.wrapper...)
		}
		s.Name = "proxy-" + s.Name
		e.RunConform(t, s)
	})
}
