package tables_test

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	catalog "github.com/onceberg/onceberg/generated" // your generated package
	"github.com/onceberg/onceberg/runtime"
)

func (s *server) createTable(ctx context.Context, in catalog.CreateTableInput) (*catalog.LoadTableResult, error) {
	return s.create(ctx, in, func(location string) ([]byte, error) {
		var request struct {
			Schema     *iceberg.Schema        `json:"schema"`
			Spec       *iceberg.PartitionSpec `json:"partition-spec"`
			Order      *table.SortOrder       `json:"write-order"`
			Properties iceberg.Properties     `json:"properties"`
		}
		if err := json.Unmarshal(runtime.RawBody(ctx), &request); err != nil || request.Schema == nil {
			return nil, runtime.Errorf(http.StatusBadRequest, "", "Invalid table: %v", err)
		}
		order := table.UnsortedSortOrder
		if request.Order != nil {
			order = *request.Order
		}
		metadata, err := table.NewMetadata(request.Schema, request.Spec, order, location, request.Properties)
		if err != nil {
			return nil, runtime.Errorf(http.StatusBadRequest, "", "Invalid table: %v", err)
		}
		return writeMetadata(metadata)
	})
}

func (s *server) updateTable(ctx context.Context, in catalog.UpdateTableInput) (*catalog.CommitTableResponse, error) {
	return s.commit(ctx, in, func(body, current []byte, file string) ([]byte, error) {
		var commit struct {
			Requirements table.Requirements
			Updates      table.Updates
		}
		if err := json.Unmarshal(body, &commit); err != nil {
			return nil, runtime.Errorf(http.StatusBadRequest, "", "Invalid commit: %v", err)
		}
		var base table.Metadata // nil if the commit creates the table
		builder, err := table.NewMetadataBuilder(1)
		if current != nil {
			if base, err = table.ParseMetadataBytes(current); err == nil {
				builder, err = table.MetadataBuilderFromBase(base, file)
			}
		}
		if err != nil {
			return nil, err
		}
		for _, requirement := range commit.Requirements {
			if err := requirement.Validate(base); err != nil {
				return nil, runtime.Errorf(http.StatusConflict, "CommitFailedException", "%v", err)
			}
		}
		for _, update := range commit.Updates {
			err = update.Apply(builder)
			if err == nil && update.Action() == "add-schema" && builder.CurrentSchema() == nil {
				err = builder.SetCurrentSchemaID(-1) // add-spec needs it, but DuckDB sets it last
			}
			if err != nil {
				return nil, runtime.Errorf(http.StatusBadRequest, "", "Invalid %s: %v", update.Action(), err)
			}
		}
		metadata, err := builder.Build()
		if err != nil {
			return nil, runtime.Errorf(http.StatusBadRequest, "", "Invalid commit: %v", err)
		}
		return writeMetadata(metadata)
	})
}

// writeMetadata returns the JSON of metadata. It first checks two rules that iceberg-go does not check.
func writeMetadata(metadata table.Metadata) ([]byte, error) {
	schema, spec := metadata.CurrentSchema(), metadata.PartitionSpec()
	for _, id := range schema.IdentifierFieldIDs {
		if column, _ := schema.FindFieldByID(id); !column.Required {
			return nil, runtime.Errorf(http.StatusBadRequest, "", "Identifier field %d must be a required column", id)
		}
	}
	for _, field := range spec.Fields() {
		if source, ok := schema.FindTypeByID(field.SourceID()); ok && !field.Transform.CanTransform(source) {
			return nil, runtime.Errorf(http.StatusBadRequest, "", "Partition field %s: invalid transform for %s", field.Name, source)
		}
	}
	return json.Marshal(metadata)
}
