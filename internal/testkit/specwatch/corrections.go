package specwatch

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/speccheck"
)

// object is a JSON object in the spec.
type object = speccheck.Object

// correction patches a place where the spec is incomplete or contradicts real clients.
type correction struct {
	reason string
	apply  func(spec object)
	// example is valid with the correction and invalid without it.
	example example
}

// example is a request and its response, as text.
type example struct {
	operation    string // the method and path
	requestBody  string
	status       int
	responseBody string
	key          string
}

const errorResponse = "BadRequestErrorResponse"

// requireErrorWrapper tightens the spec. View operations and 406 responses are declared without the
// "error" wrapper, but every client requires it.
func requireErrorWrapper(spec object) {
	speccheck.Walk(spec, func(node object) {
		if schema := speccheck.Member(node, "schema"); schema["$ref"] == "#/components/schemas/ErrorModel" {
			schema["$ref"] = "#/components/schemas/IcebergErrorResponse"
		}
	})
}

var corrections = []correction{
	{
		reason: "Iceberg's own server accepts a property that is removed twice in a request",
		apply: func(spec object) {
			delete(schema(spec, "UpdateNamespacePropertiesRequest")["properties"].(object)["removals"].(object), "uniqueItems")
		},
		example: example{
			operation: "POST /v1/namespaces/n/properties", status: 200,
			requestBody: `{"removals":["a","a"]}`, responseBody: `{"updated":[],"removed":[]}`,
		},
	},
	{
		reason: "The Java client sends null instead of omitting a member",
		apply: func(spec object) {
			for name, fields := range map[string][]string{
				"CreateTableRequest":               {"location", "partition-spec", "write-order"},
				"CreateNamespaceRequest":           {"properties"},
				"UpdateNamespacePropertiesRequest": {"removals", "updates"},
			} {
				properties := schema(spec, name)["properties"].(object)
				for _, field := range fields {
					properties[field] = object{"nullable": true, "allOf": []any{properties[field]}}
				}
			}
		},
		example: example{
			operation: "POST /v1/namespaces/n/tables", status: 200, responseBody: exampleTable,
			requestBody: `{"name":"t","schema":{"type":"struct","fields":[]},"location":null,"partition-spec":null,"write-order":null}`,
		},
	},
	{
		reason: "PyIceberg sends purgeRequested=True instead of true",
		apply: func(spec object) {
			speccheck.Walk(spec, func(node object) {
				if node["name"] == "purgeRequested" {
					node["schema"] = object{"type": "string", "enum": []any{"true", "false", "True", "False"}}
				}
			})
		},
		example: example{operation: "DELETE /v1/namespaces/n/tables/t?purgeRequested=True", status: 204},
	},
	{
		reason: "The Java client omits empty properties when it creates a view",
		apply:  func(spec object) { makeOptional(schema(spec, "CreateViewRequest"), "properties") },
		example: example{
			operation: "POST /v1/namespaces/n/views", status: 200, responseBody: exampleView,
			requestBody: `{"name":"v","schema":{"type":"struct","fields":[]},"view-version":{"version-id":1,"timestamp-ms":1,` +
				`"schema-id":0,"summary":{},"representations":[],"default-namespace":[]}}`,
		},
	},
	{
		reason: "ClickHouse omits the snapshot ID of a branch that must not exist",
		apply:  func(spec object) { makeOptional(schema(spec, "AssertRefSnapshotId"), "snapshot-id") },
		example: example{
			operation: "POST /v1/transactions/commit", status: 204,
			requestBody: `{"table-changes":[{"requirements":[{"type":"assert-ref-snapshot-id","ref":"main"}],"updates":[]}]}`,
		},
	},
	{
		reason:  "A partition value can be null",
		apply:   func(spec object) { schema(spec, "PrimitiveTypeValue")["nullable"] = true },
		example: scanPlanExample("null"),
	},
	{
		reason: "The token endpoint has no error code for 5xx",
		apply: func(spec object) {
			code := schema(spec, "OAuthError")["properties"].(object)["error"].(object)
			code["enum"] = append(code["enum"].([]any), "server_error", "temporarily_unavailable")
		},
		example: example{
			operation: "POST /v1/oauth/tokens", status: 501, responseBody: `{"error":"server_error"}`,
			requestBody: "grant_type=client_credentials&client_id=a&client_secret=b",
		},
	},
	{
		reason: "PyIceberg sends client credentials in the Authorization header, as RFC 6749 recommends",
		apply: func(spec object) {
			makeOptional(schema(spec, "OAuthClientCredentialsRequest"), "client_id", "client_secret")
		},
		example: example{
			operation: "POST /v1/oauth/tokens", status: 200,
			requestBody: "grant_type=client_credentials&scope=catalog", responseBody: `{"access_token":"t","token_type":"bearer"}`,
		},
	},
	{
		reason: "Operations that accept a key do not declare 409 for a running first attempt and 422 for a reused key",
		apply: func(spec object) {
			declareErrors(spec, []string{"409", "422"}, func(op object) bool {
				parameters, _ := op["parameters"].([]any)
				return op["operationId"] == "createView" || slices.ContainsFunc(parameters, func(p any) bool {
					return p.(object)["$ref"] == "#/components/parameters/idempotency-key"
				})
			})
		},
		example: example{
			operation: "POST /v1/namespaces", key: "0197a5b0-0000-7000-8000-000000000000",
			requestBody: `{"namespace":["a"]}`, status: 422, responseBody: exampleError(422),
		},
	},
	{
		reason: "A server that does not support keys ignores the header, also if its value is invalid",
		apply: func(spec object) {
			delete(spec["components"].(object)["parameters"].(object)["idempotency-key"].(object), "schema")
		},
		example: example{
			operation: "POST /v1/namespaces", key: "invalid", requestBody: `{"namespace":["a"]}`,
			status: 200, responseBody: `{"namespace":["a"]}`,
		},
	},
	{
		reason: "Operations with a body do not declare 413 for a large body and 415 for a wrong Content-Type",
		apply: func(spec object) {
			declareErrors(spec, []string{"413", "415"}, func(op object) bool { return op["requestBody"] != nil })
		},
		example: example{
			operation: "POST /v1/namespaces", requestBody: `{"namespace":["a"]}`, status: 413, responseBody: exampleError(413),
		},
	},
}

const (
	exampleTable = `{"metadata":{"format-version":2,"table-uuid":"6c1cd7b5-0000-4000-8000-000000000000"}}`
	exampleView  = `{"metadata-location":"f","metadata":{"format-version":1,"view-uuid":"v","location":"f",` +
		`"current-version-id":1,"versions":[],"version-log":[],"schemas":[]}}`
)

func exampleError(status int) string {
	return fmt.Sprintf(`{"error":{"message":"m","type":"SomeException","code":%d}}`, status)
}

// scanPlanExample returns a scan plan whose only file has the given partition value.
func scanPlanExample(partition string) example {
	return example{
		operation: "POST /v1/namespaces/n/tables/t/plan", requestBody: "{}", status: 200,
		responseBody: `{"status":"completed","plan-id":"p","file-scan-tasks":[{"data-file":{"content":"data","file-path":"f",` +
			`"file-format":"parquet","spec-id":0,"partition":[` + partition + `],"file-size-in-bytes":1,"record-count":1}}]}`,
	}
}

func schema(spec object, name string) object {
	return speccheck.Member(spec, "components", "schemas", name)
}

// makeOptional removes fields from a schema's required list.
func makeOptional(schema object, members ...string) {
	schema["required"] = slices.DeleteFunc(schema["required"].([]any), func(name any) bool {
		return slices.Contains(members, name.(string))
	})
}

// declareErrors adds error responses with the given statuses to the selected operations.
func declareErrors(spec object, statuses []string, selected func(op object) bool) {
	for _, item := range spec["paths"].(object) {
		for method, value := range item.(object) {
			op, ok := value.(object)
			if !ok || strings.HasPrefix(method, "x-") || !selected(op) {
				continue
			}
			responses := op["responses"].(object)
			for _, status := range statuses {
				if responses[status] == nil {
					responses[status] = object{"$ref": "#/components/responses/" + errorResponse}
				}
			}
		}
	}
}
