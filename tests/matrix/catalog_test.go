package matrix

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// catalog models an ordinary Iceberg catalog. It checks requirements but is unaware of keys and
// retries.
type catalog struct {
	objects map[string]*object // by name; a cell has only one kind of object
	created int
	// history records every mutation that a request applied.
	history []application
	// stopsHalfway makes the next transaction fail after its first table.
	stopsHalfway bool
}

func (c *catalog) clone() catalog {
	copied := *c
	copied.objects, copied.history = map[string]*object{}, slices.Clone(c.history)
	for name, o := range c.objects {
		copied.objects[name] = o.clone()
	}
	return copied
}

type application struct {
	uuid      string
	hasEffect bool // false if the object was already in the requested state
}

// call is a routed request.
type call struct {
	route     *route
	name      string // name of the object in the path
	token     string
	body      []byte
	requestID string // see requestIDHeader
}

// reply is a catalog response. The zero value means that the handler wrote nothing.
type reply struct {
	status     int
	body       string
	errorType  string
	retryAfter bool
}

// catalogErrorMessage is the message in every catalog error.
const catalogErrorMessage = "refused"

func errorReply(status int, errorType string) reply {
	return reply{status: status, errorType: errorType, body: fmt.Sprintf(`{"error":{"code":%d,"type":"%s","message":"%s"}}`, status, errorType, catalogErrorMessage)}
}

func success(fields string) reply { return reply{status: 200, body: "{" + fields + "}"} }

var (
	serviceFailure = errorReply(500, "ServiceFailureException")
	noContent      = reply{status: 204}
	conflict       = errorReply(409, "CommitFailedException")
	alreadyExists  = errorReply(409, "AlreadyExistsException")
	notFound       = map[kind]reply{
		tables: errorReply(404, "NoSuchTableException"), views: errorReply(404, "NoSuchViewException"), namespaces: errorReply(404, "NoSuchNamespaceException"),
		indexes: errorReply(404, "NoSuchIndexException"),
	}
)

type route struct {
	method, path string
	kind         kind
	serve        func(*catalog, call) reply
}

const inNamespace = "/v1/{prefix}/namespaces/{namespace}"

var routes = map[string]*route{
	"getConfig":         {"GET", "/v1/config", "", func(*catalog, call) reply { return success(`"defaults":{},"overrides":{}`) }},
	"createNamespace":   {"POST", "/v1/{prefix}/namespaces", namespaces, (*catalog).create},
	"loadNamespace":     {"GET", inNamespace, namespaces, (*catalog).load},
	"dropNamespace":     {"DELETE", inNamespace, namespaces, (*catalog).drop},
	"updateProperties":  {"POST", inNamespace + "/properties", namespaces, (*catalog).updateProperties},
	"createTable":       {"POST", inNamespace + "/tables", tables, (*catalog).create},
	"registerTable":     {"POST", inNamespace + "/register", tables, (*catalog).create},
	"loadTable":         {"GET", inNamespace + "/tables/{name}", tables, (*catalog).load},
	"updateTable":       {"POST", inNamespace + "/tables/{name}", tables, (*catalog).update},
	"dropTable":         {"DELETE", inNamespace + "/tables/{name}", tables, (*catalog).drop},
	"unregisterTable":   {"POST", inNamespace + "/tables/{name}/unregister", tables, (*catalog).drop},
	"renameTable":       {"POST", "/v1/{prefix}/tables/rename", tables, (*catalog).rename},
	"commitTransaction": {"POST", "/v1/{prefix}/transactions/commit", tables, (*catalog).transact},
	"createView":        {"POST", inNamespace + "/views", views, (*catalog).create},
	"registerView":      {"POST", inNamespace + "/register-view", views, (*catalog).create},
	"loadView":          {"GET", inNamespace + "/views/{name}", views, (*catalog).load},
	"replaceView":       {"POST", inNamespace + "/views/{name}", views, (*catalog).update},
	"dropView":          {"DELETE", inNamespace + "/views/{name}", views, (*catalog).drop},
	"renameView":        {"POST", "/v1/{prefix}/views/rename", views, (*catalog).rename},
	"createIndex":       {"POST", inNamespace + "/indexes", indexes, (*catalog).create},
	"loadIndex":         {"GET", inNamespace + "/indexes/{name}", indexes, (*catalog).load},
	"updateIndex":       {"POST", inNamespace + "/indexes/{name}", indexes, (*catalog).update},
	"dropIndex":         {"DELETE", inNamespace + "/indexes/{name}", indexes, (*catalog).drop},
	"putTable":          {"PUT", inNamespace + "/tables/{name}", tables, (*catalog).act},
	"patchTable":        {"PATCH", inNamespace + "/tables/{name}", tables, (*catalog).act},
	"compactTable":      {"POST", inNamespace + "/tables/{name}/compact", tables, (*catalog).act},
}

func fromJSON[T any](text []byte) (value T) {
	if err := json.Unmarshal(text, &value); err != nil {
		panic(err)
	}
	return value
}

func (c *catalog) newObject(k kind) *object {
	c.created++
	o := &object{
		kind: k, uuid: fmt.Sprintf("00000000-0000-4000-8000-%012d", c.created), times: []int64{now()},
		properties: map[string]string{}, schemas: []json.RawMessage{[]byte(emptySchema)},
	}
	switch k {
	case views, indexes:
		o.versions = []json.RawMessage{[]byte(viewVersion(1, "SELECT 0"))}
	case namespaces:
		o.properties["location"] = warehouse
	}
	return o
}

const credentials = `,"storage-credentials":[{"prefix":"s3://","config":{"s3.secret-access-key":"` + storageSecret + `"}}]`

func (c *catalog) load(in call) reply {
	switch o := c.objects[in.name]; {
	case in.route.kind == namespaces && in.name == "n": // the namespace that contains all tables and views
		return success(`"namespace":["n"],"properties":{}`)
	case o == nil || o.kind != in.route.kind:
		return notFound[in.route.kind]
	case o.kind == namespaces:
		return success(fmt.Sprintf(`"namespace":[%q],"properties":%s`, in.name, toJSON(o.properties)))
	case o.kind == views, o.kind == indexes:
		return success(o.fields())
	default:
		return success(o.fields() + credentials)
	}
}

func (c *catalog) create(in call) reply {
	body := fromJSON[struct {
		Name       string
		Namespace  []string
		Properties map[string]string
		Staged     bool            `json:"stage-create"`
		File       string          `json:"metadata-location"`
		Version    json.RawMessage `json:"view-version"`
	}](in.body)
	if in.name = body.Name; in.route.kind == namespaces {
		in.name = body.Namespace[0]
	}
	if c.objects[in.name] != nil {
		return alreadyExists
	}
	o := c.newObject(in.route.kind)
	maps.Copy(o.properties, body.Properties)
	if o.registered = body.File; body.File != "" {
		o.times[0] -= 24 * 60 * 60 * 1000
	}
	if body.Version != nil {
		o.versions[0] = body.Version
	}
	c.history = append(c.history, application{o.uuid, !body.Staged})
	if body.Staged {
		return success(`"metadata":` + o.metadata() + credentials)
	}
	c.objects[in.name] = o
	return c.load(in)
}

func (c *catalog) drop(in call) reply {
	o := c.objects[in.name]
	if o == nil {
		return notFound[in.route.kind]
	}
	delete(c.objects, in.name)
	c.history = append(c.history, application{o.uuid, true})
	if in.route.method == "POST" {
		return success(o.fields())
	}
	return noContent
}

// act handles operations that aren't in the Iceberg spec. Every run modifies the table and returns
// it.
func (c *catalog) act(in call) reply {
	o := c.objects[in.name]
	if o == nil {
		return notFound[tables]
	}
	o.appendFile()
	c.history = append(c.history, application{o.uuid, true})
	return c.load(in)
}

func (c *catalog) rename(in call) reply {
	body := fromJSON[struct{ Source, Destination struct{ Name string } }](in.body)
	o := c.objects[body.Source.Name]
	switch {
	case o == nil:
		return notFound[in.route.kind]
	case c.objects[body.Destination.Name] != nil:
		return alreadyExists
	}
	delete(c.objects, body.Source.Name)
	c.objects[body.Destination.Name] = o
	c.history = append(c.history, application{o.uuid, true})
	return noContent
}

func (c *catalog) updateProperties(in call) reply {
	o := c.objects[in.name]
	if o == nil {
		return notFound[namespaces]
	}
	before, updates := maps.Clone(o.properties), fromJSON[struct{ Updates map[string]string }](in.body).Updates
	maps.Copy(o.properties, updates)
	c.history = append(c.history, application{o.uuid, !maps.Equal(before, o.properties)})
	return success(fmt.Sprintf(`"updated":%s,"removed":[]`, toJSON(slices.Sorted(maps.Keys(updates)))))
}
