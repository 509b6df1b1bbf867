package workload

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"
)

// Request is the HTTP request for a mutation.
type Request struct {
	Method, Path, Body string
}

// MarkProperty is the property that identifies the last mutation applied to an object.
const MarkProperty = "chaos.mark"

// Schema is the schema of all tables and views.
const Schema = `{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","type":"long","required":true}]}`

// Split splits a table or view name into its namespace and name. Namespace names contain no dots.
func Split(object string) (namespace, name string) {
	namespace, name, _ = strings.Cut(object, ".")
	return namespace, name
}

// Requests builds the HTTP requests for steps.
type Requests struct {
	// Prefix is an optional prefix for every namespace name. Dots in it separate levels.
	Prefix string
	// Warehouse is the location under which staged tables are created.
	Warehouse string
	// Skew is added to snapshot timestamps, which must not be ahead of any node's clock.
	Skew time.Duration
}

// NamespacePath returns the path of a namespace.
func (b Requests) NamespacePath(namespace string) string {
	return "/v1/namespaces/" + strings.ReplaceAll(url.PathEscape(b.Prefix+namespace), ".", "%1F")
}

// TablePath returns the path of a table.
func (b Requests) TablePath(object string) string {
	namespace, name := Split(object)
	return b.NamespacePath(namespace) + "/tables/" + name
}

// ViewPath returns the path of a view.
func (b Requests) ViewPath(object string) string {
	namespace, name := Split(object)
	return b.NamespacePath(namespace) + "/views/" + name
}

// levels returns a namespace as JSON.
func (b Requests) levels(namespace string) []byte {
	text, _ := json.Marshal(strings.Split(b.Prefix+namespace, ".")) // can't fail for strings
	return text
}

func (b Requests) identifier(object string) string {
	namespace, name := Split(object)
	return fmt.Sprintf(`{"namespace":%s,"name":%q}`, b.levels(namespace), name)
}

// stagedCreation is the body of a commit that creates a table. The arguments are UUID, schema,
// location and properties.
const stagedCreation = `{"requirements":[{"type":"assert-create"}],"updates":[
	{"action":"assign-uuid","uuid":%q},{"action":"upgrade-format-version","format-version":2},
	{"action":"add-schema","schema":%s},{"action":"set-current-schema","schema-id":-1},
	{"action":"add-spec","spec":{"spec-id":0,"fields":[]}},{"action":"set-default-spec","spec-id":-1},
	{"action":"add-sort-order","sort-order":{"order-id":0,"fields":[]}},{"action":"set-default-sort-order","sort-order-id":-1},
	{"action":"set-location","location":%q},{"action":"set-properties","updates":%s}]}`

// Of returns the request for a single-object step that doesn't depend on a table's current state.
func (b Requests) Of(s Step, mark string) Request {
	namespace, name := Split(s.Object)
	properties := fmt.Sprintf(`{%q:%q}`, MarkProperty, mark)
	if s.Operation == "createTable" || s.Staged {
		// A short metadata log keeps the files small.
		properties = fmt.Sprintf(`{%q:%q,"write.metadata.previous-versions-max":"20"}`, MarkProperty, mark)
	}
	set := fmt.Sprintf(`{"action":"set-properties","updates":%s}`, properties)
	if s.Staged {
		return Post(b.TablePath(s.Object), stagedCreation, uuid.NewSHA1(uuid.NameSpaceURL, []byte(mark)), Schema, b.Warehouse+"/staged/"+name, properties)
	}
	switch s.Operation {
	case "createNamespace":
		return Post("/v1/namespaces", `{"namespace":%s,"properties":%s}`, b.levels(s.Object), properties)
	case "updateProperties":
		return Post(b.NamespacePath(s.Object)+"/properties", `{"updates":%s}`, properties)
	case "dropNamespace":
		return Request{http.MethodDelete, b.NamespacePath(s.Object), ""}
	case "createTable":
		return Post(b.NamespacePath(namespace)+"/tables", `{"name":%q,"stage-create":false,"schema":%s,"properties":%s}`,
			name, Schema, properties)
	case "updateTable":
		return Post(b.TablePath(s.Object), `{"requirements":[],"updates":[%s]}`, set)
	case "renameTable":
		return Post("/v1/tables/rename", `{"source":%s,"destination":%s}`, b.identifier(s.Object), b.identifier(s.To))
	case "dropTable":
		return Request{http.MethodDelete, b.TablePath(s.Object), ""}
	case "createView":
		return Post(b.NamespacePath(namespace)+"/views", `{"name":%q,"schema":%s,"view-version":%s,"properties":%s}`,
			name, Schema, viewVersion(1, mark), properties)
	case "replaceView":
		return Post(b.ViewPath(s.Object), `{"requirements":[],"updates":[%s,{"action":"add-view-version","view-version":%s},`+
			`{"action":"set-current-view-version","view-version-id":-1}]}`, set, viewVersion(s.Number, mark))
	case "renameView":
		return Post("/v1/views/rename", `{"source":%s,"destination":%s}`, b.identifier(s.Object), b.identifier(s.To))
	case "dropView":
		return Request{http.MethodDelete, b.ViewPath(s.Object), ""}
	}
	panic("no request for " + s.Operation)
}

// Post returns a POST request with a formatted body.
func Post(path, format string, args ...any) Request {
	return Request{http.MethodPost, path, fmt.Sprintf(format, args...)}
}

func viewVersion(id int, mark string) string {
	return fmt.Sprintf(`{"version-id":%d,"schema-id":0,"timestamp-ms":%d,"summary":{"engine":"chaos"},"default-namespace":[%q],`+
		`"representations":[{"type":"sql","sql":"select '%s'","dialect":"spark"}]}`, id, time.Now().UnixMilli(), Common, mark)
}

// TableState holds the table metadata fields that are needed to build a commit.
type TableState struct {
	UUID      string     `json:"table-uuid"`
	Location  string     `json:"location"`
	Sequence  int64      `json:"last-sequence-number"`
	Current   *int64     `json:"current-snapshot-id"`
	Snapshots []Snapshot `json:"snapshots"`
}

// Snapshot is a snapshot of a table.
type Snapshot struct {
	ID     int64  `json:"snapshot-id"`
	Parent *int64 `json:"parent-snapshot-id"`
}

// keptSnapshots is the snapshot count at which a commit also expires the old snapshots.
const keptSnapshots = 8

// NoSnapshot is the current snapshot ID of a table without snapshots.
const NoSnapshot = -1

// CurrentID returns the current snapshot ID, or NoSnapshot if there is none, which metadata
// represents as null or -1.
func (m *TableState) CurrentID() int64 {
	if m.Current == nil {
		return NoSnapshot
	}
	return *m.Current
}

// expired returns the snapshots to remove.
func (m *TableState) expired() (old []int64) {
	if len(m.Snapshots) < keptSnapshots {
		return nil
	}
	for _, s := range m.Snapshots {
		if s.ID != m.CurrentID() {
			old = append(old, s.ID)
		}
	}
	return old
}

// Append returns the body of a commit that appends a snapshot to a table whose state is m. The
// server must reject it if the table's UUID or main branch has since changed.
func (b Requests) Append(object string, m *TableState, mark string) string {
	current, parent := "null", ""
	if base := m.CurrentID(); base != NoSnapshot {
		current = fmt.Sprint(base)
		parent = fmt.Sprintf(`"parent-snapshot-id":%d,`, base)
	}
	id := SnapshotID(mark)
	updates := []string{
		fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%d,%s"sequence-number":%d,"timestamp-ms":%d,`+
			`"manifest-list":%q,"summary":{"operation":"append",%q:%q},"schema-id":0}}`,
			id, parent, m.Sequence+1, time.Now().Add(b.Skew).UnixMilli(), m.Location+"/metadata/"+mark+".avro", MarkProperty, mark),
		fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%d}`, id),
		fmt.Sprintf(`{"action":"set-properties","updates":{%q:%q}}`, MarkProperty, mark),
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
		b.identifier(object), m.UUID, current, strings.Join(updates, ","))
}

// SnapshotID derives a snapshot ID from a mark. It is deterministic because a retry must have the
// same body.
func SnapshotID(mark string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(mark)) // it never fails
	return int64(h.Sum64() >> 1)
}
