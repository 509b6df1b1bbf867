package catalog

import (
	"context"
	"fmt"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
)

// Authorize and the handlers both use the functions in this file to read names from request bodies.
// A different JSON decoder could see a different name when a field is duplicated or differs in
// case.

// parseBody parses a request body. noun describes the request in errors, as in "rename request".
func parseBody(noun string, body []byte) (*metadata.Reader, error) {
	r := metadata.ReadRequest(noun, body)
	return r, r.Err()
}

// checkBody reads the request body and rejects it if it exceeds the limits.
func (c *Catalog) checkBody(req *runtime.Request) error {
	body, err := req.Body()
	if err != nil {
		return err
	}
	if err := c.config.Limits.CheckJSON(body); err != nil {
		return badRequest("Request body has %v", err)
	}
	return nil
}

// checkTypeDepth rejects a request whose types are nested too deeply.
func (c *Catalog) checkTypeDepth(ctx context.Context) error {
	depth := rawjson.TypeDepth(runtime.RawBody(ctx)) - 1 // the schema itself is one level
	if depth > c.config.Limits.Depth {
		return badRequest("Request body has types nested %d levels deep; at most %d are allowed", depth, c.config.Limits.Depth)
	}
	return nil
}

// parseNamespaceName returns the name in the body of createNamespace.
func parseNamespaceName(body *metadata.Reader) (entry.Levels, error) {
	name := entry.Levels(body.StringList("namespace"))
	if body.Err() != nil {
		return nil, body.Err()
	}
	if err := name.Check(); err != nil {
		return nil, err
	}
	return name, nil
}

// parseRenameNames returns the old and the new name in the body of a rename.
func parseRenameNames(body *metadata.Reader) (from, to entry.Identifier, err error) {
	source, destination := body.Value("source"), body.Value("destination")
	if body.Err() != nil {
		return from, to, body.Err()
	}
	if from, err = parseIdentifier("/source", source); err != nil {
		return from, to, err
	}
	to, err = parseIdentifier("/destination", destination)
	return from, to, err
}

// parseIdentifier parses a table or view identifier. field is its position in the body, for errors.
func parseIdentifier(field string, text rawjson.Value) (entry.Identifier, error) {
	a, err := parseBody("identifier in "+field, text)
	if err != nil {
		return entry.Identifier{}, err
	}
	id := entry.Identifier{Namespace: a.StringList("namespace"), Name: a.String("name")}
	if a.Err() != nil {
		return entry.Identifier{}, a.Err()
	}
	if err := id.Check(); err != nil {
		err.Message = "Field " + field + ": " + err.Message
		return entry.Identifier{}, err
	}
	return id, nil
}

// maxTables is the maximum number of tables in a transaction. Each costs as much as a commit.
const maxTables = 1000

// tableCommit is a parsed commit to a table.
type tableCommit struct {
	id entry.Identifier
	*tables.Commit
}

// parsedCommits is the context key for the commits that Authorize already parsed.
type parsedCommits struct{}

// parseRequestCommits returns the commits in an updateTable or commitTransaction body, reusing
// those that Authorize parsed if there are any.
func (c *Catalog) parseRequestCommits(ctx context.Context, operation string) ([]tableCommit, error) {
	if parsed, ok := ctx.Value(parsedCommits{}).([]tableCommit); ok {
		return parsed, nil
	}
	if operation == "commitTransaction" {
		return parseTransaction(runtime.RawBody(ctx))
	}
	name, _, err := runtime.PathValue(ctx, "table")
	if err != nil {
		return nil, err
	}
	id, err := c.pathIdentifier(ctx, name)
	if err != nil {
		return nil, err
	}
	commit, err := tables.ParseCommit(runtime.RawBody(ctx))
	return []tableCommit{{id, commit}}, err
}

// parseTransaction parses the body of commitTransaction.
func parseTransaction(text []byte) ([]tableCommit, error) {
	body, err := parseBody("transaction", text)
	if err != nil {
		return nil, err
	}
	changes := metadata.Read(body, "table-changes", rawjson.AsArray)
	switch {
	case body.Err() != nil:
		return nil, body.Err()
	case len(changes) == 0:
		return nil, badRequest("Field /table-changes must not be empty")
	case len(changes) > maxTables:
		return nil, badRequest("Field /table-changes has %d elements; at most %d are allowed", len(changes), maxTables)
	}
	parsed := make([]tableCommit, len(changes))
	for i, change := range changes {
		field := fmt.Sprintf("/table-changes/%d/identifier", i)
		name := rawjson.Member(change, "identifier")
		if name == nil {
			return nil, badRequest("Field %s is missing", field)
		}
		if parsed[i].id, err = parseIdentifier(field, name); err != nil {
			return nil, err
		}
		if parsed[i].Commit, err = tables.ParseCommit(change); err != nil {
			return nil, err
		}
	}
	return parsed, nil
}
