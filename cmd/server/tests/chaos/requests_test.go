package chaos

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/http"
	"strings"
	"time"

	"github.com/google/uuid"
)

// request is the HTTP request of a mutation.
type request struct {
	Method, Path, Body string
}

// markProperty is the property with the mark of the last mutation.
const markProperty = "chaos.mark"

const schema = `{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","type":"long","required":true}]}`

// split splits the name of a table or view at the dot. The name of a namespace has no dot.
func split(object string) (namespace, name string) {
	namespace, name, _ = strings.Cut(object, ".")
	return namespace, name
}

func tablePath(object string) string {
	namespace, name := split(object)
	return "/v1/namespaces/" + namespace + "/tables/" + name
}

func viewPath(object string) string {
	namespace, name := split(object)
	return "/v1/namespaces/" + namespace + "/views/" + name
}

func identifier(object string) string {
	namespace, name := split(object)
	return fmt.Sprintf(`{"namespace":[%q],"name":%q}`, namespace, name)
}

// stagedCreation is the body of a commit that creates a table. The arguments are UUID, schema,
// location and properties.
const stagedCreation = `{"requirements":[{"type":"assert-create"}],"updates":[
	{"action":"assign-uuid","uuid":%q},{"action":"upgrade-format-version","format-version":2},
	{"action":"add-schema","schema":%s},{"action":"set-current-schema","schema-id":-1},
	{"action":"add-spec","spec":{"spec-id":0,"fields":[]}},{"action":"set-default-spec","spec-id":-1},
	{"action":"add-sort-order","sort-order":{"order-id":0,"fields":[]}},{"action":"set-default-sort-order","sort-order-id":-1},
	{"action":"set-location","location":"file://%s/staged/%s"},{"action":"set-properties","updates":%s}]}`

// requestOf returns the request of a step, and its expected effect. The request does not depend on the
// state of a table.
func (s step) requestOf(mark, warehouse string) (request, effect) {
	namespace, name := split(s.Object)
	properties := fmt.Sprintf(`{%q:%q}`, markProperty, mark)
	if s.Operation == "createTable" || s.Staged {
		// A short metadata log keeps the files small.
		properties = fmt.Sprintf(`{%q:%q,"write.metadata.previous-versions-max":"20"}`, markProperty, mark)
	}
	set := fmt.Sprintf(`{"action":"set-properties","updates":%s}`, properties)
	if s.Staged {
		return post(tablePath(s.Object), stagedCreation, uuid.NewSHA1(uuid.NameSpaceURL, []byte(mark)), schema, warehouse, name, properties),
			effect{creates, s.Object}
	}
	switch s.Operation {
	case "createNamespace":
		return post("/v1/namespaces", `{"namespace":[%q],"properties":%s}`, s.Object, properties), effect{creates, s.Object}
	case "updateProperties":
		return post("/v1/namespaces/"+s.Object+"/properties", `{"updates":%s}`, properties), effect{changes, s.Object}
	case "dropNamespace":
		return request{http.MethodDelete, "/v1/namespaces/" + s.Object, ""}, effect{drops, s.Object}
	case "createTable":
		return post("/v1/namespaces/"+namespace+"/tables", `{"name":%q,"schema":%s,"properties":%s}`,
			name, schema, properties), effect{creates, s.Object}
	case "updateTable":
		return post(tablePath(s.Object), `{"requirements":[],"updates":[%s]}`, set), effect{changes, s.Object}
	case "renameTable":
		return post("/v1/tables/rename", `{"source":%s,"destination":%s}`, identifier(s.Object), identifier(s.To)), effect{renames, s.To}
	case "dropTable":
		return request{http.MethodDelete, tablePath(s.Object), ""}, effect{drops, s.Object}
	case "createView":
		return post("/v1/namespaces/"+namespace+"/views", `{"name":%q,"schema":%s,"view-version":%s,"properties":%s}`,
			name, schema, viewVersion(1, mark), properties), effect{creates, s.Object}
	case "replaceView":
		return post(viewPath(s.Object), `{"requirements":[],"updates":[%s,{"action":"add-view-version","view-version":%s},`+
			`{"action":"set-current-view-version","view-version-id":-1}]}`, set, viewVersion(s.Number, mark)), effect{changes, s.Object}
	case "renameView":
		return post("/v1/views/rename", `{"source":%s,"destination":%s}`, identifier(s.Object), identifier(s.To)), effect{renames, s.To}
	case "dropView":
		return request{http.MethodDelete, viewPath(s.Object), ""}, effect{drops, s.Object}
	}
	panic("no request for " + s.Operation)
}

func post(path, format string, args ...any) request {
	return request{http.MethodPost, path, fmt.Sprintf(format, args...)}
}

func viewVersion(id int, mark string) string {
	return fmt.Sprintf(`{"version-id":%d,"schema-id":0,"timestamp-ms":%d,"summary":{"engine":"chaos"},"default-namespace":[%q],`+
		`"representations":[{"type":"sql","sql":"select '%s'","dialect":"spark"}]}`, id, time.Now().UnixMilli(), common, mark)
}

// tableState has the fields of the table metadata that a commit needs.
type tableState struct {
	UUID      string          `json:"table-uuid"`
	Sequence  int64           `json:"last-sequence-number"`
	Current   *int64          `json:"current-snapshot-id"`
	Snapshots []tableSnapshot `json:"snapshots"`
}

type tableSnapshot struct {
	ID     int64  `json:"snapshot-id"`
	Parent *int64 `json:"parent-snapshot-id"`
}

// keptSnapshots is the number of snapshots after which a commit removes old snapshots.
const keptSnapshots = 8

const noSnapshot = -1

// current returns the current snapshot ID. Files without a snapshot have null or -1.
func (m *tableState) current() int64 {
	if m.Current == nil {
		return noSnapshot
	}
	return *m.Current
}

// expired returns the snapshots to remove.
func (m *tableState) expired() (old []int64) {
	if len(m.Snapshots) < keptSnapshots {
		return nil
	}
	for _, s := range m.Snapshots {
		if s.ID != m.current() {
			old = append(old, s.ID)
		}
	}
	return old
}

// commitOf returns the body of a commit that appends a snapshot to a table in the state m. The server
// must refuse the commit if the table has changed.
func commitOf(object string, m *tableState, mark string) string {
	current, parent := "null", ""
	if base := m.current(); base != noSnapshot {
		current = fmt.Sprint(base)
		parent = fmt.Sprintf(`"parent-snapshot-id":%d,`, base)
	}
	id := snapshotID(mark)
	updates := []string{
		fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%d,%s"sequence-number":%d,"timestamp-ms":%d,`+
			`"manifest-list":"file:/chaos/%s.avro","summary":{"operation":"append",%q:%q},"schema-id":0}}`,
			id, parent, m.Sequence+1, time.Now().Add(slowestClock).UnixMilli(), mark, markProperty, mark),
		fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%d}`, id),
		fmt.Sprintf(`{"action":"set-properties","updates":{%q:%q}}`, markProperty, mark),
	}
	if old := m.expired(); len(old) > 0 {
		text, err := json.Marshal(old)
		if err != nil {
			panic(err) // impossible for numbers
		}
		updates = append(updates, fmt.Sprintf(`{"action":"remove-snapshots","snapshot-ids":%s}`, text))
	}
	return fmt.Sprintf(`{"identifier":%s,"requirements":[{"type":"assert-table-uuid","uuid":%q},`+
		`{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":%s}],"updates":[%s]}`,
		identifier(object), m.UUID, current, strings.Join(updates, ","))
}

// snapshotID returns the same ID for the same mark, because a retry must have an equal body.
func snapshotID(mark string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(mark)) // it never fails
	return int64(h.Sum64() >> 1)
}
