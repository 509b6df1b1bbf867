package client_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
)

const (
	tablePath  = "/v1/namespaces/n/tables/t"
	dataCommit = `{"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7}}]}`
)

// serveMoved starts a server that redirects every request to /moved, where it responds with config.
// It counts the mutations that it redirects.
func serveMoved(t *testing.T, status int, config string) (string, testkit.DialFunc, *atomic.Int32) {
	t.Helper()
	redirected := &atomic.Int32{}
	url, dial := testkit.ServeInMemory(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if strings.HasPrefix(r.URL.Path, "/moved/") {
			_, _ = io.WriteString(w, config)
			return
		}
		if r.Method != http.MethodGet {
			redirected.Add(1)
		}
		http.Redirect(w, r, "/moved"+r.URL.Path+"?token=s3cret", status)
	})})
	return url, dial, redirected
}

// statusOf sends a request through an http.Client, which follows redirects.
func statusOf(transport http.RoundTripper, r *http.Request) (int, error) {
	response, err := (&http.Client{Transport: transport}).Do(r)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

func TestRedirectedMutation(t *testing.T) {
	t.Parallel()
	mutations := []struct{ method, path, body string }{
		{http.MethodPost, tablePath, dataCommit},
		{http.MethodPost, tablePath, `{"updates":[{"action":"set-properties","updates":{"a":"b"}}]}`},
		{http.MethodDelete, tablePath, ""},
		{http.MethodPost, "/v1/namespaces", `{"namespace":["n"]}`},
		{http.MethodPost, "/v1/namespaces/n/views", `{"name":"v"}`}, // accepts no key
	}
	run := func(t *testing.T, status int, config string, resolves bool) {
		url, dial, redirected := serveMoved(t, status, config)
		transport := newNetworkTransport(t, &http.Transport{DialContext: dial}, func(o *client.Options) { o.ResolveCommits = resolves })
		if _, err := statusOf(transport, newRequest(t, http.MethodGet, url+"/v1/config", "")); err != nil {
			t.Fatal(err)
		}
		for _, m := range mutations {
			start := time.Now()
			got, err := statusOf(transport, newRequest(t, m.method, url+m.path, m.body))
			if n := redirected.Swap(0); n != 1 || time.Since(start) > 0 {
				t.Errorf("%v was sent %d times in %v, want once and no pause", m, n, time.Since(start))
			}
			if status >= http.StatusTemporaryRedirect {
				if got != http.StatusOK {
					t.Errorf("%v returned %d, %v; want 200", m, got, err)
				}
				continue
			}
			text := fmt.Sprint(err)
			namesTarget := strings.Contains(text, url+"/moved"+m.path) && !strings.Contains(text, "s3cret")
			if !client.IsStateUnknown(err) || !namesTarget {
				t.Errorf("%v returned %d, %v; want state unknown, and the target without its query", m, got, err)
			}
		}
	}
	for _, status := range []int{301, 302, 303, 307, 308} {
		for keys, config := range map[string]string{"keys": configWithKeys, "no keys": "{}"} {
			for _, resolves := range []bool{false, true} {
				t.Run(fmt.Sprintf("%d, %s, ResolveCommits=%t", status, keys, resolves), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { run(t, status, config, resolves) })
				})
			}
		}
	}
}

func TestRedirectOutsideIceberg(t *testing.T) {
	t.Parallel()
	keyed := func(id string, status int, checkKey func(string) error) *runtime.Operation {
		return &runtime.Operation{
			ID: id, Method: http.MethodPost, Path: "/keyed", Status: status,
			Idempotent: true, KeyHeader: "Idempotency-Key", CheckKey: checkKey,
		}
	}
	anyKey := func(string) error { return nil }
	keyless := &runtime.Operation{ID: "createView", Method: http.MethodPost, Path: "/keyless"}
	for name, test := range map[string]struct {
		op       *runtime.Operation
		path     string
		followed []int
	}{
		"non-Iceberg API":          {keyed("order", 0, anyKey), "/keyed", []int{303}},
		"declared 302":             {keyed("order", 302, anyKey), "/keyed", []int{302, 303}},
		"Iceberg's ID":             {keyed("createTable", 0, anyKey), "/keyed", []int{303}},
		"Iceberg's ID and no key":  {keyed("order", 0, anyKey), "/keyless", []int{303}},
		"extension of the catalog": {keyed("compact", 0, nil), "/keyed", []int{303}},
	} {
		for _, status := range []int{301, 302, 303} {
			synctest.Test(t, func(t *testing.T) {
				url, dial, _ := serveMoved(t, status, "{}")
				transport := newNetworkTransport(t, &http.Transport{DialContext: dial}, func(o *client.Options) {
					o.Operations = []*runtime.Operation{test.op, keyless}
					o.KeyLifetime = time.Hour
				})
				got, err := statusOf(transport, newPost(t, url+test.path))
				if want := slices.Contains(test.followed, status); want != (got == http.StatusOK) {
					t.Errorf("%s: %d returned %d, %v; want followed = %t", name, status, got, err, want)
				}
			})
		}
	}
}
