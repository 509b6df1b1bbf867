package catalog

import (
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/runtime"
)

// Clients recognize errors by their type and message prefix.

func notFound(typ, format string, args ...any) *runtime.Error {
	return runtime.Errorf(http.StatusNotFound, typ, format, args...)
}

func noSuchNamespace(name entry.Levels) *runtime.Error {
	return notFound("NoSuchNamespaceException", "Namespace does not exist: %s", name)
}

// noSuchEntry returns the 404 for a missing table or view. It is also used when the namespace is
// missing, because clients look up the metadata table t.files in a namespace named t.
func noSuchEntry(id entry.Identifier, kind database.Kind) *runtime.Error {
	title := kindTitle(kind)
	return notFound("NoSuch"+title+"Exception", "%s does not exist: %s", title, id)
}

// noTableInRoot returns the 404 for a table load with an empty namespace. If sales.history doesn't
// exist, Java takes it for a metadata table, and loads a table named sales from the root.
func noTableInRoot() *runtime.Error {
	return notFound("NoSuchTableException", "Table does not exist: the namespace is empty")
}

func notAuthorized(access Access) *runtime.Error {
	return runtime.Errorf(http.StatusForbidden, "", "Not authorized to %s", access)
}

func alreadyExists(format string, args ...any) *runtime.Error {
	return runtime.Errorf(http.StatusConflict, "AlreadyExistsException", format, args...)
}

// nameTakenError returns the 409 for a new table or view whose name is already in use.
func nameTakenError(id entry.Identifier, wanted, existing database.Kind) *runtime.Error {
	title := kindTitle(existing)
	if existing != wanted {
		title += " with same name"
	}
	return alreadyExists("%s already exists: %s", title, id)
}

func kindTitle(kind database.Kind) string {
	if kind == database.View {
		return "View"
	}
	return "Table"
}

func badRequest(format string, args ...any) *runtime.Error {
	return runtime.Errorf(http.StatusBadRequest, "", format, args...)
}

// responseError converts an error from package database or fault to the response that clients
// expect. Other errors are returned unchanged and become a 500.
func responseError(err error) error {
	if _, isResponse := errors.AsType[*runtime.Error](err); err == nil || isResponse {
		return err
	}

	var response *runtime.Error
	problem, isFault := errors.AsType[*fault.Error](err)
	switch {
	case isFault:
		if response = storage.Response(problem); response.Status >= http.StatusInternalServerError {
			return response
		}
	case errors.Is(err, database.ErrUnknownOutcome):
		response = runtime.Errorf(http.StatusInternalServerError, runtime.TypeStateUnknown,
			"The connection to the database was lost during the commit; the change may have been applied")
	case errors.Is(err, database.ErrBusy), errors.Is(err, database.ErrUnreachable):
		response = runtime.Errorf(http.StatusServiceUnavailable, "", "The catalog database is busy or unreachable; nothing was changed")
		response.NotApplied = true
	default:
		return err
	}
	if response.Status == http.StatusServiceUnavailable {
		response.RetryAfter = time.Second
	}
	response.Cause = err
	return response
}
