package catalog

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/paging"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/runtime"
)

// getNamespace returns a namespace, or a 404.
func getNamespace(ctx context.Context, r *database.Reader, name entry.Levels, lock database.Lock) (*database.Namespace, error) {
	n, err := r.Namespace(ctx, name, lock)
	if err == nil && n == nil {
		return nil, noSuchNamespace(name)
	}
	return n, err
}

// loadNamespace returns the namespace in the request's path.
func (c *Catalog) loadNamespace(ctx context.Context) (entry.Levels, *database.Namespace, error) {
	name, err := c.pathNamespace(ctx)
	if err != nil {
		return nil, nil, err
	}
	n, err := getNamespace(ctx, c.db.Read(), name, database.Unlocked)
	return name, n, responseError(err)
}

// createNamespace creates a namespace. Its parent need not exist.
func (c *Catalog) createNamespace(ctx context.Context, _ generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
	body, err := parseBody("create namespace request", runtime.RawBody(ctx))
	if err != nil {
		return nil, responseError(err)
	}
	initial := readStringMap(body, "properties")
	name, err := parseNamespaceName(body)
	if err != nil {
		return nil, responseError(err)
	}
	err = c.inTransaction(ctx, func(tx *database.Tx) error {
		if err := c.claims.LockNamespaceFolder(ctx, tx, name, initial); err != nil {
			return err
		}
		created, err := tx.CreateNamespace(ctx, name, initial)
		if err == nil && !created {
			return alreadyExists("Namespace already exists: %s", name)
		}
		if err != nil || !c.claims.HasNamespaceFolder(name, initial) {
			return err
		}
		n, err := getNamespace(ctx, &tx.Reader, name, database.Unlocked)
		if err != nil {
			return err
		}
		return c.claims.StoreNamespace(ctx, tx, name, n)
	})
	if err != nil {
		return nil, err
	}
	return &generated.CreateNamespaceResponse{Namespace: name, Properties: initial}, nil
}

// readStringMap reads an optional object of strings, defaulting to an empty map. It rejects null
// values, which encoding/json would read as empty strings.
func readStringMap(body *metadata.Reader, field string) map[string]string {
	object := metadata.ReadOr(body, field, rawjson.AsStringObject, &rawjson.Object{})
	if body.Err() != nil {
		return nil
	}
	values := map[string]string{}
	for key, value := range object.All() {
		values[key], _ = rawjson.AsString(value)
	}
	return values
}

// loadNamespaceMetadata returns a namespace's properties, which always include a location. Without
// one, Trino doesn't stage new tables, and a failed query leaves an empty table behind.
func (c *Catalog) loadNamespaceMetadata(ctx context.Context, _ generated.LoadNamespaceMetadataInput) (*generated.GetNamespaceResponse, error) {
	name, n, err := c.loadNamespace(ctx)
	if err == nil && claims.NamespaceLocation(n) == "" {
		n.Properties["location"], err = c.claims.FolderForNewTables(ctx, c.db.Read(), name, n)
	}
	if err != nil {
		return nil, responseError(err)
	}
	return &generated.GetNamespaceResponse{Namespace: name, Properties: nullable.NewNullableWithValue(n.Properties)}, nil
}

// namespaceExists returns a 404 if the namespace does not exist.
func (c *Catalog) namespaceExists(ctx context.Context, _ generated.NamespaceExistsInput) error {
	_, _, err := c.loadNamespace(ctx)
	return err
}

// dropNamespace drops an empty namespace. The exclusive lock keeps other requests from creating
// tables and views in it concurrently. They can still create child namespaces, which don't need
// their parent to exist.
func (c *Catalog) dropNamespace(ctx context.Context, _ generated.DropNamespaceInput) error {
	name, err := c.pathNamespace(ctx)
	if err != nil {
		return err
	}
	return c.inTransaction(ctx, func(tx *database.Tx) error {
		n, err := getNamespace(ctx, &tx.Reader, name, database.Exclusive)
		if err != nil {
			return err
		}
		hasChildren, err := tx.HasDescendants(ctx, name)
		if err != nil {
			return err
		}
		hasEntries, err := tx.HasEntries(ctx, n)
		if err != nil {
			return err
		}
		if hasChildren || hasEntries {
			return runtime.Errorf(http.StatusConflict, "NamespaceNotEmptyException", "Namespace is not empty: %s", name)
		}
		if err := claims.DeleteAll(ctx, tx, n.ID); err != nil {
			return err
		}
		return tx.DropNamespace(ctx, n)
	})
}

// updateProperties removes and sets properties of a namespace.
func (c *Catalog) updateProperties(ctx context.Context, _ generated.UpdatePropertiesInput) (*generated.UpdateNamespacePropertiesResponse, error) {
	name, err := c.pathNamespace(ctx)
	if err != nil {
		return nil, err
	}
	body, err := parseBody("update properties request", runtime.RawBody(ctx))
	if err != nil {
		return nil, responseError(err)
	}
	updates := readStringMap(body, "updates")
	var removals []string
	if body.Has("removals") {
		removals = slices.Compact(slices.Sorted(slices.Values(body.StringList("removals"))))
	}
	if body.Err() != nil {
		return nil, responseError(body.Err())
	}
	var removed, missing []string
	_, moves := updates["location"]
	moves = moves || slices.Contains(removals, "location")
	err = c.inTransaction(ctx, func(tx *database.Tx) error {
		if moves {
			if err := c.claims.LockNamespaceFolder(ctx, tx, name, updates); err != nil {
				return err
			}
		}
		n, err := getNamespace(ctx, &tx.Reader, name, database.Exclusive)
		if err != nil {
			return err
		}
		removed, missing = []string{}, []string{} // the transaction may run more than once
		for _, key := range removals {
			if _, ok := n.Properties[key]; ok {
				removed = append(removed, key)
				delete(n.Properties, key)
			} else {
				missing = append(missing, key)
			}
		}
		maps.Copy(n.Properties, updates)
		if err := tx.ReplaceProperties(ctx, n, n.Properties); err != nil || !moves {
			return err
		}
		return c.claims.StoreNamespace(ctx, tx, name, n)
	})
	if err != nil {
		return nil, err
	}
	return &generated.UpdateNamespacePropertiesResponse{
		Updated: slices.Sorted(maps.Keys(updates)),
		Removed: removed,
		Missing: nullable.NewNullableWithValue(missing),
	}, nil
}

// listNamespaces returns the direct children of a namespace, or of the root.
func (c *Catalog) listNamespaces(ctx context.Context, in generated.ListNamespacesInput) (*generated.ListNamespacesResponse, error) {
	var parent entry.Levels
	var err error
	if in.Parent != nil {
		if parent, err = c.separator.namespaceFromQuery(*in.Parent); err != nil {
			return nil, err
		}
	}
	p, err := paging.Parse("namespaces"+unitSeparator+database.EncodeNamespace(parent), in.PageToken, in.PageSize)
	if err != nil {
		return nil, badRequest("%v", err)
	}
	children, err := c.db.Read().Children(ctx, parent, p.After, p.Limit())
	if err == nil && len(children) == 0 && len(parent) > 0 {
		err = checkParentExists(ctx, c.db.Read(), parent)
	}
	if err != nil {
		return nil, responseError(err)
	}
	children, next := p.Select(children)
	names := make([]generated.Namespace, len(children))
	for i, child := range children {
		names[i] = append(slices.Clone(parent), child)
	}
	return &generated.ListNamespacesResponse{Namespaces: names, NextPageToken: nextPageToken(next)}, nil
}

// checkParentExists returns a 404 if parent doesn't exist. A namespace with descendants counts as
// existing even if it was never created.
func checkParentExists(ctx context.Context, r *database.Reader, parent entry.Levels) error {
	n, err := r.Namespace(ctx, parent, database.Unlocked)
	if err != nil || n != nil {
		return err
	}
	if exists, err := r.HasDescendants(ctx, parent); exists || err != nil {
		return err
	}
	return noSuchNamespace(parent)
}
