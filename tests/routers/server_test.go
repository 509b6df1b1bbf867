package routers

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

// server is a running recipe, with a client for one table.
type server struct {
	*backend
	records    crashingStore
	log        testproc.Log
	client     *http.Client
	url, token string
	name       plaincatalog.Name
}

// crashingStore can leave a record as a crash would: with no outcome and an expired lease.
type crashingStore struct {
	store.Store
	crash atomic.Bool
}

func (s *crashingStore) Finalize(ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
	if s.crash.Swap(false) {
		return s.Renew(ctx, key, token, 0)
	}
	return s.Store.Finalize(ctx, key, token, outcome, retain)
}

func start(t *testing.T, basePath string, name plaincatalog.Name, build recipe) *server {
	t.Helper()
	s := &server{backend: newBackend(t), name: name}
	var err error
	if s.records.Store, err = memory.New(memory.Options{}); err != nil {
		t.Fatal(err)
	}
	guard, err := runtime.NewGuard(&s.records, runtime.Config{Logger: slog.New(slog.NewTextHandler(&s.log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { guard.Close(context.Background()) })
	url, dial := testkit.ServeInMemory(t, build(s.backend, guard))
	s.url = url + basePath + "/v1"
	s.token = s.NewToken()
	s.client = &http.Client{Transport: &http.Transport{DialContext: dial}}
	t.Cleanup(s.client.CloseIdleConnections)
	return s
}

func (s *server) wantMutations(want int32) {
	s.t.Helper()
	if got := s.mutations.Load(); got != want {
		s.t.Errorf("the handlers of mutations ran %d times, want %d", got, want)
	}
}

func (s *server) wantLog(part string) {
	s.t.Helper()
	if log := s.log.String(); !strings.Contains(log, part) {
		s.t.Errorf("the log does not contain %q:\n%s", part, log)
	}
}

func (s *server) storedBody(r request) string {
	s.t.Helper()
	record, err := s.records.Load(s.t.Context(), r.key)
	if err != nil || !record.Final() {
		s.t.Fatalf("no outcome is stored: %v", err)
	}
	return string(record.Outcome.Payload)
}

type request struct{ method, path, key, body string }

// newKey returns a key for the current time. uuid.NewV7 is monotonic, so it wouldn't follow
// synctest's clock.
func newKey() string {
	key := uuid.Must(uuid.NewV7())
	copy(key[:], binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixMilli()))[2:])
	return key.String()
}

func escape(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

func (s *server) tablesPath() string { return "/namespaces/" + escape(s.name.Namespace) + "/tables" }
func (s *server) tablePath() string  { return s.tablesPath() + "/" + escape(s.name.Table) }

func (s *server) createRequest() request {
	return request{"POST", s.tablesPath(), newKey(), fmt.Sprintf(
		`{"name":%q,"schema":{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":true}]}}`, s.name.Table)}
}

// commitRequest returns the first append to the table.
func (s *server) commitRequest(snapshot int) request {
	return request{"POST", s.tablePath(), newKey(), fmt.Sprintf(`{
		"requirements": [{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}],
		"updates": [
			{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"sequence-number":1,"timestamp-ms":%d,
				"manifest-list":"s3://lake/%[1]d.avro","summary":{"operation":"append"}}},
			{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[1]d}]}`, snapshot, time.Now().UnixMilli())}
}

type response struct {
	*server
	status int
	body   string
}

func (s *server) send(r request) response {
	s.t.Helper()
	sent, err := http.NewRequestWithContext(s.t.Context(), r.method, s.url+r.path, strings.NewReader(r.body))
	if err != nil {
		s.t.Fatal(err)
	}
	sent.Header.Set("Content-Type", "application/json")
	if s.token != "" {
		sent.Header.Set("Authorization", "Bearer "+s.token)
	}
	if r.key != "" {
		sent.Header.Set("Idempotency-Key", r.key)
	}
	received, err := s.client.Do(sent)
	if err != nil {
		s.t.Fatal(err)
	}
	defer received.Body.Close()
	body, err := io.ReadAll(received.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return response{s, received.StatusCode, string(body)}
}

func (r response) want(status int, part string) response {
	r.t.Helper()
	// A panic during a commit produces the same status and error type as an unknown outcome.
	isUnexpected := strings.Contains(r.body, "Internal server error")
	if r.status != status || isUnexpected || !strings.Contains(r.body, part) {
		r.t.Fatalf("got %d %.300q, want %d with %q", r.status, r.body, status, part)
	}
	return r
}

// wantTable checks that the response contains the table's current version, and returns its storage
// key.
func (r response) wantTable() (storageKey string) {
	r.t.Helper()
	var result struct {
		Metadata plaincatalog.Object
		Config   map[string]string
	}
	if err := json.Unmarshal([]byte(r.want(200, "metadata-location").body), &result); err != nil {
		r.t.Fatalf("decoding the table: %v; body: %.300s", err, r.body)
	}
	table := r.Table(r.name)
	var current plaincatalog.Object
	if table == nil || json.Unmarshal(table.JSON(), &current) != nil || !reflect.DeepEqual(result.Metadata, current) {
		r.t.Fatalf("the response has other metadata than the catalog: %.300s", r.body)
	}
	r.want(200, table.FileLocation())
	return result.Config["gcs.jsonkey"]
}
