package conformance_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/internal/testkit"
)

// A server that does not respond to retries fails. It has one namespace, under any name.
func TestHangingServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var keys sync.Map
		var exists atomic.Bool
		url, dial := testkit.ServeInMemory(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body) // net/http notices a disconnect only after the body
			key := r.Header.Get("Idempotency-Key")
			switch _, isRetry := keys.LoadOrStore(key, true); {
			case key != "" && isRetry:
				<-r.Context().Done()
			case r.Method != http.MethodGet:
				exists.Store(r.Method == http.MethodPost)
			case strings.HasPrefix(r.URL.Path, "/v1/namespaces/") && !exists.Load():
				w.WriteHeader(http.StatusNotFound)
			}
			fmt.Fprint(w, `{"idempotency-key-lifetime":"PT30M"}`)
		})})
		options := conformance.Options{Only: []string{"dropNamespace/replay"}, Timeout: 8 * time.Second}
		report, err := conformance.Run(rest.WithDialer(t.Context(), dial), conformance.Target{URL: url}, options)
		if err != nil {
			t.Fatal(err)
		}
		if r := report.Results[0]; !r.FailsRun() || !strings.Contains(r.Finding, "no response within 8s") {
			t.Errorf("the case is %s, want a failure that names the timeout: %s", r.Status, r.Finding)
		}
	})
}
