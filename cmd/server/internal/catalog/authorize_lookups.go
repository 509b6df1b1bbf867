package catalog

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/runtime"
)

// isLookup reports whether engines use the operation to resolve names, including names that the
// user never meant. Inside a view, Spark tries each name as a view first.
func isLookup(operation string) bool {
	return operation == "namespaceExists" || operation == "loadTable" || operation == "loadView"
}

// checkLookup authorizes a lookup. Engines stop at a 403, so a denied lookup is still answered if
// it can lead to something that the principal may do.
func (c *Catalog) checkLookup(ctx context.Context, principal string, access Access) error {
	if allowed, err := c.authorizer.Allows(ctx, principal, access); allowed || err != nil {
		return err
	}
	if access.Kind != kindNamespace {
		return c.deniedLoadError(ctx, principal, access)
	}

	// listTables already reveals whether the namespace exists.
	mayList, err := c.authorizer.Allows(ctx, principal, Access{ActionList, kindNamespace, access.Namespace, ""})
	if mayList && err == nil {
		return nil
	}
	return cmp.Or[error](authorizerOutage(err), notAuthorized(access))
}

// deniedLoadError returns the error for a denied load: 404 if the name is below a table that the
// principal may read and nothing can exist there, and otherwise 403. Engines load t for t.files or
// t.files.branch_b only after a 404.
//
// The 404 must never hide a forbidden table. Spark would return a metadata table's rows in its
// place, and the proxy would conclude that a commit to it wasn't applied.
func (c *Catalog) deniedLoadError(ctx context.Context, principal string, denied Access) error {
	const maxSuffixes = 2
	levels := denied.Namespace
	for i := len(levels) - 1; i >= max(1, len(levels)-maxSuffixes); i-- {
		table := entry.Identifier{Namespace: slices.Clone(levels[:i]), Name: levels[i]}
		mayRead, err := c.authorizer.Allows(ctx, principal, Access{ActionRead, kindTable, table.Namespace, table.Name})
		if err != nil {
			return cmp.Or[error](authorizerOutage(err), notAuthorized(denied))
		}
		if !mayRead {
			continue
		}

		isLeaf, err := isLeafTable(ctx, c.db.Read(), table)
		if err != nil {
			return lookupFailure(err)
		}
		if isLeaf {
			return noSuchEntry(entry.Identifier{Namespace: levels, Name: denied.Name}, database.Kind(denied.Kind))
		}
	}
	return notAuthorized(denied)
}

// isLeafTable reports whether id is an existing table with no namespace at or under its name.
func isLeafTable(ctx context.Context, r *database.Reader, id entry.Identifier) (bool, error) {
	found, err := entry.Find(ctx, r, id)
	if err != nil || found == nil || found.Kind != database.Table {
		return false, err
	}
	name := slices.Concat(id.Namespace, entry.Levels{id.Name})
	if namespace, err := r.Namespace(ctx, name, database.Unlocked); err != nil || namespace != nil {
		return false, err
	}
	// A namespace can exist without its parent.
	hasDescendants, err := r.HasDescendants(ctx, name)
	return !hasDescendants, err
}

// lookupFailure converts a database error to a 5xx. The guard would report any error other than a
// *runtime.Error from its Authorize hook as 403.
func lookupFailure(err error) error {
	if response, ok := errors.AsType[*runtime.Error](responseError(err)); ok {
		return response
	}
	return &runtime.Error{Status: http.StatusInternalServerError, Message: "Internal server error", Cause: err}
}
