//go:build interop

package interop

import (
	"runtime"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var buildProxy = testproc.Program("proxy")

// StartProxy runs cmd/proxy in front of a catalog until the test ends, and returns the URL for engines.
func StartProxy(t *testing.T, catalog string) string {
	t.Helper()
	url, _ := testproc.Serve(t, ServerCommand(t, buildProxy(t), "--catalog", catalog, "--listen", "127.0.0.1:0"))
	return url
}

// RunThroughProxy runs conform engine with the faults between cmd/proxy and a catalog that supports keys, over HTTPS.
func (e Engine) RunThroughProxy(t *testing.T, s Subject) { e.runThroughProxy(t, s, nil) }

// RunThroughProxyOnApache is like RunThroughProxy with Apache's server, which does not advertise keys.
func (e Engine) RunThroughProxyOnApache(t *testing.T) {
	want := Outcomes{}
	if e.Name != DuckDB.Name { // without a key, the first commit of a table is not safe to repeat
		for _, fault := range []string{"unapplied-disconnect", "unapplied-502", "unapplied-503"} {
			want[fault], want["second-"+fault] = conformance.FailedNotWritten, conformance.WrittenOnce
		}
	}
	e.runThroughProxy(t, Subject{Name: "apache", Start: StartApache}, want)
}

func (e Engine) runThroughProxy(t *testing.T, s Subject, want Outcomes) {
	t.Run(e.Name+"-"+s.Name, func(t *testing.T) {
		e.Outcomes, e.wrapper = want, []string{"./through_proxy.sh", buildProxy(t)}
		if runtime.GOOS != "darwin" { // there, Go ignores SSL_CERT_FILE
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
