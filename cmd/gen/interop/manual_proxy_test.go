//go:build interop

package interop_test

import (
	"os/exec"
	"strings"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	// pageProxy is the proxy's URL in the pages. The test substitutes a free port.
	pageProxy = "http://127.0.0.1:8182"
	// proxyCommand runs until the reader stops it.
	proxyCommand = "proxy --catalog http://127.0.0.1:8181\n"
)

// readerProxy is the proxy that the tutorial leaves running.
type readerProxy struct {
	binary string
	url    string
	// catalog is the URL of the server that the proxy forwards to.
	catalog string
}

// Follow extends [manual.Reader.Follow] with the steps that start or use the proxy.
func (r *reader) Follow(page string) {
	for _, match := range manual.Step.FindAllStringSubmatch(page, -1) {
		step, language, text := match[0], match[2], match[3]
		switch {
		case language == "sh" && text == proxyCommand:
			r.proxy.binary = testproc.Build(r.t, interop.Root, "./cmd/proxy")
			r.startProxy()
		case strings.Contains(text, pageProxy):
			r.Reader.Follow(strings.ReplaceAll(step, pageProxy, r.proxyURL()))
		default:
			r.Reader.Follow(step)
		}
	}
}

// proxyURL returns the URL of a proxy for the running server. In tests, the server changes ports
// on every restart, and then needs a new proxy.
func (r *reader) proxyURL() string {
	if r.proxy.url == "" {
		r.t.Fatalf("the page uses %s, but no earlier step ran: %s", pageProxy, proxyCommand)
	}
	if r.proxy.catalog != r.URL {
		r.startProxy()
	}
	return r.proxy.url
}

// startProxy runs proxyCommand on a free port until the test ends.
func (r *reader) startProxy() {
	cmd := exec.Command(r.proxy.binary, "--catalog", r.URL, "--listen", "127.0.0.1:0")
	url, process := testproc.Serve(r.t, cmd)
	r.proxy.url = url
	r.proxy.catalog = r.URL
	r.Output = process.Log.String()
}
