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
		{name: "no-key", start: withGuard(onEcho)},
		{name: "http-no-key", start: withGuard(onNetHTTP)},
		{name: "new-key", start: withGuard(onEcho), sendsKeys: true},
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

func startWithoutGuard(*testing.B) server { return server{handler: onEcho(nil)} }

func withGuard(newHandler func(*runtime.Guard) http.Handler) func(*testing.B) server {
	return func(b *testing.B) server {
		records, err := memory.New(memory.Options{})
		if err != nil {
			b.Fatal(err)
		}
		guard, err := runtime.NewGuard(records, runtime.Config{})
		if err != nil {
			b.Fatal(err)
		}
		return server{handler: newHandler(guard), guard: guard, records: records}
	}
}

func onEcho(guard *runtime.Guard) http.Handler {
	e := echo.New()
	ours.Register(e, ourAPI, guard)
	return e
}

// onNetHTTP includes Protect, because Register installs the same outer layer on Echo.
func onNetHTTP(guard *runtime.Guard) http.Handler {
	return runtime.Protect(ours.Handler(ourAPI, guard), guard, ours.Operations...)
}

// In each server, listTables returns its parameters, updateTable returns a table with all updates,
// and the other operations return their body.

var ourAPI = ours.API{
	ListTables: func(_ context.Context, in ours.ListTablesInput) (*ours.Identifier, error) {
		return &ours.Identifier{Namespace: in.Namespace, Name: *in.PageToken, Version: *in.PageSize}, nil
	},
	RenameTable: func(_ context.Context, in ours.RenameTableInput) (*ours.Identifier, error) { return &in.Body, nil },
	SetOwner:    func(_ context.Context, in ours.SetOwnerInput) (*ours.Owner, error) { return &in.Body, nil },
	DropTable:   func(context.Context, ours.DropTableInput) error { return nil },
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

func (oapiBackend) ListTables(_ context.Context, in oapi.ListTablesRequestObject) (oapi.ListTablesResponseObject, error) {
	return oapi.ListTables200JSONResponse{Namespace: in.Namespace, Name: *in.Params.PageToken, Version: *in.Params.PageSize}, nil
}

func (oapiBackend) RenameTable(_ context.Context, in oapi.RenameTableRequestObject) (oapi.RenameTableResponseObject, error) {
	return oapi.RenameTable200JSONResponse(*in.Body), nil
}

func (oapiBackend) SetOwner(_ context.Context, in oapi.SetOwnerRequestObject) (oapi.SetOwnerResponseObject, error) {
	return oapi.SetOwner200JSONResponse(*in.Body), nil
}

func (oapiBackend) DropTable(context.Context, oapi.DropTableRequestObject) (oapi.DropTableResponseObject, error) {
	return oapi.DropTable204Response{}, nil
}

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

func (ogenBackend) ListTables(_ context.Context, in ogen.ListTablesParams) (*ogen.Identifier, error) {
	return &ogen.Identifier{Namespace: in.Namespace, Name: in.PageToken.Value, Version: in.PageSize.Value}, nil
}

func (ogenBackend) RenameTable(_ context.Context, body *ogen.Identifier) (*ogen.Identifier, error) {
	return body, nil
}

func (ogenBackend) SetOwner(_ context.Context, body *ogen.Owner) (*ogen.Owner, error) {
	return body, nil
}

func (ogenBackend) DropTable(context.Context, ogen.DropTableParams) error { return nil }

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
