package largetable_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/proxy"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/memory"
)

const (
	tableUUID       = "9c12d441-03fe-4693-9a96-a0705ddf69c1"
	tablePath       = "/v1/namespaces/n/tables/t"
	transactionPath = "/v1/transactions/commit"
)

// snapshot returns a snapshot of about 800 bytes, like those that Spark writes for an append.
func snapshot(id, sequence int) string {
	var summary strings.Builder
	for i := range 18 {
		fmt.Fprintf(&summary, `,"total-value-number-%d":"%d"`, i, 10_000+i)
	}
	return fmt.Sprintf(`{"snapshot-id":%d,"parent-snapshot-id":%d,"sequence-number":%d,"timestamp-ms":%[3]d,`+
		`"manifest-list":"s3://lake/%0100[1]d.avro","summary":{"operation":"append"%[4]s}}`, id, sequence-1, sequence, &summary)
}

// head is the ID and sequence number of every table's newest snapshot, chosen so that all snapshots
// are the same size.
const head = 999_999

func metadataWith(snapshots int) []byte {
	var list []string
	for id := head - snapshots + 1; id <= head; id++ {
		list = append(list, snapshot(id, id))
	}
	return fmt.Appendf(nil, `{"format-version":2,"table-uuid":%q,"last-sequence-number":%d,"last-updated-ms":%[2]d,`+
		`"refs":{"main":{"snapshot-id":%[2]d,"type":"branch"}},"snapshots":[%s]}`, tableUUID, head, strings.Join(list, ","))
}

// appendCommit returns an append on top of the newest snapshot's parent. If id is head, the commit
// has already been applied.
func appendCommit(id int) string {
	return fmt.Sprintf(`{"identifier":{"namespace":["n"],"name":"t"},"requirements":[{"type":"assert-table-uuid","uuid":%q},`+
		`{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":%d}],"updates":[{"action":"add-snapshot","snapshot":%s},`+
		`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%d}]}`, tableUUID, head-1, snapshot(id, head), id)
}

// catalog serves precomputed responses, so that it adds no work to a measurement.
type catalog struct {
	table          []byte
	acceptsCommits bool
}

func (c catalog) respond(r *http.Request) (status int, body []byte) {
	switch {
	case r.URL.Path == "/v1/config":
		return http.StatusOK, []byte(`{"defaults":{},"overrides":{}}`)
	case r.Method == http.MethodDelete:
		return http.StatusNoContent, nil
	case r.Method == http.MethodGet, c.acceptsCommits:
		return http.StatusOK, c.table
	}
	return http.StatusConflict, []byte(`{"error":{"message":"main has changed","type":"CommitFailedException","code":409}}`)
}

func (c catalog) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body := c.respond(r)
	return &http.Response{
		StatusCode: status, Header: http.Header{"Content-Type": {"application/json"}}, Request: r,
		Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body)),
	}, nil
}

func throughGuard(c catalog) http.Handler {
	guard := must(runtime.NewGuard(must(memory.New(memory.Options{})), runtime.Config{Logger: slog.New(slog.DiscardHandler)}))
	e := echo.New()
	for _, path := range []string{tablePath, transactionPath} {
		e.Any(path, func(ctx echo.Context) error { return ctx.JSONBlob(c.respond(ctx.Request())) })
	}
	echov4.Protect(e, guard)
	return e
}

func throughClient(c catalog) http.Handler {
	transport := must(client.NewTransport(client.Options{Operations: generated.Operations, Base: c, ResolveCommits: true}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := must(transport.RoundTrip(r))
		defer response.Body.Close()
		w.WriteHeader(response.StatusCode)
	})
}

func throughProxy(c catalog) http.Handler {
	return must(proxy.New(&url.URL{Scheme: "http", Host: "localhost"}, client.Options{Base: c}, slog.New(slog.DiscardHandler)))
}

// scenario is a request through one entry point.
type scenario struct {
	name           string
	through        func(catalog) http.Handler
	method, path   string
	body           string
	key            func() string // optional
	acceptsCommits bool
	want           int
}

func newKey() string { return uuid.Must(uuid.NewV7()).String() }

var (
	loser       = appendCommit(head + 1)
	winner      = appendCommit(head)
	transaction = `{"table-changes":[` + loser + `]}`
)

var scenarios = []scenario{
	{"guard/conflict", throughGuard, "POST", tablePath, loser, newKey, false, 409},
	{"guard/keyless-conflict", throughGuard, "POST", tablePath, loser, nil, false, 409},
	{"guard/transaction-conflict", throughGuard, "POST", transactionPath, transaction, newKey, false, 409},
	{"guard/replayed-conflict", throughGuard, "POST", tablePath, loser, sync.OnceValue(newKey), false, 409},
	{"guard/repetition", throughGuard, "POST", tablePath, winner, nil, false, 200},
	{"guard/success", throughGuard, "POST", tablePath, winner, newKey, true, 200},
	{"guard/replayed-success", throughGuard, "POST", tablePath, winner, sync.OnceValue(newKey), true, 200},
	{"guard/drop", throughGuard, "DELETE", tablePath, "", newKey, false, 204},
	{"client/conflict", throughClient, "POST", tablePath, loser, nil, false, 409},
	{"client/transaction-conflict", throughClient, "POST", transactionPath, transaction, nil, false, 409},
	{"client/repetition", throughClient, "POST", tablePath, winner, nil, false, 200},
	{"proxy/conflict", throughProxy, "POST", tablePath, loser, nil, false, 409},
	{"proxy/repetition", throughProxy, "POST", tablePath, winner, nil, false, 200},
	{"proxy/success", throughProxy, "POST", tablePath, `{"requirements":[],"updates":[]}`, nil, true, 200},
	{"proxy/load", throughProxy, "GET", tablePath, "", nil, false, 200},
}

// prepare returns a function that sends the request to a catalog with one table.
func (s scenario) prepare(tb testing.TB, metadata []byte) (send func()) {
	table := fmt.Appendf(nil, `{"metadata-location":"m.json","metadata":%s,"storage-credentials":[]}`, metadata)
	handler := s.through(catalog{table, s.acceptsCommits})
	return func() {
		r := httptest.NewRequest(s.method, "http://localhost"+s.path, strings.NewReader(s.body))
		r.Header.Set("Content-Type", "application/json")
		if s.key != nil {
			r.Header.Set("Idempotency-Key", s.key())
		}
		w := &httptest.ResponseRecorder{} // discards the body
		handler.ServeHTTP(w, r)
		if w.Code != s.want {
			tb.Fatalf("got status %d, want %d", w.Code, s.want)
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
