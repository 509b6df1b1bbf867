package catalog

import (
	"context"
	"net/http"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/runtime"
)

// ObjectNames returns the namespaces, tables or views that a request refers to, for logging. For a
// rename it returns the old name followed by the new one. If the body contains no valid names, it
// returns the name in the path.
//
// Names have the form sales.eu.orders. A part containing anything but letters, digits, "_" and "-"
// is quoted in backticks. r must carry a handler's context. body is called only for operations that
// have names in their body.
func (c *Catalog) ObjectNames(r *http.Request, op *runtime.Operation, body func() []byte) []string {
	ctx := r.Context()
	var path entry.Levels
	if raw := runtime.RawPathValue(ctx, "namespace"); raw != "" {
		var err error
		if path, err = c.separator.namespaceFromPath(raw); err != nil {
			path = entry.Levels{raw}
		}
	} else if op.ID == "listNamespaces" {
		// An invalid parent yields no name.
		path, _ = c.separator.namespaceFromQuery(r.URL.Query().Get("parent"))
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
	return []string{entry.ObjectName(path)}
}

func hasNamesInBody(op *runtime.Operation) bool {
	return accessRules[op.ID].fromBody != nil && op.ID != "updateTable"
}

// namesInBody returns the valid names in a request body. namespace comes from the request path.
func namesInBody(op *runtime.Operation, namespace entry.Levels, text []byte) (names []string) {
	body, err := parseBody("request", text)
	if err != nil {
		return nil
	}
	add := func(identifier rawjson.Value) {
		if id, err := parseIdentifier("", identifier); err == nil {
			names = append(names, entry.ObjectName(id.Namespace, id.Name))
		}
	}
	switch op.ID {
	case "createNamespace":
		if name, err := parseNamespaceName(body); err == nil {
			return []string{entry.ObjectName(name)}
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
			return []string{entry.ObjectName(namespace, name)}
		}
	}
	return names
}

// checkAndAuditBody calls checkBody and adds the body's names and options to the audit line.
func (c *Catalog) checkAndAuditBody(ctx context.Context, req *runtime.Request) error {
	if err := c.checkBody(req); err != nil || !hasNamesInBody(req.Operation) {
		return err
	}
	text, _ := req.Body() // checkBody already read it
	audit.Objects(ctx, c.ObjectNames(req.HTTP(), req.Operation, func() []byte { return text })...)
	if option := auditedOptions[req.Operation.ID]; option != "" {
		if body, err := parseBody("request", text); err == nil && body.Bool(option) {
			audit.Options(ctx, option)
		}
	}
	return nil
}

// auditedOptions maps an operation to the boolean body field that changes its meaning.
var auditedOptions = map[string]string{"createTable": "stage-create", "registerTable": "overwrite"}
