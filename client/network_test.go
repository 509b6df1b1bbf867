package client_test

import (
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/pipenet"
)

var configResponse = fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(configWithKeys), configWithKeys)

// serveConnection sends one response for each request on the next connection. It closes the
// connection when it has read a request for which there is no response.
func serveConnection(listener net.Listener, responses ...string) {
	conn, err := listener.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for i := range len(responses) + 1 {
		r, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		if i < len(responses) {
			_, _ = io.WriteString(conn, responses[i])
		}
	}
}

// net/http repeats a request with a key if a reused connection breaks, and returns only the
// second result. The first request may have been applied, even if the second is refused.
func TestResentByNetHTTP(t *testing.T) {
	t.Parallel()
	for second, status := range map[string]int{
		"": 0, // connection refused
		"HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n":      401,
		"HTTP/1.1 429 Too Many Requests\r\nContent-Length: 0\r\n\r\n": 429,
	} {
		// In real time, net/http does not reuse a connection if its writer stalls for 50 milliseconds.
		synctest.Test(t, func(t *testing.T) {
			network := pipenet.Listen()
			go func() {
				defer network.Close()
				serveConnection(network, configResponse)
				if second != "" {
					serveConnection(network, second)
				}
			}()
			transport := newNetworkTransport(t, &http.Transport{DialContext: pipenet.Dial}, func(o *client.Options) { o.MaxAttempts = 1 })
			_, err := transport.RoundTrip(newPost(t, "http://"+network.Addr().String()+"/v1/namespaces"))
			if e, ok := errors.AsType[*client.Error](err); !ok || !e.StateUnknown || e.Attempts != 1 {
				t.Errorf("second response %q: RoundTrip() error = %v, want state unknown after 1 attempt", second, err)
			}
			var s *client.StatusError
			var dial *net.OpError
			if status > 0 && (!errors.As(err, &s) || s.Status != status) || status == 0 && (!errors.As(err, &dial) || dial.Op != "dial") {
				t.Errorf("second response %q: RoundTrip() error = %v, want status %d as its cause (0 means a dial error)",
					second, err, status)
			}
		})
	}
}

// The machine sleeps past the key lifetime, and wakes to find its reused connection broken.
func TestExpiredKeyIsNotResentByNetHTTP(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		clock := &fakeClock{now: time.Now()}
		var drops atomic.Int32
		url, dial := testkit.ServeInMemory(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete && drops.Add(1) == 1 {
				clock.advance(time.Hour)
				panic(http.ErrAbortHandler)
			}
			_, _ = io.WriteString(w, configWithKeys)
		})})
		transport := newNetworkTransport(t, &http.Transport{DialContext: dial}, func(o *client.Options) { o.Clock = clock })
		_, err := transport.RoundTrip(newRequest(t, http.MethodDelete, url+"/v1/namespaces/db", ""))
		synctest.Wait()
		if !errors.Is(err, client.ErrLifetime) || !client.IsStateUnknown(err) || drops.Load() != 1 {
			t.Errorf("got %v after %d drops, want ErrLifetime and an unknown state after 1", err, drops.Load())
		}
	})
}

// resendingBase resends a request once after a 401 or a 307, with a token or to the new location.
type resendingBase struct{ *http.Transport }

func (b resendingBase) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := b.Transport.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusUnauthorized && response.StatusCode != http.StatusTemporaryRedirect {
		return response, err
	}
	_ = response.Body.Close()
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer renewed")
	if location, err := response.Location(); err == nil {
		r.URL = location
	}
	return b.Transport.RoundTrip(r)
}

// Base may resend a key that the caller passed in already expired, but not a lifetime later, or if
// an earlier request may have been applied. Other requests are unaffected either way.
func TestExpiredKeyResentByBase(t *testing.T) {
	t.Parallel()
	const oldKey = "00000000-0000-7000-8000-000000000001"
	for name, test := range map[string]struct {
		key          string
		status       int
		sleep        time.Duration // before the first response
		failsEarlier bool
		wantErr      error
	}{
		"old key, 401":            {key: oldKey, status: 401},
		"old key, redirect":       {key: oldKey, status: 307},
		"old key, unknown state":  {key: oldKey, status: 401, failsEarlier: true, wantErr: client.ErrLifetime},
		"old key, machine sleeps": {key: oldKey, status: 401, sleep: time.Hour, wantErr: client.ErrLifetime},
		"generated key":           {status: 401},
		"generated key expires":   {status: 401, sleep: time.Hour, wantErr: client.ErrLifetime},
		"key without a timestamp": {key: "mine", status: 401},
		"caller's key expires":    {key: "mine", status: 307, sleep: time.Hour, wantErr: client.ErrLifetime},
	} {
		for _, isHTTP2 := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, HTTP2=%t", name, isHTTP2), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					protocols := &http.Protocols{}
					protocols.SetHTTP1(!isHTTP2)
					protocols.SetUnencryptedHTTP2(isHTTP2)
					clock := &fakeClock{now: time.Now()}
					dropEnded := make(chan struct{})
					var resends atomic.Int32
					handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						switch {
						case r.Method == http.MethodGet:
							<-dropEnded
						case r.URL.Query().Has("fail"):
							w.WriteHeader(http.StatusBadGateway)
						case r.Header.Get("Authorization") == "":
							clock.advance(test.sleep)
							w.Header().Set("Location", r.URL.Path+"?moved")
							w.WriteHeader(test.status)
						default:
							resends.Add(1)
							w.WriteHeader(http.StatusNoContent)
						}
					})
					url, dial := testkit.ServeInMemory(t, &http.Server{Protocols: protocols, Handler: handler})
					network := &http.Transport{DialContext: dial, Protocols: protocols}
					transport := newNetworkTransport(t, network, func(o *client.Options) {
						o.Base = resendingBase{network}
						o.Clock = clock
						o.KeyLifetime = 30 * time.Minute
					})
					drop := func(query string) error {
						request := newRequest(t, http.MethodDelete, url+"/v1/namespaces/db"+query, "")
						if test.key != "" {
							request.Header.Set("Idempotency-Key", test.key)
						}
						_, err := transport.RoundTrip(request)
						return err
					}

					readErr := make(chan error, 1)
					read := newRequest(t, http.MethodGet, url+"/v1/namespaces", "")
					go func() {
						_, err := transport.RoundTrip(read)
						readErr <- err
					}()
					synctest.Wait()
					if test.failsEarlier {
						if err := drop("?fail"); !client.IsStateUnknown(err) {
							t.Errorf("earlier drop: error = %v, want an unknown state", err)
						}
					}
					err := drop("")
					synctest.Wait()
					close(dropEnded)

					wasResent := resends.Load() > 0
					if !errors.Is(err, test.wantErr) || wasResent != (test.wantErr == nil) {
						t.Errorf("drop: error = %v after %d resends, want %v", err, resends.Load(), test.wantErr)
					}
					if err := <-readErr; err != nil {
						t.Errorf("concurrent read: %v", err)
					}
				})
			})
		}
	}
}

// If no connection could be opened, the mutation was not applied.
func TestConnectionRefused(t *testing.T) {
	t.Parallel()
	listener := testkit.Listen(t)
	url := "http://" + listener.Addr().String()
	go serveConnection(listener, configResponse)
	transport := newNetworkTransport(t, &http.Transport{}, func(o *client.Options) { o.MaxAttempts = 3 })
	response, err := transport.RoundTrip(newRequest(t, http.MethodGet, url+"/v1/config", ""))
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	transport.CloseIdleConnections()
	_ = listener.Close()

	_, err = transport.RoundTrip(newPost(t, url+"/v1/namespaces"))
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Attempts != 3 || e.StateUnknown || !errors.Is(err, client.ErrAttempts) {
		t.Errorf("RoundTrip() error = %v, want ErrAttempts after 3 attempts, with a known state", err)
	}
}

// TLS errors are not retried.
func TestTLSError(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = io.WriteString(w, configWithKeys)
	})
	encrypted := httptest.NewUnstartedServer(handler)
	encrypted.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	encrypted.StartTLS()
	defer encrypted.Close()
	plain := httptest.NewServer(handler)
	defer plain.Close()

	transport := newNetworkTransport(t, &http.Transport{}, func(*client.Options) {})
	for name, url := range map[string]string{
		"unknown authority": encrypted.URL, "server without TLS": strings.Replace(plain.URL, "http:", "https:", 1),
	} {
		_, err := transport.RoundTrip(newPost(t, url+"/v1/namespaces"))
		var e *client.Error
		if !errors.As(err, &e) || e.StateUnknown || e.Attempts != 0 || !strings.Contains(err.Error(), "getConfig failed after 1 attempt:") {
			t.Errorf("%s: RoundTrip() error = %v, want getConfig to fail once and the mutation not to be sent", name, err)
		}
	}
	if n := requests.Load(); n != 0 {
		t.Errorf("the servers got %d requests", n)
	}
}

// newRawServer sends one of the responses for each mutation, then closes the connection.
func newRawServer(t *testing.T, responses ...string) (url string, mutations *atomic.Int32) {
	t.Helper()
	mutations = &atomic.Int32{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_, _ = io.WriteString(w, configWithKeys)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		n := int(mutations.Add(1))
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, responses[min(n, len(responses))-1])
	}))
	t.Cleanup(server.Close)
	return server.URL + "/v1/namespaces", mutations
}

// An incomplete response is detected in each encoding, also without a length.
func TestIncompleteResponse(t *testing.T) {
	t.Parallel()
	const body = `{"namespace":["db"]}`
	var compressed strings.Builder
	w := gzip.NewWriter(&compressed)
	_, _ = io.WriteString(w, body)
	_ = w.Close()
	gzipped := compressed.String()
	for name, test := range map[string]struct {
		header, complete, incomplete string
	}{
		"length":          {"Content-Length: 20\r\n", body, body[:19]},
		"chunks":          {"Transfer-Encoding: chunked\r\n", "14\r\n" + body + "\r\n0\r\n\r\n", "14\r\n" + body + "\r\n"},
		"gzip, no length": {"Content-Encoding: gzip\r\n", gzipped, gzipped[:len(gzipped)-1]},
		"JSON, no length": {"Content-Type: application/json; charset=utf-8\r\n", body, body[:19]},
		"empty JSON":      {"Content-Type: application/json\r\n", body, ""},
		"empty gzip":      {"Content-Type: application/json\r\nContent-Encoding: gzip\r\n", gzipped, ""},
		"text, no length": {"Content-Type: text/plain\r\n", body, body[:19]},
	} {
		for _, accepted := range []string{"gzip", "identity"} {
			t.Run(name+", "+accepted, func(t *testing.T) {
				t.Parallel()
				header := "HTTP/1.1 200 OK\r\n" + test.header + "\r\n"
				url, mutations := newRawServer(t, header[:30], header+test.incomplete, header+test.complete)
				request := newPost(t, url)
				request.Header.Set("Accept-Encoding", accepted) // the Transport decompresses the response either way
				response, err := newNetworkTransport(t, &http.Transport{}, func(*client.Options) {}).RoundTrip(request)
				if err != nil {
					t.Fatal(err)
				}
				defer response.Body.Close()
				text, err := io.ReadAll(response.Body)
				if string(text) != body || err != nil || mutations.Load() != 3 {
					t.Errorf("%q %v after %d attempts", text, err, mutations.Load())
				}
			})
		}
	}
}
