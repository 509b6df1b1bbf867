//go:build interop

package gocatalog_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

// addLifetime adds a key lifetime to the config response, for servers that don't advertise one.
func addLifetime(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
	r.Host = "" // a server given with -url expects its own host name
	r.Header.Del("Accept-Encoding")
	response, err := next.Fetch(r)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	if lifetime := os.Getenv("ONCEBERG_TEST_ADVERTISE"); lifetime != "" && strings.HasSuffix(r.URL.Path, "/v1/config") {
		response.Body = bytes.Replace(response.Body, []byte("{"), []byte(`{"idempotency-key-lifetime":"`+lifetime+`",`), 1)
	}
	response.Send(w)
}

// TestLostResponses uses iceberg-go with package client, and loses the response to each commit.
func TestLostResponses(t *testing.T) {
	t.Parallel()
	var bodies sync.Map
	proxy := testkit.StartHTTPProxy(t, testkit.Intercept(t, os.Getenv("ONCEBERG_TEST_URL"), addLifetime))
	proxy.SetFaultFor(func(r *http.Request) bool {
		_, isRetry := bodies.LoadOrStore(string(faultproxy.ReadBody(r)), true)
		return !isRetry && r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/tables/t")
	}, faultproxy.DropResponse)
	var attempts []client.Attempt
	transport, err := client.NewTransport(client.Options{
		Operations: generated.Operations,
		Base:       &http.Transport{DisableKeepAlives: true}, // net/http itself may retry on a used connection
		OnAttempt: func(a client.Attempt) {
			if a.Operation.ID == "updateTable" {
				attempts = append(attempts, a)
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := connectTo(t, proxy.URL, rest.WithCustomTransport(transport))
	ident := identifier(newNamespace(t, c), "t")
	tbl := newTable(t, c, ident)
	for _, id := range []int{1, 2, 3} {
		if tbl, err = tbl.AppendTable(t.Context(), rows(t, id), 1024, nil); err != nil {
			t.Fatal(err)
		}
	}
	checkAppliedOnce(t, load(t, connect(t), ident), attempts)
}

// checkAppliedOnce checks that each of three commits was sent twice and applied once.
func checkAppliedOnce(t *testing.T, tbl *table.Table, attempts []client.Attempt) {
	t.Helper()
	wantIDs(t, tbl, 1, 2, 3)
	if got := len(tbl.Metadata().Snapshots()); got != 3 {
		t.Errorf("got %d snapshots after 3 commits, want 3", got)
	}
	if len(attempts) != 6 {
		t.Fatalf("%d attempts, want two for each commit: %+v", len(attempts), attempts)
	}
	for i := 0; i < len(attempts); i += 2 {
		first, second := attempts[i], attempts[i+1]
		if first.Key != second.Key || !errors.Is(first.Cause, io.EOF) || second.Status != http.StatusOK {
			t.Errorf("commit %d made attempts %+v and %+v, want a lost response and then a 200 with the same key", i/2+1, first, second)
		}
	}
}
