package clientsafety_test

import (
	"context"
	"errors"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
)

// connect opens a catalog that attempts each mutation up to three times, until its outcome is
// known. With other clients, use http.Client{Transport: transport}.
func connect(ctx context.Context, url string) (*rest.Catalog, error) {
	transport, err := client.NewTransport(client.Options{Operations: generated.Operations, MaxAttempts: 3, ResolveCommits: true})
	if err != nil {
		return nil, err
	}
	return rest.NewCatalog(ctx, "lake", url, rest.WithCustomTransport(transport))
}

// setOwner commits a property. If the outcome of the commit is unknown, it loads the table to
// find out whether the commit was applied.
func setOwner(ctx context.Context, lake *rest.Catalog, tbl *table.Table, owner string) error {
	tx := tbl.NewTransaction()
	if err := tx.SetProperties(iceberg.Properties{"owner": owner}); err != nil {
		return err
	}
	_, err := tx.Commit(ctx)
	if !client.IsStateUnknown(err) {
		return err // nil, or the commit was not applied
	}
	current, loadErr := lake.LoadTable(ctx, tbl.Identifier())
	switch {
	case loadErr != nil:
		return errors.Join(err, loadErr)
	case current.Properties()["owner"] == owner:
		return nil // it was applied
	}
	return err // the server may still apply it
}
