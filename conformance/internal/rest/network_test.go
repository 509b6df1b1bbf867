package rest_test

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/internal/testkit"
)

var dropNamespace = rest.Request{Method: http.MethodDelete, Path: "/namespaces/a"}

// connectInMemory returns a client with a one-second timeout, whose server calls onMutation before
// responding to a mutation.
func connectInMemory(t *testing.T, onMutation func(*http.Request)) *rest.Client {
	t.Helper()
	url, dial := testkit.ServeInMemory(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			onMutation(r)
		}
		io.WriteString(w, "{}")
	})})
	client, err := rest.Connect(rest.WithDialer(t.Context(), dial), rest.Target{URL: url}, rest.Limits{Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// A slow server gets as many repetitions as one that closes connections.
func TestResendAfterTimeouts(t *testing.T) {
	t.Parallel()
	for timeouts, wantsSteady := range map[int32]bool{1: false, 3: false, 99: true} {
		synctest.Test(t, func(t *testing.T) {
			var arrivals atomic.Int32
			client := connectInMemory(t, func(r *http.Request) {
				if arrivals.Add(1) <= timeouts {
					<-r.Context().Done()
				}
			})
			got, isSteady := client.Resend(t.Context(), dropNamespace, rest.WithKey("key"))
			if isSteady != wantsSteady || got.OK() == wantsSteady {
				t.Errorf("%d timeouts: %v, steady: %v", timeouts, got, isSteady)
			}
		})
	}
}

// A case must not take a repetition by net/http for its first attempt.
func TestRequestWithKeyIsSentOnce(t *testing.T) {
	t.Parallel()
	for _, q := range []rest.Request{
		dropNamespace,
		{Method: http.MethodPost, Path: "/namespaces"},
		{Method: http.MethodPost, Path: "/namespaces", Body: rest.RawBody("")},
		{Method: http.MethodPost, Path: "/namespaces", Body: rest.RawBody("{}")},
	} {
		synctest.Test(t, func(t *testing.T) {
			var arrivals atomic.Int32
			client := connectInMemory(t, func(*http.Request) {
				arrivals.Add(1)
				panic(http.ErrAbortHandler)
			})
			got := client.Send(t.Context(), q, rest.WithKey("key"))
			if !got.IsLost() || arrivals.Load() != 1 {
				t.Errorf("%+v arrives %d times: %v", q, arrivals.Load(), got)
			}
		})
	}
}
