package catalog

import (
	"context"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/runtime"
)

func viewResult(v *views.View) *generated.LoadViewResult {
	return &generated.LoadViewResult{Metadata: v.Metadata, MetadataLocation: v.MetadataLocation}
}

// createView creates a view with its first version.
func (c *Catalog) createView(ctx context.Context, _ generated.CreateViewInput) (*generated.LoadViewResult, error) {
	creation, err := views.ParseCreate(runtime.RawBody(ctx))
	if err != nil {
		return nil, responseError(err)
	}
	if err := c.checkTypeDepth(ctx); err != nil {
		return nil, err
	}
	id, err := c.pathIdentifier(ctx, creation.Name)
	if err != nil {
		return nil, err
	}
	request := claims.Request{ID: id, IsRandom: creation.Location == ""}
	return c.addView(ctx, request, false, func(tx *database.Tx, n *database.Namespace) (*views.View, error) {
		location, err := c.claims.ChooseLocation(ctx, &tx.Reader, creation.Location, id, n)
		if err != nil {
			return nil, err
		}
		return creation.Build(location, c.config.Now(), c.claims.UUIDSource(ctx))
	})
}

// registerView adds a view from an existing metadata file.
func (c *Catalog) registerView(ctx context.Context, _ generated.RegisterViewInput) (*generated.LoadViewResult, error) {
	r, err := c.parseRegistration(ctx)
	if err != nil {
		return nil, err
	}
	return c.addView(ctx, claims.Request{ID: r.id}, true, func(tx *database.Tx, _ *database.Namespace) (*views.View, error) {
		if err := c.claims.AuthorizeReadingFile(ctx, &tx.Reader, "", r.location); err != nil {
			return nil, err
		}
		text, err := c.files.Read(ctx, r.location)
		if err != nil {
			return nil, err
		}
		return views.ParseFile(r.location, text)
	})
}

// addView calls build, adds the resulting view to the catalog, and returns the response body.
// written says whether the metadata file already exists.
func (c *Catalog) addView(
	ctx context.Context, request claims.Request, written bool, build func(tx *database.Tx, n *database.Namespace) (*views.View, error),
) (*generated.LoadViewResult, error) {
	var view *views.View
	id := request.ID
	err := c.inTransaction(ctx, func(tx *database.Tx) error {
		n, err := getNamespaceForNewEntry(ctx, &tx.Reader, id, database.View)
		if err != nil {
			return err
		}
		if view, err = build(tx, n); err != nil {
			return err
		}
		file, err := entry.ViewFile(view)
		if err != nil {
			return err
		}
		file.IsWritten = written
		request.File, request.Namespace = file, n
		p, err := c.claims.Plan(ctx, &tx.Reader, request)
		if err != nil {
			return err
		}
		return c.createEntry(ctx, tx, p)
	})
	if err != nil {
		return nil, err
	}
	summarizeViewForReplay(ctx, id, view)
	return viewResult(view), nil
}

// loadView returns a view's metadata.
func (c *Catalog) loadView(ctx context.Context, in generated.LoadViewInput) (*generated.LoadViewResult, error) {
	_, file, err := c.loadContent(ctx, in.View, database.View)
	if err != nil {
		return nil, err
	}
	return viewResult(file.View), nil
}

// viewExists returns a 404 if the view does not exist.
func (c *Catalog) viewExists(ctx context.Context, in generated.ViewExistsInput) error {
	_, _, err := c.loadEntry(ctx, in.View, database.View)
	return err
}

// dropView removes a view from the catalog. Its metadata file stays, so that the view can be
// registered again.
func (c *Catalog) dropView(ctx context.Context, in generated.DropViewInput) error {
	_, err := c.dropEntry(ctx, in.View, database.View, false, func(*database.Tx, *database.Entry) error { return nil })
	return err
}

// renameView changes the name and the namespace of a view.
func (c *Catalog) renameView(ctx context.Context, _ generated.RenameViewInput) error {
	return c.rename(ctx, database.View)
}
