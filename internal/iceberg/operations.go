package iceberg

import (
	"net/http"
	"regexp"
	"strings"
)

// Operation is an operation of Iceberg's spec with its rule.
type Operation struct {
	// ID is the operationId in the table below. It is empty for any other operation, also for a copy below /v2.
	ID     string
	Method string
	// Path is the path template after the prefix.
	Path string
	Rule
}

// BasePath is the start of the path templates in Iceberg's spec, up to the prefix.
const BasePath = "/v1/{prefix}"

// NamespacesPath is the path that lists the namespaces, after the prefix.
const NamespacesPath = "/namespaces"

const (
	namespace = NamespacesPath + "/{namespace}"
	table     = namespace + "/tables/{table}"
	view      = namespace + "/views/{view}"

	post, del = http.MethodPost, http.MethodDelete
)

func newRule(effect Effect, kind Kind, name Naming, read string, response Response) Rule {
	return Rule{Effect: effect, Kind: kind, Name: name, Read: read, Response: response}
}

// operations has the mutations whose rules come from the prose of Iceberg's spec. The generator recognises them by
// their method and path. It derives the rules of newer operations, so this table need not follow the spec.
var operations = []Operation{
	{"createNamespace", post, NamespacesPath, newRule(Create, Namespace, InBody, namespace, Details)},
	{"dropNamespace", del, namespace, newRule(Drop, Namespace, InPath, namespace, NoDetails)},
	{"updateProperties", post, namespace + "/properties", newRule(SetProperties, Namespace, InPath, namespace, NoDetails)},

	{"createTable", post, namespace + "/tables", newRule(Create, Table, InBody, table, Loaded)},
	{"registerTable", post, namespace + "/register", newRule(Register, Table, InBody, table, Loaded)},
	{"updateTable", post, table, newRule(Commit, Table, InPath, table, Metadata)},
	{"commitTransaction", post, "/transactions/commit", newRule(Commit, Table, InChanges, table, NoDetails)},
	{"renameTable", post, "/tables/rename", newRule(Rename, Table, InSourceAndDestination, table, NoDetails)},
	{"dropTable", del, table, newRule(Drop, Table, InPath, table, NoDetails)},
	{"unregisterTable", post, table + "/unregister", newRule(Drop, Table, InPath, table, Details)},

	{"planTableScan", post, table + "/plan", newRule(Plan, Table, InPath, table, Details)},
	{"fetchScanTasks", post, table + "/tasks", newRule(Plan, Table, InPath, table, NoDetails)},
	{"cancelPlanning", del, table + "/plan/{plan-id}", newRule(Plan, Table, InPath, table, NoDetails)},

	{"createView", post, namespace + "/views", newRule(Create, View, InBody, view, Loaded)},
	{"registerView", post, namespace + "/register-view", newRule(Register, View, InBody, view, Loaded)},
	{"replaceView", post, view, newRule(Replace, View, InPath, view, Loaded)},
	{"renameView", post, "/views/rename", newRule(Rename, View, InSourceAndDestination, view, NoDetails)},
	{"dropView", del, view, newRule(Drop, View, InPath, view, NoDetails)},

	// These operations accept no key. The path of getToken has a version, but no prefix.
	{"getToken", post, "/oauth/tokens", Rule{Effect: NoChange}},
	{"reportMetrics", post, table + "/metrics", Rule{Effect: NoChange}},
	{"signRequest", post, table + "/sign", Rule{Effect: NoChange}},
}

// ByID returns the operation that has an operationId in Iceberg's spec. For a read, and for any other
// ID, it returns the zero value.
func ByID(id string) Operation {
	for _, op := range operations {
		if op.ID == id {
			return op
		}
	}
	return Operation{}
}

// Recognize returns the operation of Iceberg's spec that has a method and a path under any version or base path, and
// that base. For any other operation it returns false.
func Recognize(method, template string) (op Operation, base string, ok bool) {
	segments := strings.Split(template, "/")
	for _, op := range operations {
		start := max(len(segments)-strings.Count(op.Path, "/"), 0)
		base = strings.Join(segments[:start], "/")
		// Segments after the prefix, or a namespace in the base, make it another operation.
		splitAt, _ := SplitBase(base + NamespacesPath)
		if op.Method == method && splitAt == base && IsSamePath(template, base+op.Path) {
			return op, base, true
		}
	}
	return Operation{}, "", false
}

// Identify is for code without declared rules, such as the code that earlier releases have generated.
// It returns the keyed operation of Iceberg's spec that an operation of an application's spec stands for.
// The method and the end of the path template must be Iceberg's. The application may have changed the ID or
// the base path, but not both, because the operation may then belong to another API.
//
// For any other operation the result has no ID and the zero Rule. This includes the operations with
// NoChange: if an application gives them a key, their handlers have an effect that is unknown here.
func Identify(id, method, template string) Operation {
	unnamed := withoutNames(template)
	for i, op := range operations {
		base, hasSameEnd := strings.CutSuffix(unnamed, unnamedPaths[i])
		if op.Effect == NoChange || op.Method != method || !hasSameEnd {
			continue
		}
		hasSameBase := strings.HasSuffix(base, withoutNames(BasePath)) && strings.Contains(template, BasePath)
		if hasSameBase || strings.EqualFold(id, op.ID) {
			return op
		}
	}
	if _, afterPrefix, ok := strings.Cut(template, "/{prefix}"); ok {
		template = afterPrefix
	}
	return Operation{Method: method, Path: template}
}

// unnamedPaths has the path of each element of operations, without the names of its parameters.
var unnamedPaths = func() (paths []string) {
	for _, op := range operations {
		paths = append(paths, withoutNames(op.Path))
	}
	return paths
}()

var parameter = regexp.MustCompile(`\{[^{}/]+\}`)

// withoutNames returns a template with {} for each parameter. It uses no regular expression, because a server compares
// each of its operations with many others when it starts.
func withoutNames(template string) string {
	text := make([]byte, 0, 128) // with a constant size, it stays on the stack
	for {
		start, end := strings.IndexByte(template, '{'), strings.IndexByte(template, '}')
		if start < 0 || end < start {
			return string(append(text, template...))
		}
		text, template = append(append(text, template[:start]...), "{}"...), template[end+1:]
	}
}

// StandardID returns the ID of an operation in Iceberg's spec that makes the same kind of change, or an
// empty string. It is for the public functions of commitcheck, which take an ID instead of a Rule.
func (r Rule) StandardID() string {
	for _, op := range operations {
		if op.Effect == r.Effect && op.Kind == r.Kind && op.Name == r.Name {
			return op.ID
		}
	}
	return ""
}

// HasLoad reports whether the load of the operation's object is known. Its effect may be unknown. op may be nil.
func (op *Operation) HasLoad() bool { return op != nil && op.Read != "" }
