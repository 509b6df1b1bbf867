package speed

import (
	"context"
	"net/http"

	"github.com/labstack/echo/v4"
	validator "github.com/oapi-codegen/echo-middleware"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/tests/speed/internal/oapi"
	"github.com/onceberg/onceberg/tests/speed/internal/ogen"
	"github.com/onceberg/onceberg/tests/speed/internal/ours"
)

// In each server, listTables returns its parameters, updateTable returns a table with all updates,
// and the other operations return their body, if any.

func newOurs(context.Context, string) (http.Handler, error) {
	records, err := memory.New(memory.Options{})
	if err != nil {
		return nil, err
	}
	guard, err := runtime.NewGuard(records, runtime.Config{})
	if err != nil {
		return nil, err
	}
	e := echo.New()
	ours.Register(e, ourAPI, guard)
	return e, nil
}

var ourAPI = ours.API{
	ListTables: func(_ context.Context, in ours.ListTablesInput) (*ours.Identifier, error) {
		return &ours.Identifier{Namespace: in.Namespace, Name: *in.PageToken, Version: *in.PageSize}, nil
	},
	RegisterTable: func(_ context.Context, in ours.RegisterTableInput) (*ours.Identifier, error) { return &in.Body, nil },
	SetOwner:      func(_ context.Context, in ours.SetOwnerInput) (*ours.Owner, error) { return &in.Body, nil },
	DropTable:     func(context.Context, ours.DropTableInput) error { return nil },
	CreateTable:   func(_ context.Context, in ours.CreateTableInput) (*ours.Table, error) { return &in.Body, nil },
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

// newOapi adds oapi-codegen's own validator, because the generated code checks no constraints.
func newOapi(context.Context, string) (http.Handler, error) {
	validate, err := validator.OapiValidatorFromYamlFile("openapi.yaml")
	if err != nil {
		return nil, err
	}
	e := echo.New()
	e.Use(validate)
	oapi.RegisterHandlers(e, oapi.NewStrictHandler(oapiBackend{}, nil))
	return e, nil
}

type oapiBackend struct{}

func (oapiBackend) ListTables(_ context.Context, in oapi.ListTablesRequestObject) (oapi.ListTablesResponseObject, error) {
	return oapi.ListTables200JSONResponse{Namespace: in.Namespace, Name: *in.Params.PageToken, Version: *in.Params.PageSize}, nil
}

func (oapiBackend) RegisterTable(_ context.Context, in oapi.RegisterTableRequestObject) (oapi.RegisterTableResponseObject, error) {
	return oapi.RegisterTable200JSONResponse(*in.Body), nil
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

func newOgen(context.Context, string) (http.Handler, error) { return ogen.NewServer(ogenBackend{}) }

type ogenBackend struct{}

func (ogenBackend) ListTables(_ context.Context, in ogen.ListTablesParams) (*ogen.Identifier, error) {
	return &ogen.Identifier{Namespace: in.Namespace, Name: in.PageToken.Value, Version: in.PageSize.Value}, nil
}

func (ogenBackend) RegisterTable(_ context.Context, body *ogen.Identifier) (*ogen.Identifier, error) {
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
