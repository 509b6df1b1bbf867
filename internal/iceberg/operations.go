package iceberg

import (
	"net/http"
	"regexp"
	"strings"
)

// Operation is an Iceberg REST operation and its rule.
type Operation struct {
	// ID is the operationId from the operations table. It is empty for any other operation,
	// including a copy under /v2.
	ID     string
	Method string
	// Path is the path template after the prefix.
	Path string
	Rule
}

// BasePath is the common start of the spec's path templates, including the prefix.
const BasePath = "/v1/{prefix}"

// NamespacesPath is the path for listing namespaces, relative to the prefix.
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

// operations lists the mutations whose rules come from the prose of the Iceberg spec. The generator
// recognizes them by method and path. It derives rules for newer operations, so this table need not
// track the spec.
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

// ByID returns the operation with the given Iceberg operationId. It returns the zero value for
// reads and unknown IDs.
func ByID(id string) Operation {
	for _, op := range operations {
		if op.ID == id {
			return op
		}
	}
	return Operation{}
}

// Recognize matches a method and path template to an Iceberg operation under any version or base
// path, and returns the operation and that base. It returns false for any other operation.
func Recognize(method, template string) (op Operation, base string, ok bool) {
	segments := strings.Split(template, "/")
	for _, op := range operations {
		start := max(len(segments)-strings.Count(op.Path, "/"), 0)
		base = strings.Join(segments[:start], "/")
		// Extra segments after the prefix, or a namespace in the base, make it a different
		// operation.
		splitAt, _ := SplitBase(base + NamespacesPath)
		if op.Method == method && splitAt == base && IsSamePath(template, base+op.Path) {
			return op, base, true
		}
	}
	return Operation{}, "", false
}

// Identify returns the keyed Iceberg operation that an application's operation corresponds to. It
// serves operations that declare no rule, such as those with extra path segments. The method
// and the end of the path template must match Iceberg's. The application may have changed the ID or
// the base path, but not both, since the operation might then belong to a non-Iceberg API.
//
// For any other operation, the result has no ID and the zero Rule. That includes NoChange
// operations: if an application gives them a key, their handlers must have some effect that is
// unknown here.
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

// unnamedPaths holds the path of each element of operations, with parameter names removed.
var unnamedPaths = func() (paths []string) {
	for _, op := range operations {
		paths = append(paths, withoutNames(op.Path))
	}
	return paths
}()

var parameter = regexp.MustCompile(`\{[^{}/]+\}`)

// withoutNames replaces each parameter in template with {}. It avoids a regular expression, because
// a server compares each of its operations with many others at startup.
func withoutNames(template string) string {
	return string(appendWithoutNames(make([]byte, 0, 128), template)) // a constant capacity keeps it on the stack
}

func appendWithoutNames(text []byte, template string) []byte {
	for {
		start, end := strings.IndexByte(template, '{'), strings.IndexByte(template, '}')
		if start < 0 || end < start {
			return append(text, template...)
		}
		text, template = append(append(text, template[:start]...), "{}"...), template[end+1:]
	}
}

// StandardID returns the ID of an Iceberg operation that makes the same kind of change, or "". It
// exists for commitcheck's functions, which take an ID rather than a Rule.
func (r Rule) StandardID() string {
	for _, op := range operations {
		if op.Effect == r.Effect && op.Kind == r.Kind && op.Name == r.Name {
			return op.ID
		}
	}
	return ""
}

// HasLoad reports whether there is a known way to load the operation's object, even if the effect
// is unknown. op may be nil.
func (op *Operation) HasLoad() bool { return op != nil && op.Read != "" }
