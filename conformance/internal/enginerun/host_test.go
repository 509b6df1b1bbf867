package enginerun

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

func TestEngineRequestsGetTheTargetsHost(t *testing.T) {
	t.Parallel()
	catalog := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Host) }))
	defer catalog.Close()
	target := rest.Target{Header: http.Header{"host": {"lake.test"}}}
	proxy, err := startRecorder(&rest.Client{Target: target, CatalogURL: catalog.URL, Transport: &http.Transport{}}, 0, func() {})
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, proxy.URL+"/v1/namespaces", nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := catalog.Client().Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if host, err := io.ReadAll(response.Body); err != nil || string(host) != "lake.test" {
		t.Errorf("the catalog got the host %q (error: %v)", host, err)
	}
}
