package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
)

// The last attempt starts before the lifetime of the key ends.
func TestLifetime(t *testing.T) {
	t.Parallel()
	transport := newTransportWith(t, func(o *client.Options) { o.MaxAttempts = 1000 }, icebergError(503, "", "Retry-After", "60"))
	start := transport.clock.Now()
	_, _, err := transport.createNamespace(t)
	if e, ok := errors.AsType[*client.Error](err); !ok || !errors.Is(err, client.ErrLifetime) || e.Attempts < 27 || e.Attempts > 30 {
		t.Errorf("createNamespace() error = %v, want ErrLifetime after 27 to 30 attempts", err)
	}
	if took := transport.clock.Now().Sub(start); took >= 30*time.Minute || took < 28*time.Minute {
		t.Errorf("the last attempt started after %v", took)
	}
}

// A key can expire while the machine is suspended.
func TestKeyExpiresDuringBackoff(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, icebergError(500, ""), created)
	transport.clock.onWait = func(time.Duration) { transport.clock.advance(time.Hour) }
	_, _, err := transport.createNamespace(t)
	if !errors.Is(err, client.ErrLifetime) || len(transport.network.mutations) != 1 {
		t.Errorf("%d attempts, %v", len(transport.network.mutations), err)
	}
}

// skewedReadings returns two times between which the wall clock advanced more (sign 1) or less
// (sign -1) than the monotonic clock. Package time can't construct such a pair, but Now reads the
// clocks one after the other, so their offset varies by nanoseconds.
func skewedReadings(t *testing.T, sign time.Duration) (a, b time.Time) {
	t.Helper()
	for range 1_000_000 {
		a, b = time.Now(), time.Now()
		if skew := b.Round(0).Sub(a) - b.Sub(a); sign*skew > 0 {
			return a, b
		}
	}
	t.Skip("this system's clocks advance in lockstep")
	return a, b
}

func TestKeyExpiresByEitherClock(t *testing.T) {
	t.Parallel()
	for name, sign := range map[string]time.Duration{"wall": 1, "monotonic": -1} {
		start, later := skewedReadings(t, sign)
		elapsed := max(later.Sub(start), later.Round(0).Sub(start))
		expiry := later.Add(30*time.Minute - elapsed)
		transport := newTransport(t, icebergError(500, ""), created)
		transport.clock.now = start
		transport.clock.onWait = func(pause time.Duration) { transport.clock.now = expiry.Add(-pause) }
		_, _, err := transport.createNamespace(t)
		if sent := len(transport.network.mutations); !errors.Is(err, client.ErrLifetime) || sent != 1 {
			t.Errorf("%s clock: got %v after %d attempts, want ErrLifetime after 1", name, err, sent)
		}
	}
}

// The Transport does not wait if the next attempt would start after the deadline.
func TestDeadlineBeforeNextAttempt(t *testing.T) {
	t.Parallel()
	for name, timeout := range map[string]struct{ context, client time.Duration }{
		"context": {30 * time.Second, 0}, "http.Client.Timeout": {time.Hour, 30 * time.Second},
	} {
		transport := newTransport(t, icebergError(503, "", "Retry-After", "31"))
		ctx, cancel := context.WithTimeout(t.Context(), timeout.context)
		defer cancel()
		_, err := (&http.Client{Transport: transport.Transport, Timeout: timeout.client}).Do(newPost(t, namespaces).WithContext(ctx))
		var e *client.Error
		var s *client.StatusError
		if !errors.As(err, &e) || !errors.As(err, &s) || !errors.Is(err, context.DeadlineExceeded) || e.Attempts != 1 || !e.Timeout() {
			t.Errorf("%s: Do() error = %v, want DeadlineExceeded wrapping the status of the only attempt", name, err)
		}
	}
}

func TestContextCanceled(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, icebergError(500, ""))
	ctx, cancel := context.WithCancel(t.Context())
	transport.clock.onWait = func(time.Duration) { cancel() }
	_, _, err := transport.send(t, newPost(t, namespaces).WithContext(ctx))
	var s *client.StatusError
	if !errors.Is(err, context.Canceled) || !errors.As(err, &s) || len(transport.network.mutations) != 1 {
		t.Errorf("canceled during a pause: %d attempts, %v", len(transport.network.mutations), err)
	}
	_, _, err = transport.send(t, newPost(t, namespaces).WithContext(ctx))
	if !errors.Is(err, context.Canceled) || len(transport.network.mutations) != 1 {
		t.Errorf("canceled before: %d attempts, %v", len(transport.network.mutations), err)
	}
}

// pauses returns the pauses between attempts if all of them get the same reply.
func pauses(t *testing.T, r reply, change func(*client.Options)) (pauses []time.Duration) {
	t.Helper()
	transport := newTransportWith(t, change, r)
	transport.clock.onWait = func(d time.Duration) { pauses = append(pauses, d) }
	if _, _, err := transport.createNamespace(t); err == nil {
		t.Error("no error")
	}
	return pauses
}

// Pauses double up to MaxBackoff. Each is shortened by up to a half.
func TestBackoff(t *testing.T) {
	t.Parallel()
	want := []time.Duration{1, 2, 4, 8, 16, 32, 64, 100, 100}
	got := pauses(t, icebergError(500, ""), func(*client.Options) {})
	if len(got) != len(want) {
		t.Fatalf("got pauses %v, want %d of them", got, len(want))
	}
	random := false
	for i, longest := range want {
		longest *= 100 * time.Millisecond
		if got[i] < longest/2 || got[i] > longest {
			t.Errorf("pause %d is %v; want %v to %v", i+1, got[i], longest/2, longest)
		}
		random = random || got[i] != longest && got[i] != longest/2
	}
	if !random {
		t.Errorf("%v is not random", got)
	}
	for _, d := range pauses(t, icebergError(500, ""), func(o *client.Options) { o.MinBackoff = time.Minute }) {
		if d < 30*time.Second || d > time.Minute {
			t.Errorf("pause %v; MaxBackoff is MinBackoff", d)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		retryAfter, date string        // "+9s" is the date in 9 seconds
		want             time.Duration // 0: the header is ignored
	}{
		"seconds":                  {"7", "", 7 * time.Second},
		"spaces":                   {" 7 ", "", 7 * time.Second},
		"zero":                     {"0", "", 0},
		"negative":                 {"-7", "", 0},
		"fraction":                 {"7.5", "", 0},
		"missing":                  {"", "", 0},
		"text":                     {"soon", "", 0},
		"date":                     {"+9s", "", 9 * time.Second},
		"past date":                {"-9s", "", 0},
		"server's clock is ahead":  {"+99s", "+90s", 9 * time.Second},
		"server's clock is behind": {"-81s", "-90s", 9 * time.Second},
		"invalid server time":      {"+9s", "noon", 9 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			transport := newTransportWith(t, func(o *client.Options) { o.MaxAttempts = 2 }, icebergError(503, ""))
			now := transport.clock.now.Truncate(time.Second)
			transport.clock.now = now
			for name, value := range map[string]string{"Retry-After": test.retryAfter, "Date": test.date} {
				if d, err := time.ParseDuration(value); err == nil && strings.HasSuffix(value, "s") {
					value = now.Add(d).UTC().Format(http.TimeFormat)
				}
				transport.network.replies[0].header.Set(name, value)
			}
			var got time.Duration
			transport.clock.onWait = func(d time.Duration) { got = d }
			_, _, _ = transport.createNamespace(t)
			shortest, longest := test.want, test.want+test.want/10
			if test.want == 0 {
				shortest, longest = 50*time.Millisecond, 100*time.Millisecond
			}
			if got < shortest || got > longest {
				t.Errorf("pause %v; want %v to %v", got, shortest, longest)
			}
		})
	}
	for _, text := range []string{"1800", "9999999999", "9223372036854775807", "99999999999999999999999"} {
		if got := pauses(t, icebergError(503, "", "Retry-After", text), func(*client.Options) {}); len(got) != 0 {
			t.Errorf("Retry-After %s: waited %v for a key that has expired then", text, got)
		}
	}
}

// newPipeTransport returns a Transport connected to an in-memory server that passes mutations to
// the given handler.
func newPipeTransport(t *testing.T, mutation http.HandlerFunc, change func(*client.Options)) *client.Transport {
	t.Helper()
	return newNetworkTransport(t, servePipes(t, configWithKeys, mutation), change)
}

// servePipes starts an in-memory server with the given configuration and mutation handler, and
// returns a transport that reaches it.
func servePipes(t *testing.T, config string, mutation http.HandlerFunc) *http.Transport {
	t.Helper()
	_, dial := testkit.ServeInMemory(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_, _ = io.WriteString(w, config)
			return
		}
		mutation(w, r)
	})})
	return &http.Transport{DialContext: dial}
}

// newNetworkTransport returns a Transport on a real http.Transport, with short pauses.
func newNetworkTransport(t *testing.T, network *http.Transport, change func(*client.Options)) *client.Transport {
	t.Helper()
	t.Cleanup(network.CloseIdleConnections)
	o := client.Options{Operations: generated.Operations, Base: network, MinBackoff: time.Microsecond, MaxBackoff: time.Millisecond}
	change(&o)
	transport, err := client.NewTransport(o)
	if err != nil {
		t.Fatal(err)
	}
	return transport
}

// hang never responds, or stalls partway through the response.
func hang(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has("begin") {
		_, _ = io.WriteString(w, `{"namesp`)
		_ = http.NewResponseController(w).Flush()
	}
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

func TestAttemptTimeout(t *testing.T) {
	t.Parallel()
	for _, query := range []string{"", "?begin"} {
		synctest.Test(t, func(t *testing.T) {
			transport := newPipeTransport(t, hang, func(o *client.Options) { o.AttemptTimeout, o.MaxAttempts = 20*time.Second, 3 })
			start := time.Now()
			_, err := transport.RoundTrip(newPost(t, namespaces+query))
			var e *client.Error
			if !errors.As(err, &e) || e.Attempts != 3 || !e.StateUnknown || !strings.Contains(err.Error(), "no response within 20s") {
				t.Errorf("RoundTrip with query %q: got error %v, want state unknown after 3 attempts that timed out", query, err)
			}
			if took := time.Since(start).Truncate(time.Second); took != time.Minute {
				t.Errorf("%q: three attempts took %v", query, took)
			}
		})
	}
}

func TestClientTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &http.Client{Transport: newPipeTransport(t, hang, func(*client.Options) {}), Timeout: 5 * time.Second}
		_, err := c.Do(newPost(t, namespaces))
		var timeout interface{ Timeout() bool }
		if !errors.Is(err, context.DeadlineExceeded) || !errors.As(err, &timeout) || !timeout.Timeout() ||
			!strings.Contains(err.Error(), "may have been applied") {
			t.Errorf("Do() error = %v, want a timeout saying that the request may have been applied", err)
		}
	})
}

// The timeout of an attempt does not apply to a response that is streamed.
func TestNoTimeoutForLargeResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, strings.Repeat("x", 200))
			_ = http.NewResponseController(w).Flush()
			time.Sleep(time.Minute) //nolint:forbidigo // synctest's fake time
			_, _ = io.WriteString(w, "rest")
		}
		transport := newPipeTransport(t, slow, func(o *client.Options) { o.MaxBuffer, o.AttemptTimeout = 100, 5*time.Second })
		response, err := transport.RoundTrip(newPost(t, namespaces))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		if err != nil || len(body) != 204 || response.Body.Close() != nil {
			t.Errorf("%d bytes, %v", len(body), err)
		}
	})
}

// Without Options.Clock, pauses take real time and end with the context.
func TestSystemClock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		transport := newTransportWith(t, func(o *client.Options) { o.Clock = nil }, icebergError(503, ""), created)
		start := time.Now()
		if _, _, err := transport.createNamespace(t); err != nil || time.Since(start) < 50*time.Millisecond || time.Since(start) > 100*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(start))
		}
		transport = newTransportWith(t, func(o *client.Options) { o.Clock = nil }, icebergError(503, "", "Retry-After", "60"))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(10*time.Second, cancel)
		start = time.Now()
		if _, _, err := transport.send(t, newPost(t, namespaces).WithContext(ctx)); !errors.Is(err, context.Canceled) || time.Since(start) != 10*time.Second {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}
