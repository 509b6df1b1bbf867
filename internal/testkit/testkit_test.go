package testkit_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// errorRecorder records a test's errors instead of failing it.
type errorRecorder struct {
	testing.TB
	errors []string
}

func (r *errorRecorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

// startEcho starts a server that echoes each request's host and target.
func startEcho(t *testing.T) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Host+r.RequestURI) }))
	t.Cleanup(server.Close)
	return server
}

// get returns the response body, or "" on failure.
func get(url string) string {
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(url)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

// A fault fails the test exactly if no request meets it.
func TestFaultsMustFire(t *testing.T) {
	server := startEcho(t)
	type proxies struct {
		http *testkit.HTTPProxy
		tcp  *testkit.TCPProxy
	}
	isLost := func(r *http.Request) bool { return r.URL.Path == "/lost" }
	for name, setFault := range map[string]func(proxies){
		"SetFault":      func(p proxies) { p.http.SetFault(faultproxy.DropRequest) },
		"SetFaultFor":   func(p proxies) { p.http.SetFaultFor(isLost, faultproxy.DropResponse); get(p.http.URL) },
		"Cut":           func(p proxies) { p.tcp.Cut() },
		"Silence":       func(p proxies) { p.tcp.Silence() },
		"LoseRequest":   func(p proxies) { p.tcp.LoseRequest("/lost"); get(p.http.URL) },
		"LoseResponse":  func(p proxies) { p.tcp.LoseResponse("/lost") },
		"CutAtResponse": func(p proxies) { p.tcp.CutAtResponse("/lost") },
	} {
		for _, happens := range []bool{true, false} {
			recorder := new(errorRecorder)
			t.Run(fmt.Sprint(name, "/", happens), func(t *testing.T) {
				recorder.TB = t
				p := proxies{http: testkit.StartHTTPProxy(recorder, server.URL)}
				p.tcp = testkit.StartTCPProxy(recorder, strings.TrimPrefix(p.http.URL, "http://"))
				if setFault(p); happens && get("http://"+p.tcp.Addr+"/lost") != "" {
					t.Error("the client got a response")
				}
				p.http.Restore()
				p.tcp.Restore()
				const target = "/a%2Fb?c;d"
				if got := get("http://" + p.tcp.Addr + target); got != p.tcp.Addr+target {
					t.Errorf("after Restore, the server got %q", got)
				}
			})
			if recorder.TB != nil && strings.Contains(fmt.Sprint(recorder.errors), "the fault injected at testkit_test.go:") == happens {
				t.Errorf("%s: triggered = %v, errors = %q", name, happens, recorder.errors)
			}
		}
	}
}

func TestPollEndsWithContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	if err := testkit.Poll(ctx, func() bool { cancel(); return false }); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
