package speed

import (
	"context"
	"net/http"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/tests/speed/internal/oapi"
	"github.com/onceberg/onceberg/tests/speed/internal/ogen"
	"github.com/onceberg/onceberg/tests/speed/internal/ours"
)

// setup is one column of the results.
type setup struct {
	name      string
	start     func(*testing.B) server
	sendsKeys bool // a new key on every request
}

var (
	ourSetups = []setup{
		{name: "no-guard", start: startWithoutGuard},
		{name: "no-key", start: startWithGuard},
		{name: "new-key", start: startWithGuard, sendsKeys: true},
	}
	// The peers do no idempotency work.
	peers = []setup{
		{name: "oapi-codegen", start: startOapi},
		{name: "ogen", start: startOgen},
	}
)

// server is a running setup. Its guard and records are nil if it has no guard.
type server struct {
	handler http.Handler
	guard   *runtime.Guard
	records *memory.Store
}

// stop closes the guard and deletes its records.
func (s server) stop(b *testing.B) {
	if s.guard == nil {
		return
	}
	if err := s.guard.Close(b.Context()); err != nil {
		b.Fatal(err)
	}
	if err := s.records.Close(); err != nil {
		b.Fatal(err)
	}
}

func startWithoutGuard(*testing.B) server { return server{handler: newOurServer(nil)} }

func startWithGuard(b *testing.B) server {
	records, err := memory.New(memory.Options{})
	if err != nil {
		b.Fatal(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{})
	if err != nil {
		b.Fatal(err)
	}
	return server{handler: newOurServer(guard), guard: guard, records: records}
}

// In each server, createTable returns its body, and updateTable returns a table with all updates.

func newOurServer(guard *runtime.Guard) http.Handler {
	e := echo.New()
	ours.Register(e, ours.API{
		CreateTable: func(_ context.Context, in ours.CreateTableInput) (*ours.Table, error) { return &in.Body, nil },
		UpdateTable: func(_ context.Context, in ours.UpdateTableInput) (*ours.Table, error) {
			table := &ours.Table{Name: in.Table}
			for _, update := range in.Body.Updates {
				if err := update.Visit(updater{table}); err != nil {
					return nil, err
				}
			}
			return table, nil
		},
	}, guard)
	return e
}

type updater struct{ table *ours.Table }

func (u updater) VisitAddSchema(update ours.AddSchema) error {
	u.table.Columns = update.Columns
	return nil
}

func (u updater) VisitSetProperties(update ours.SetProperties) error {
	u.table.Properties = update.Updates
	return nil
}

func startOapi(*testing.B) server {
	e := echo.New()
	oapi.RegisterHandlers(e, oapi.NewStrictHandler(oapiBackend{}, nil))
	return server{handler: e}
}

type oapiBackend struct{}

func (oapiBackend) CreateTable(_ context.Context, in oapi.CreateTableRequestObject) (oapi.CreateTableResponseObject, error) {
	return oapi.CreateTable200JSONResponse(*in.Body), nil
}

func (oapiBackend) UpdateTable(_ context.Context, in oapi.UpdateTableRequestObject) (oapi.UpdateTableResponseObject, error) {
	table := oapi.UpdateTable200JSONResponse{Name: in.Table}
	for _, update := range in.Body.Updates {
		value, err := update.ValueByDiscriminator()
		if err != nil {
			return nil, err
		}
		switch value := value.(type) {
		case oapi.AddSchema:
			table.Columns = value.Columns
		case oapi.SetProperties:
			table.Properties = value.Updates
		}
	}
	return table, nil
}

func startOgen(b *testing.B) server {
	handler, err := ogen.NewServer(ogenBackend{})
	if err != nil {
		b.Fatal(err)
	}
	return server{handler: handler}
}

type ogenBackend struct{}

func (ogenBackend) CreateTable(_ context.Context, body *ogen.Table, _ ogen.CreateTableParams) (*ogen.Table, error) {
	return body, nil
}

func (ogenBackend) UpdateTable(_ context.Context, body *ogen.Commit, in ogen.UpdateTableParams) (*ogen.Table, error) {
	table := &ogen.Table{Name: in.Table}
	for _, update := range body.Updates {
		if update.IsAddSchema() {
			table.Columns = update.AddSchema.Columns
		} else {
			table.Properties = update.SetProperties.Updates
		}
	}
	return table, nil
}
