package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// columns are the columns of new tables and views.
const columns = `{"id":1,"name":"id","type":"long","required":true},{"id":2,"name":"text","type":"string","required":false},` +
	`{"id":3,"name":"n","type":"int","required":false}`

const defaultFormat = 2

// object is a table, a view, or a namespace whose name collides with one. It need not exist on the
// server.
type object struct {
	kind            rest.Kind
	namespace, name string
	// first and metadata come from the first and the latest response passed to update.
	first, metadata jsonObject
	file            string // the last metadata-location
	response        []byte // the latest body passed to update
}

func head(path string) rest.Request { return rest.Request{Method: http.MethodHead, Path: path} }

func withQuery(q rest.Request, query string) rest.Request {
	q.Query = query
	return q
}

// kindName returns "Table" or "View", as in operationIds and error types.
func kindName(k rest.Kind) string { return strings.ToUpper(string(k[:1])) + string(k[1:]) }

func otherKind(k rest.Kind) rest.Kind {
	if k == rest.Tables {
		return rest.Views
	}
	return rest.Tables
}

func commitOperation(k rest.Kind) string {
	if k == rest.Tables {
		return "updateTable"
	}
	return "replaceView"
}

func (o *object) path() string {
	if o.kind == namespaceKind {
		return rest.NamespacePath(o.fullName())
	}
	return o.kind.Path(o.namespace) + "/" + rest.EscapeName(o.name)
}

func (o *object) identifier() jsonObject {
	return jsonObject{"namespace": rest.SplitNamespace(o.namespace), "name": o.name}
}

// sibling returns an object with the given kind and name in o's namespace.
func (o *object) sibling(k rest.Kind, name string) *object {
	return &object{kind: k, namespace: o.namespace, name: name}
}

// identity returns a pattern that matches metadata with o's UUID.
func (o *object) identity() string {
	return o.expand(fmt.Sprintf(`{"%s-uuid":"${%[1]s-uuid}"}`, o.kind))
}

// createRequest returns a request that creates o. The JSON fields in changes override those of the
// default request, and null removes a field.
func (o *object) createRequest(changes string) rest.Request {
	body := jsonObject{"name": o.name, "schema": parse(`{"type":"struct","schema-id":0,"fields":[` + columns + `]}`)}
	if o.kind == rest.Views {
		body["view-version"], body["properties"] = rest.ViewVersion(1, o.namespace, "select 1"), jsonObject{"conform.old": "1"}
	} else {
		body["stage-create"], body["properties"] = false, jsonObject{"conform.old": "1", "format-version": strconv.Itoa(defaultFormat)}
	}
	maps.Copy(body, rest.AsObject(parse("{"+changes+"}")))
	maps.DeleteFunc(body, func(_ string, value any) bool { return value == nil })
	return rest.Post(o.kind.Path(o.namespace), body)
}

func (o *object) dropRequest() rest.Request {
	return o.kind.DropRequest(o.namespace, rest.EscapeName(o.name))
}

func (o *object) renameRequest(to *object) rest.Request {
	return rest.Post("/"+string(o.kind)+"s/rename", jsonObject{"source": o.identifier(), "destination": to.identifier()})
}

func (o *object) registerRequest(file string) rest.Request {
	return rest.RegisterRequest(o.kind, o.namespace, o.name, file)
}

// commitBody returns the body of a commit. The arguments are comma-separated JSON array elements,
// and may use the variables that expand substitutes.
func (o *object) commitBody(requirements, updates string) jsonObject {
	parsed := parse(o.expand("[" + updates + "]"))
	o.adaptSnapshots(rest.AsList(parsed))
	return jsonObject{"identifier": o.identifier(), "requirements": parse(o.expand("[" + requirements + "]")), "updates": parsed}
}

func (o *object) commitRequest(requirements, updates string) rest.Request {
	return rest.Post(o.path(), o.commitBody(requirements, updates))
}

// expand substitutes server-assigned values, such as IDs and locations, into JSON text. ${NAME} is
// a field of the latest metadata, and ${first:NAME} is a field of the first. ${now} is a timestamp
// based on the server's clock if the metadata has one, and on the local clock otherwise.
func (o *object) expand(text string) string {
	return os.Expand(text, func(variable string) string {
		name, isFirst := strings.CutPrefix(variable, "first:")
		value := o.metadata[name]
		if isFirst {
			value = o.first[name]
		}
		switch name {
		case "now":
			return fmt.Sprint(cmp.Or(asInt(o.metadata["last-updated-ms"]), time.Now().UnixMilli()) + 1)
		case "location", "table-uuid", "view-uuid":
			quoted := encode(strings.TrimRight(fmt.Sprint(value), "/"))
			return quoted[1 : len(quoted)-1]
		}
		return fmt.Sprint(asInt(value))
	})
}

// update stores and returns the metadata in a response. It adds synthetic fields such as
// current-schema, so that patterns don't depend on server-assigned IDs.
func (o *object) update(got rest.Response) jsonObject {
	m, body := jsonObject{}, bodyOf(got)
	maps.Copy(m, rest.AsObject(body["metadata"]))
	resolve := func(name, list, idField string, id any) {
		for _, element := range rest.AsList(m[list]) {
			if id != nil && encode(rest.AsObject(element)[idField]) == encode(id) {
				m[name] = element
			}
		}
	}
	resolve("current-schema", "schemas", "schema-id", m["current-schema-id"])
	resolve("default-spec", "partition-specs", "spec-id", m["default-spec-id"])
	resolve("default-sort-order", "sort-orders", "order-id", m["default-sort-order-id"])
	resolve("current-version", "versions", "version-id", m["current-version-id"])
	resolve("current-schema", "schemas", "schema-id", rest.AsObject(m["current-version"])["schema-id"])
	if o.first == nil {
		o.first = m
	}
	o.metadata, o.response = m, got.Body
	o.file, _ = body["metadata-location"].(string)
	return m
}

// newNamespace creates a namespace and returns its name.
func (r *caseRun) newNamespace() string {
	name := r.NewNamespaceName()
	r.prepare(rest.CreateNamespaceRequest(name, nil))
	return name
}

// newName returns a table or view that does not exist, in a new namespace.
func (r *caseRun) newName(k rest.Kind) *object {
	return &object{kind: k, namespace: r.newNamespace(), name: "one"}
}

// create creates o and returns it.
func (r *caseRun) create(o *object) *object {
	o.update(r.prepare(o.createRequest("")))
	return o
}

// newObject creates a table or view in a new namespace.
func (r *caseRun) newObject(k rest.Kind) *object { return r.create(r.newName(k)) }

// load returns the metadata of an object that must exist.
func (r *caseRun) load(o *object) jsonObject { return o.update(r.succeed(rest.Get(o.path()))) }

// expectStored fails the case unless the object exists and its metadata matches the pattern.
func (r *caseRun) expectStored(o *object, pattern any) {
	got := r.send(rest.Get(o.path()))
	if got.Status == http.StatusNotFound {
		r.end(runner.LostData.Failf("%s %q could no longer be loaded: %v", o.kind, o.name, got).Wantf("200"))
	}
	r.expectPattern(runner.LostData, "after reloading the "+string(o.kind), o.update(r.expectSuccess(rest.Get(o.path()), got)), pattern)
	r.expectFormat(o)
}

// expectApplied fails the case unless both the response and the stored metadata match the pattern.
func (r *caseRun) expectApplied(o *object, got rest.Response, pattern any) {
	returned := o.update(got)
	r.expectStored(o, pattern) // first, because this failure is worse
	r.inspect(got)
	r.expectContent("in the response's metadata", returned, pattern)
	r.inspected = nil // later expectations are about the loaded metadata
}

// expectAbsent fails the case if the resource at path can be loaded. Other cases check the error
// status.
func (r *caseRun) expectAbsent(path, when string) {
	if r.send(rest.Get(path)).OK() {
		r.end(runner.Failf("%s could be loaded %s", path, when).Wantf("404"))
	}
}

// watch loads the objects and returns a function that reloads them and describes the first
// difference, or returns "" if there is none.
func (r *caseRun) watch(objects ...*object) func() string {
	read := func() jsonObject {
		state := jsonObject{}
		for _, o := range objects {
			if got := r.send(rest.Get(o.path())); got.OK() {
				state[o.name] = stableFields(rest.AsObject(bodyOf(got)["metadata"]))
			} else if !got.Refused() {
				state[o.name] = fmt.Sprintf("unreadable (%d)", got.Status)
			}
		}
		return state
	}
	before := read()
	return func() string {
		after := read()
		for _, o := range objects {
			label := fmt.Sprintf("%s %q", o.kind, o.name)
			switch d := rest.JSONDifference("/metadata", before[o.name], after[o.name]); {
			case d == "":
			case before[o.name] == nil:
				return label + " was created"
			case after[o.name] == nil:
				return label + " could no longer be loaded"
			default:
				return label + ", " + d
			}
		}
		return ""
	}
}

// stableFields strips the parts of metadata that a server may change on its own.
func stableFields(metadata jsonObject) jsonObject {
	delete(metadata, "last-updated-ms")
	delete(metadata, "metadata-log")
	maps.DeleteFunc(rest.AsObject(metadata["properties"]), func(name string, _ any) bool { return !strings.HasPrefix(name, "conform.") })
	return metadata
}
