package sequence

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// loaded is a response with the metadata of a table or view.
type loaded struct {
	File     string   `json:"metadata-location"`
	Metadata metadata `json:"metadata"`
}

type metadata struct {
	TableUUID     string            `json:"table-uuid"`
	ViewUUID      string            `json:"view-uuid"`
	Format        int               `json:"format-version"`
	Location      string            `json:"location"`
	Updated       int64             `json:"last-updated-ms"`
	Properties    map[string]string `json:"properties"`
	Schemas       []*dataType       `json:"schemas"`
	OnlySchema    *dataType         `json:"schema"` // v1 only
	SchemaID      int               `json:"current-schema-id"`
	LastColumn    int               `json:"last-column-id"`
	Specs         []layout          `json:"partition-specs"`
	SpecID        int               `json:"default-spec-id"`
	LastPartition int               `json:"last-partition-id"`
	Orders        []layout          `json:"sort-orders"`
	OrderID       int               `json:"default-sort-order-id"`

	Sequence            int64                    `json:"last-sequence-number"`
	NextRow             int64                    `json:"next-row-id"`
	Current             json.Number              `json:"current-snapshot-id"`
	Snapshots           []snapshotEntry          `json:"snapshots"`
	Refs                map[string]snapshotEntry `json:"refs"`
	Statistics          []snapshotEntry          `json:"statistics"`
	PartitionStatistics []snapshotEntry          `json:"partition-statistics"`

	Versions  []viewVersion `json:"versions"`
	VersionID int           `json:"current-version-id"`
}

// snapshotEntry is a snapshot, or an object that refers to one.
type snapshotEntry struct {
	ID       json.Number `json:"snapshot-id"`
	Sequence int64       `json:"sequence-number"`
	Type     string      `json:"type"`
	Path     string      `json:"statistics-path"`
}

type viewVersion struct {
	ID              int `json:"version-id"`
	SchemaID        int `json:"schema-id"`
	Representations []struct {
		SQL string `json:"sql"`
	} `json:"representations"`
}

func (v viewVersion) id() int { return v.ID }

func (v viewVersion) sql() (text string) {
	for _, r := range v.Representations {
		text += r.SQL
	}
	return text
}

func parseLoaded(got rest.Response) (l loaded) {
	// A field of the wrong type stays empty, and then shows up as a difference from the model.
	_ = json.Unmarshal(got.Body, &l)
	l.Metadata.Schemas = slices.DeleteFunc(l.Metadata.Schemas, func(s *dataType) bool { return s == nil })
	return l
}

// schema returns the schema with the given ID, falling back to the v1 schema field, which may be
// nil.
func (m *metadata) schema(id int) *dataType {
	for _, s := range m.Schemas {
		if s.SchemaID == id {
			return s
		}
	}
	return m.OnlySchema
}

// numbered is a schema, a layout or a view version.
type numbered interface{ id() int }

func nextID[T numbered](all []T) (id int) {
	for _, item := range all {
		id = max(id, item.id())
	}
	return id + 1
}

// withOther builds a commit for one of the items other than the current one. It returns nil if
// there are no others.
func withOther[T numbered](s step, all []T, current int, build func(T) *commit) *commit {
	others := slices.DeleteFunc(slices.Clone(all), func(item T) bool { return item.id() == current })
	if len(others) == 0 {
		return nil
	}
	slices.SortFunc(others, func(a, b T) int { return a.id() - b.id() })
	return build(pick(s, others...))
}

// facts converts the metadata to the facts that the model tracks. Duplicate entries for one ID are
// concatenated, so that they show up as a difference.
func (m *metadata) facts() facts {
	f := propertyFacts(m.Properties)
	f["uuid"], f["format-version"] = m.TableUUID+m.ViewUUID, strconv.Itoa(m.Format)
	f["last-column-id"], f["last-sequence-number"] = strconv.Itoa(m.LastColumn), strconv.FormatInt(m.Sequence, 10)
	f.setColumns(m.schema(m.SchemaID))
	for _, v := range m.Versions {
		if v.ID == m.VersionID {
			f["sql"] += v.sql()
			f.setColumns(m.schema(v.SchemaID))
		}
	}
	f["current-schema-id"], f["current-version-id"] = strconv.Itoa(m.SchemaID), strconv.Itoa(m.VersionID)
	addLayout := func(key string, layouts []layout, id int) {
		for _, l := range layouts {
			if l.id() == id {
				f[key] += l.fact()
			}
		}
	}
	addLayout("default-spec", m.Specs, m.SpecID)
	addLayout("default-sort-order", m.Orders, m.OrderID)
	if m.Current != "" && m.Current != "-1" {
		f.setRef("main", "branch", m.Current.String()) // refs is optional
	}
	for name, ref := range m.Refs {
		f["refs/"+name] = ref.Type + " " + ref.ID.String()
	}
	for _, s := range m.Snapshots {
		f["snapshots/"+s.ID.String()] += fmt.Sprint("sequence number ", s.Sequence)
	}
	for group, files := range map[string][]snapshotEntry{"statistics/": m.Statistics, "partition-statistics/": m.PartitionStatistics} {
		for _, s := range files {
			f[group+s.ID.String()] += s.Path[strings.LastIndex(s.Path, "/")+1:]
		}
	}
	return f
}
