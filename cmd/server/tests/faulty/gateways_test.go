package faulty

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

func hasLargeBody(q request) bool { return len(q.body) > 64<<10 }

func hasNestedPath(q request) bool { return strings.Contains(q.path, "%1F") }

// The suite finds a gateway that forwards some requests without their key, and names the form of these requests.
func TestGatewaysThatDropKeys(t *testing.T) {
	t.Parallel()
	for operation, test := range map[string]struct {
		dropsKey func(request) bool
		form     string
	}{
		"createTable":   {hasLargeBody, "large-body"},
		"updateTable":   {hasLargeBody, "large-body"},
		"dropNamespace": {hasNestedPath, "nested"},
	} {
		t.Run(operation, func(t *testing.T) {
			t.Parallel()
			gateway := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
				if test.dropsKey(readRequest(r)) {
					r.Header.Del("Idempotency-Key")
				}
				g.ServeHTTP(w, r)
			})
			r := runSuite(t, &Fault{install: gateway}, operation+"/forms").Results[0]
			if r.Status != conformance.Fail || !slices.Contains(r.Symptoms, test.form) || strings.Contains(r.Finding, "also fails") {
				t.Errorf("forms is %s, want a failure of only the affected form: %s", r.Status, r.Finding)
			}
		})
	}
}

// A limit for the size of all requests is no fault of keys.
func TestGatewayWithBodySizeLimit(t *testing.T) {
	t.Parallel()
	gateway := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		if hasLargeBody(readRequest(r)) {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		g.ServeHTTP(w, r)
	})
	r := runSuite(t, &Fault{install: gateway}, "createTable/forms").Results[0]
	if r.Status != conformance.Pass || !strings.Contains(r.Finding, "not tested with a body over 64 KiB, which") {
		t.Errorf("forms is %s, want a pass that names the untested large body: %s", r.Status, r.Finding)
	}
}
