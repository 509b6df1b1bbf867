package keys

import (
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// subject is the namespace, table or view that a mutation targets. Events modify it as another
// client would.
type subject interface {
	path() string
	createRequest(properties map[string]string) rest.Request
	setRequest(properties map[string]string) rest.Request
	removeRequest(property string) rest.Request
	dropRequest() rest.Request
}

// otherClientProperty is a property that only another client sets.
const otherClientProperty = rest.CounterProperty

// otherClientProperties returns the properties that another client sets. Executing an update again
// would overwrite one of them.
func otherClientProperties(value string) map[string]string {
	return map[string]string{"conform.step": "rival", otherClientProperty: value}
}

// namespaceName is a namespace as a subject.
type namespaceName string

func (n namespaceName) path() string { return rest.NamespacePath(string(n)) }

func (n namespaceName) createRequest(properties map[string]string) rest.Request {
	return rest.CreateNamespaceRequest(string(n), properties)
}

func (n namespaceName) setRequest(properties map[string]string) rest.Request {
	return rest.Post(n.path()+"/properties", map[string]any{"updates": properties})
}

func (n namespaceName) removeRequest(property string) rest.Request {
	return rest.Post(n.path()+"/properties", map[string]any{"removals": []string{property}})
}

func (n namespaceName) dropRequest() rest.Request { return rest.DeleteRequest(n.path()) }

func (o object) createRequest(properties map[string]string) rest.Request {
	q := o.kind.CreateRequest(o.namespace, o.name)
	rest.AsObject(q.Body)["properties"] = properties
	return q
}

func (o object) setRequest(properties map[string]string) rest.Request {
	return o.blindCommit(map[string]any{"action": "set-properties", "updates": properties})
}

func (o object) removeRequest(property string) rest.Request {
	return o.blindCommit(map[string]any{"action": "remove-properties", "removals": []string{property}})
}

func (o object) dropRequest() rest.Request { return o.kind.DropRequest(o.namespace, o.name) }

// blindCommit returns a commit without requirements, which therefore also applies to a new object
// with o's name.
func (o object) blindCommit(update map[string]any) rest.Request {
	return rest.Post(o.path(), map[string]any{"identifier": o.identifier(), "requirements": []any{}, "updates": []any{update}})
}

// onNamespace returns a mutation of a namespace.
func (r *caseRun) onNamespace(q rest.Request, name string) mutation {
	return mutation{request: q, state: r.namespaceStateReader(name), subject: namespaceName(name)}
}

// onObject returns a mutation of a table or view.
func (r *caseRun) onObject(q rest.Request, o object) mutation {
	return mutation{request: q, state: r.stateReader(o), subject: o}
}
