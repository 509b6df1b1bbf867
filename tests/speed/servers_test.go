package speed

import (
	"context"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/tests/speed/internal/oapi"
	"github.com/onceberg/onceberg/tests/speed/internal/ogen"
	"github.com/onceberg/onceberg/tests/speed/internal/ours"
)

// In each server, createTable returns its body, and updateTable returns a table with all updates.

func newOurServer() http.Handler {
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
	}, nil)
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

func newOapiServer() http.Handler {
	e := echo.New()
	oapi.RegisterHandlers(e, oapi.NewStrictHandler(oapiBackend{}, nil))
	return e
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
