package catalog

import (
	"context"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/paging"
)

// nextPageToken returns the value of next-page-token, which is null on the last page.
func nextPageToken(token string) nullable.Nullable[string] {
	if token == "" {
		return nullable.NewNullNullable[string]()
	}
	return nullable.NewNullableWithValue(token)
}

// listTables returns the tables in a namespace.
func (c *Catalog) listTables(ctx context.Context, in generated.ListTablesInput) (*generated.ListTablesResponse, error) {
	return c.listEntries(ctx, database.Table, in.PageToken, in.PageSize)
}

// listViews returns the views in a namespace.
func (c *Catalog) listViews(ctx context.Context, in generated.ListViewsInput) (*generated.ListTablesResponse, error) {
	return c.listEntries(ctx, database.View, in.PageToken, in.PageSize)
}

func (c *Catalog) listEntries(ctx context.Context, kind database.Kind, token *string, size *int64) (*generated.ListTablesResponse, error) {
	namespace, n, err := c.loadNamespace(ctx)
	if err != nil {
		return nil, err
	}
	p, err := paging.Parse(string(kind)+"s"+unitSeparator+database.EncodeNamespace(namespace), token, size)
	if err != nil {
		return nil, badRequest("%v", err)
	}
	names, err := c.db.Read().EntryNames(ctx, n, kind, p.After, p.Limit())
	if err != nil {
		return nil, responseError(err)
	}
	names, next := p.Select(names)
	identifiers := make([]generated.TableIdentifier, len(names))
	for i, name := range names {
		identifiers[i] = generated.TableIdentifier{Namespace: generated.Namespace(namespace), Name: name}
	}
	return &generated.ListTablesResponse{Identifiers: identifiers, NextPageToken: nextPageToken(next)}, nil
}
