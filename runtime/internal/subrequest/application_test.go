package subrequest_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/separators"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

const table = "/namespaces/n/tables/t"

// application fakes the parts of a server that a Sender calls.
type application struct {
	work                         sync.WaitGroup
	isAccepted, isCostly, isHeld bool
}

func (a *application) Start() bool {
	a.work.Add(1)
	return true
}

func (a *application) Hold() bool {
	a.isHeld = true
	return true
}

func (a *application) End()                       { a.work.Done() }
func (a *application) IsAccepted() bool           { return a.isAccepted }
func (a *application) HasCostlySubrequests() bool { return a.isCostly }
func (a *application) NoteThrottled()             { a.isCostly = true }
func (a *application) NoteUsedToken()             { a.isCostly = true }

func (a *application) PathsOfGET() []string {
	return []string{"/v1/{prefix}/namespaces/{namespace}", "/v1/{prefix}/namespaces/{namespace}/tables/{table}"}
}

// newSender returns the Sender for a dropTable request that entered at server.
func newSender(server http.HandlerFunc) (*subrequest.Sender, *application) {
	app := &application{}
	op := iceberg.ByID("dropTable")
	r := httptest.NewRequest(op.Method, "/api/v1/p"+table, nil)
	return &subrequest.Sender{Request: &subrequest.Request{
		Server:     &subrequest.Server{Logger: slog.New(slog.DiscardHandler), Work: app, Routes: app, Separators: &separators.Table{}},
		HTTP:       r,
		Operation:  subrequest.Operation{Method: op.Method, Path: iceberg.BasePath + op.Path, KeyHeader: "Idempotency-Key", Iceberg: &op},
		PathValues: []pathmatch.Value{{Name: "prefix", Raw: "p"}},
		Position:   entry.Position{Entry: &entry.Point{Server: server, Request: r}, CanSend: true},
		Caller:     app,
		Pass:       subrequest.Pass{Response: app, Sent: r, HasReadBody: true},
	}}, app
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func block(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// script passes each request to the next handler in turn. The last one gets all remaining requests.
func script(calls *atomic.Int32, handlers ...http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		handlers[min(int(calls.Add(1)), len(handlers))-1](w, r)
	}
}

func equal[T comparable](t *testing.T, name string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s = %v, want %v", name, got, want)
	}
}
