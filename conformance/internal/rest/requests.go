package rest

import (
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Dot stands for a literal dot within a namespace level. It is a lookalike character, so reports
// read naturally.
const Dot = "\u2024"

// SplitNamespace splits a dotted namespace name into its levels.
func SplitNamespace(namespace string) []string {
	levels := strings.Split(namespace, ".")
	for i, level := range levels {
		levels[i] = strings.ReplaceAll(level, Dot, ".")
	}
	return levels
}

// EscapeName escapes a name for use in a path. It never emits a plus sign, which some servers
// decode as a space.
func EscapeName(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

// NamespacePath returns the path of a namespace.
func NamespacePath(name string) string {
	escaped := Map(SplitNamespace(name), EscapeName)
	// Client.Path inserts the server's separator.
	return "/namespaces/" + strings.Join(escaped, "%1F")
}

// CreateNamespaceRequest returns a request that creates a namespace. The properties are optional.
func CreateNamespaceRequest(name string, properties map[string]string) Request {
	body := map[string]any{"namespace": SplitNamespace(name)}
	if properties != nil {
		body["properties"] = properties
	}
	return Request{Method: http.MethodPost, Path: "/namespaces", Body: body}
}

// Get returns a GET request.
func Get(path string) Request { return Request{Method: http.MethodGet, Path: path} }

// Post returns a POST request. The body is optional.
func Post(path string, body any) Request {
	return Request{Method: http.MethodPost, Path: path, Body: body}
}

// DeleteRequest returns a DELETE request.
func DeleteRequest(path string) Request { return Request{Method: http.MethodDelete, Path: path} }

// Purge is the dropTable query that also deletes the table's files.
const Purge = "purgeRequested=true"

// Kind is the kind of an object in a namespace: table or view.
type Kind string

// Values of Kind.
const (
	Tables Kind = "table"
	Views  Kind = "view"
)

// Path returns the path of a namespace's table or view collection.
func (k Kind) Path(namespace string) string { return NamespacePath(namespace) + "/" + string(k) + "s" }

// DropRequest returns a request that drops a table or view. It explicitly asks the server to keep a
// table's files, because some servers delete them by default.
func (k Kind) DropRequest(namespace, name string) Request {
	q := DeleteRequest(k.Path(namespace) + "/" + name)
	if k == Tables {
		q.Query = "purgeRequested=false"
	}
	return q
}

// Column returns an optional column of type long.
func Column(id int, name string) map[string]any {
	return map[string]any{"id": id, "name": name, "type": "long", "required": false}
}

// Schema returns a schema with the given columns.
func Schema(id int, columns ...any) map[string]any {
	return map[string]any{"type": "struct", "schema-id": id, "fields": columns}
}

// ViewVersion returns a view version that uses schema 0.
func ViewVersion(id int, namespace, sql string) map[string]any {
	return map[string]any{
		"version-id": id, "timestamp-ms": time.Now().UnixMilli(), "schema-id": 0,
		"summary":           map[string]string{"engine-name": "conform"},
		"default-namespace": SplitNamespace(namespace),
		"representations":   []any{map[string]any{"type": "sql", "sql": sql, "dialect": "spark"}},
	}
}

// CreateRequest returns a request that creates a table or view.
func (k Kind) CreateRequest(namespace, name string) Request {
	body := map[string]any{
		"name": name, "schema": Schema(0, Column(1, "id")), "properties": map[string]string{"conform.step": "0"},
	}
	if k == Views {
		body["view-version"] = ViewVersion(1, namespace, "select 1 as id")
	} else {
		body["stage-create"] = false // optional, but some servers require it
	}
	return Request{Method: http.MethodPost, Path: k.Path(namespace), Body: body}
}

// RegisterRequest returns a request that registers a table or view.
func RegisterRequest(k Kind, namespace, name, metadataFile string) Request {
	path := NamespacePath(namespace) + "/register"
	if k == Views {
		path += "-view"
	}
	return Request{Method: http.MethodPost, Path: path, Body: map[string]any{"name": name, "metadata-location": metadataFile}}
}

// CreationUpdates returns the updates that commit a staged table, unpartitioned and unsorted, given
// its staged metadata.
func CreationUpdates(metadata map[string]any) []any {
	schema := metadata["schema"] // format version 1
	if schemas, _ := metadata["schemas"].([]any); len(schemas) > 0 {
		schema = schemas[0]
	}
	properties := map[string]any{}
	maps.Copy(properties, AsObject(metadata["properties"]))
	return []any{
		map[string]any{"action": "assign-uuid", "uuid": metadata["table-uuid"]},
		map[string]any{"action": "upgrade-format-version", "format-version": metadata["format-version"]},
		map[string]any{"action": "add-schema", "schema": schema, "last-column-id": metadata["last-column-id"]},
		map[string]any{"action": "set-current-schema", "schema-id": -1},
		map[string]any{"action": "add-spec", "spec": map[string]any{"spec-id": 0, "fields": []any{}}},
		map[string]any{"action": "set-default-spec", "spec-id": -1},
		map[string]any{"action": "add-sort-order", "sort-order": map[string]any{"order-id": 0, "fields": []any{}}},
		map[string]any{"action": "set-default-sort-order", "sort-order-id": -1},
		map[string]any{"action": "set-location", "location": metadata["location"]},
		map[string]any{"action": "set-properties", "updates": properties},
	}
}
