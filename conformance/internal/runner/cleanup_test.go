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

// slowServer responds after five seconds. Its reads succeed, and its drops get dropStatus.
type slowServer struct{ dropStatus, drops int }

func (s *slowServer) RoundTrip(r *http.Request) (*http.Response, error) {
	<-time.After(5 * time.Second)
	status := http.StatusOK
	if r.Method == http.MethodDelete {
		status = s.dropStatus
		s.drops++
	}
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

// CleanUp continues while a slow server works, and soon gives up on a server that removes no object.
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
			server.dropStatus = status
			session := runner.NewSession(t.Context(), client, runner.Options{})
			for range namespaces {
				session.NewNamespaceName()
			}
			return session.CleanUp()
		}
		if leftovers := cleanUp(http.StatusOK); len(leftovers) > 0 || server.drops != namespaces {
			t.Errorf("%d drops, leftovers %q", server.drops, leftovers)
		}
		for _, status := range []int{http.StatusInternalServerError, http.StatusServiceUnavailable} {
			leftovers := cleanUp(status)
			if len(leftovers) != namespaces || !strings.Contains(leftovers[namespaces-1], "made no progress for 30s") {
				t.Errorf("status %d: leftovers %q", status, leftovers)
			}
		}
	})
}
