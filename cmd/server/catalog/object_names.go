package catalog

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/runtime"
)

// ObjectNames returns the namespaces, tables or views that a request refers to, for a log. A rename has the old name and
// then the new name. If the body has no valid names, the result is the name in the path.
//
// A name has the form sales.eu.orders; parts with other characters than letters, digits, "_" and "-" are in backticks.
// r must have the context of a handler. body is called only for operations with names in their body.
func (c *Catalog) ObjectNames(r *http.Request, op *runtime.Operation, body func() []byte) []string {
	ctx := r.Context()
	var path levels
	if raw := runtime.RawPathValue(ctx, "namespace"); raw != "" {
		var err error
		if path, err = c.separator.namespaceFromPath(raw); err != nil {
			path = levels{raw}
		}
	} else if op.ID == "listNamespaces" {
		path, _ = c.separator.namespaceFromQuery(r.URL.Query().Get("parent")) // an invalid parent has no name
	}
	for _, kind := range []string{kindTable, kindView} {
		if name, ok, _ := runtime.PathValue(ctx, kind); ok {
			path = append(path, name)
		}
	}
	if hasNamesInBody(op) {
		if names := namesInBody(op, path, body()); names != nil {
			return names
		}
	}
	if len(path) == 0 {
		return nil
	}
	return []string{objectName(path)}
}

func hasNamesInBody(op *runtime.Operation) bool {
	return accessRules[op.ID].fromBody != nil && op.ID != "updateTable"
}

// namesInBody returns the valid names in a body. namespace is the namespace in the request's path.
func namesInBody(op *runtime.Operation, namespace levels, text []byte) (names []string) {
	body, err := parseBody("request", text)
	if err != nil {
		return nil
	}
	add := func(identifier rawjson.Value) {
		if id, err := parseIdentifier("", identifier); err == nil {
			names = append(names, objectName(id.namespace, id.name))
		}
	}
	switch op.ID {
	case "createNamespace":
		if name, err := parseNamespaceName(body); err == nil {
			return []string{objectName(name)}
		}
	case "renameTable", "renameView":
		add(body.Value("source"))
		add(body.Value("destination"))
	case "commitTransaction":
		changes := metadata.Read(body, "table-changes", rawjson.AsArray)
		for _, change := range changes[:min(len(changes), maxTables)] {
			add(rawjson.Member(change, "identifier"))
		}
	default:
		if name := body.String("name"); name != "" {
			return []string{objectName(namespace, name)}
		}
	}
	return names
}

// maxObjectName limits the text of an invalid name. Every valid name fits, even if all its parts are in backticks.
const maxObjectName = 3 * (database.MaxNamespace + database.MaxName)

// objectName joins the parts of a name so that different valid names have different texts.
func objectName(namespace levels, name ...string) string {
	isSpecial := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '-' }
	parts := slices.Concat(namespace, name)
	for i, part := range parts {
		if strings.ContainsFunc(part, isSpecial) {
			parts[i] = "`" + strings.ReplaceAll(part, "`", "``") + "`"
		}
	}
	text := strings.Join(parts, ".")
	if len(text) > maxObjectName {
		return strings.ToValidUTF8(text[:maxObjectName], "") + "..."
	}
	return text
}

// checkAndAuditBody is checkBody, and records the names and options in the body for the audit line.
func (c *Catalog) checkAndAuditBody(ctx context.Context, req *runtime.Request) error {
	if err := c.checkBody(req); err != nil || !hasNamesInBody(req.Operation) {
		return err
	}
	text, _ := req.Body() // checkBody has read it
	audit.Objects(ctx, c.ObjectNames(req.HTTP(), req.Operation, func() []byte { return text })...)
	if option := auditedOptions[req.Operation.ID]; option != "" {
		if body, err := parseBody("request", text); err == nil && body.Bool(option) {
			audit.Options(ctx, option)
		}
	}
	return nil
}

// auditedOptions has the member of the body that changes the meaning of an operation.
var auditedOptions = map[string]string{"createTable": "stage-create", "registerTable": "overwrite"}
