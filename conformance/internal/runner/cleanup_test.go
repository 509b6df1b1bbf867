package runner_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// slowServer responds to each request with its status after five seconds, and counts the successful drops.
type slowServer struct{ status, drops int }

func (s *slowServer) RoundTrip(r *http.Request) (*http.Response, error) {
	if <-time.After(5 * time.Second); r.Method == http.MethodDelete && s.status == http.StatusOK {
		s.drops++
	}
	return &http.Response{StatusCode: s.status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

// CleanUp continues while a slow server works, and soon gives up on a server that only fails.
func TestCleanUpOnSlowServer(t *testing.T) {
	t.Parallel()
	const namespaces = 20
	configuration := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }))
	defer configuration.Close()
	client, err := rest.Connect(t.Context(), rest.Target{URL: configuration.URL}, rest.Limits{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	client.Transport.CloseIdleConnections()
	server := &slowServer{}
	client.Transport.RegisterProtocol("http", server) // the fake clock does not work with sockets
	synctest.Test(t, func(t *testing.T) {
		cleanUp := func(status int) (leftovers []string) {
			server.status = status
			session := runner.NewSession(t.Context(), client, runner.Options{})
			for range namespaces {
				session.NewNamespaceName()
			}
			return session.CleanUp()
		}
		if leftovers := cleanUp(http.StatusOK); len(leftovers) > 0 || server.drops != namespaces {
			t.Errorf("%d drops, leftovers %q", server.drops, leftovers)
		}
		leftovers := cleanUp(http.StatusInternalServerError)
		if len(leftovers) != namespaces || !strings.Contains(leftovers[namespaces-1], "no request has succeeded for 30s") {
			t.Errorf("leftovers %q", leftovers)
		}
	})
}
