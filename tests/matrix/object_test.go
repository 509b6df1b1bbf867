package matrix

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// warehouse appears in every response that requires read permission, so it reveals leaks.
	warehouse = "s3://lake/"
	// storageSecret is the credential that the catalog vends.
	storageSecret = "vended-secret"
	// clientFile is the data file that the client adds. It doubles as the manifest list's name.
	clientFile = "s3://files/client.avro"
)

// kind is the path segment of a kind of object.
type kind string

const (
	tables     kind = "tables"
	views      kind = "views"
	namespaces kind = "namespaces"
	// indexes aren't in the Iceberg spec. They are versioned like views, and their metadata also
	// contains a table UUID.
	indexes kind = "indexes"
)

// object is a table, a view or a namespace.
type object struct {
	kind       kind
	uuid       string
	registered string  // the first metadata file, if the object was registered
	times      []int64 // timestamp of each version, in milliseconds
	properties map[string]string
	schemas    []json.RawMessage // the last one is current
	versions   []json.RawMessage // view versions; the last one is current
	snapshots  []snapshot
	main       int64 // 0 if the table is empty
	sequence   int64
}

type snapshot struct {
	ID       int64  `json:"snapshot-id"`
	Parent   int64  `json:"parent-snapshot-id"`
	Sequence int64  `json:"sequence-number"`
	Time     int64  `json:"timestamp-ms"`
	List     string `json:"manifest-list"`
	files    []string
}

func (s snapshot) json() string {
	parent := ""
	if s.Parent != 0 {
		parent = fmt.Sprintf(`"parent-snapshot-id":%d,`, s.Parent)
	}
	return fmt.Sprintf(`{"snapshot-id":%d,%s"sequence-number":%d,"timestamp-ms":%d,"manifest-list":"%s","summary":{"operation":"append"}}`,
		s.ID, parent, s.Sequence, s.Time, s.List)
}

func now() int64 { return time.Now().UnixMilli() }

func (o *object) clone() *object {
	c := *o
	c.properties, c.snapshots = maps.Clone(o.properties), slices.Clone(o.snapshots)
	c.times, c.schemas, c.versions = slices.Clip(o.times), slices.Clip(o.schemas), slices.Clip(o.versions)
	return &c
}

// files returns a snapshot's data files, or nil if the table has no such snapshot.
func (o *object) files(id int64) []string {
	for _, s := range o.snapshots {
		if s.ID == id {
			return s.files
		}
	}
	return nil
}

func (o *object) addSnapshot(s snapshot) {
	s.files = append(slices.Clip(o.files(s.Parent)), s.List)
	o.snapshots, o.sequence = append(o.snapshots, s), s.Sequence
}

// appendFile commits a snapshot on behalf of another writer.
func (o *object) appendFile() {
	id := 100 + o.sequence
	o.addSnapshot(snapshot{ID: id, Parent: o.main, Sequence: o.sequence + 1, Time: now(), List: fmt.Sprintf("s3://files/%d.avro", id)})
	o.main, o.times = id, append(o.times, now())
}

func (o *object) metadataFile(version int) string {
	if version == 0 && o.registered != "" {
		return o.registered
	}
	return fmt.Sprintf("%s%s/%d.json", warehouse, o.uuid, version)
}

// fields returns the JSON fields common to all table and view responses.
func (o *object) fields() string {
	return `"metadata-location":"` + o.metadataFile(len(o.times)-1) + `","metadata":` + o.metadata()
}

func (o *object) metadata() string {
	raw := func(_ int, text json.RawMessage) string { return string(text) }
	common := fmt.Sprintf(`"location":"%s%s","properties":%s,"schemas":%s`, warehouse, o.uuid, toJSON(o.properties), list(o.schemas, raw))
	if o.kind == views || o.kind == indexes {
		uuidName := map[kind]string{views: `"view-uuid"`, indexes: `"table-uuid":"of-all-indexes","index-uuid"`}[o.kind]
		log := list(o.versions, func(i int, _ json.RawMessage) string {
			return fmt.Sprintf(`{"version-id":%d,"timestamp-ms":%d}`, i+1, o.times[i])
		})
		return fmt.Sprintf(`{"format-version":1,%s:"%s",%s,"current-version-id":%d,"versions":%s,"version-log":%s}`,
			uuidName, o.uuid, common, len(o.versions), list(o.versions, raw), log)
	}
	if o.main != 0 {
		common += fmt.Sprintf(`,"current-snapshot-id":%d,"refs":{"main":{"type":"branch","snapshot-id":%[1]d}}`, o.main)
	}
	last := len(o.times) - 1
	return fmt.Sprintf(`{"format-version":2,"table-uuid":"%s",%s,"current-schema-id":%d,"last-updated-ms":%d,"last-sequence-number":%d,`+
		`"snapshots":%s,"snapshot-log":%s,"metadata-log":%s}`, o.uuid, common, len(o.schemas)-1, o.times[last], o.sequence,
		list(o.snapshots, func(_ int, s snapshot) string { return s.json() }),
		list(o.snapshots, func(_ int, s snapshot) string {
			return fmt.Sprintf(`{"snapshot-id":%d,"timestamp-ms":%d}`, s.ID, s.Time)
		}),
		list(o.times[:last], func(i int, at int64) string {
			return fmt.Sprintf(`{"metadata-file":"%s","timestamp-ms":%d}`, o.metadataFile(i), at)
		}))
}

func list[T any](items []T, format func(int, T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(i, item)
	}
	return "[" + strings.Join(texts, ",") + "]"
}

func toJSON[T any](value T) []byte { return must(json.Marshal(value)) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

const emptySchema = `{"type":"struct","schema-id":0,"fields":[]}`

func viewVersion(id int, sql string) string {
	return fmt.Sprintf(`{"version-id":%d,"timestamp-ms":%d,"schema-id":0,"summary":{},"default-namespace":["n"],`+
		`"representations":[{"type":"sql","sql":"%s","dialect":"spark"}]}`, id, now(), sql)
}
