// Package metadata creates and changes the metadata of Iceberg tables in the formats 2 and 3.
//
// Its functions take and return JSON, and use neither files nor generated code. They expect
// requests that the generated handlers have checked against the REST spec. The rules are in
// https://iceberg.apache.org/spec/.
package metadata

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
)

// table is the content of a metadata file.
type table struct {
	FormatVersion       int                `json:"format-version"`
	UUID                string             `json:"table-uuid"`
	Location            string             `json:"location"`
	LastUpdated         int64              `json:"last-updated-ms"`
	Properties          map[string]string  `json:"properties"`
	Schemas             []schema           `json:"schemas"`
	CurrentSchemaID     int32              `json:"current-schema-id"`
	LastColumnID        int32              `json:"last-column-id"`
	Specs               []partitionSpec    `json:"partition-specs"`
	DefaultSpecID       int32              `json:"default-spec-id"`
	LastPartitionID     int32              `json:"last-partition-id"`
	SortOrders          []sortOrder        `json:"sort-orders"`
	DefaultSortOrderID  int32              `json:"default-sort-order-id"`
	Snapshots           []snapshot         `json:"snapshots"`
	CurrentSnapshotID   *int64             `json:"current-snapshot-id,omitempty"`
	LastSequenceNumber  int64              `json:"last-sequence-number"`
	NextRowID           *int64             `json:"next-row-id,omitempty"`
	Refs                map[string]ref     `json:"refs"`
	SnapshotLog         []snapshotLogEntry `json:"snapshot-log"`
	MetadataLog         []metadataLogEntry `json:"metadata-log"`
	Statistics          []statisticsFile   `json:"statistics,omitempty"`
	PartitionStatistics []statisticsFile   `json:"partition-statistics,omitempty"`
	EncryptionKeys      []encryptionKey    `json:"encryption-keys,omitempty"`
}

type metadataLogEntry struct {
	File      string `json:"metadata-file"`
	Timestamp int64  `json:"timestamp-ms"`
}

type encryptionKey struct {
	ID          string            `json:"key-id"`
	Metadata    string            `json:"encrypted-key-metadata"`
	EncryptedBy string            `json:"encrypted-by-id,omitempty"`
	Properties  map[string]string `json:"properties,omitempty"`
}

// noID is the ID of a schema, partition spec or sort order that does not exist yet. In an update,
// it means the last schema, spec or order that the commit has added.
const noID = -1

// newEmptyTable returns a table without a schema.
func newEmptyTable(location string) *table {
	return &table{
		FormatVersion: 2, UUID: uuid.NewString(), Location: location, LastUpdated: time.Now().UnixMilli(),
		CurrentSchemaID: noID, DefaultSpecID: noID, DefaultSortOrderID: noID, LastPartitionID: 999,
		Properties: map[string]string{}, Refs: map[string]ref{},
		Snapshots: []snapshot{}, SnapshotLog: []snapshotLogEntry{}, MetadataLog: []metadataLogEntry{},
	}
}

// New returns the metadata of a new table at a location. request is the body of createTable.
func New(request []byte, location string) ([]byte, error) {
	var r struct {
		Schema     schema            `json:"schema"`
		Spec       partitionSpec     `json:"partition-spec"`
		Order      sortOrder         `json:"write-order"`
		Properties map[string]string `json:"properties"`
	}
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, invalid("Invalid table: %v", err)
	}
	version, err := strconv.Atoi(cmp.Or(r.Properties["format-version"], "2"))
	if err != nil {
		return nil, invalid("Property format-version is not a number: %q", r.Properties["format-version"])
	}
	delete(r.Properties, "format-version")
	if err := assignNewIDs(&r.Schema, &r.Spec, &r.Order); err != nil {
		return nil, err
	}
	t := newEmptyTable(location)
	err = t.applyAll([]update{
		{Action: "upgrade-format-version", FormatVersion: version},
		{Action: "add-schema", Schema: r.Schema},
		{Action: "set-current-schema", SchemaID: noID},
		{Action: "add-spec", Spec: r.Spec},
		{Action: "set-default-spec", SpecID: noID},
		{Action: "add-sort-order", SortOrder: r.Order},
		{Action: "set-default-sort-order", SortOrderID: noID},
		{Action: "set-properties", Updates: r.Properties},
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(t)
}

// assignNewIDs numbers the columns of a new table from 1, as Iceberg's clients expect.
func assignNewIDs(s *schema, spec *partitionSpec, order *sortOrder) error {
	newIDs := map[int32]int32{}
	for i, c := range s.columns() {
		if newIDs[*c.id] != 0 {
			return invalid("Column %s: duplicate ID %d", c.name, *c.id)
		}
		newIDs[*c.id] = int32(i + 1)
		*c.id = int32(i + 1)
	}
	var references []*int32
	for i := range s.IdentifierIDs {
		references = append(references, &s.IdentifierIDs[i])
	}
	for i := range spec.Fields {
		spec.Fields[i].ID = 0
		references = append(references, &spec.Fields[i].SourceID)
	}
	for i := range order.Fields {
		references = append(references, &order.Fields[i].SourceID)
	}
	for _, id := range references {
		if newIDs[*id] == 0 {
			return invalid("The schema has no column with the ID %d", *id)
		}
		*id = newIDs[*id]
	}
	return nil
}

func (t *table) setFormatVersion(version int) error {
	switch {
	case version != 2 && version != 3:
		return invalid("Unsupported format-version %d: this server supports 2 and 3", version)
	case version < t.FormatVersion:
		return invalid("Cannot downgrade format-version from %d to %d", t.FormatVersion, version)
	case version == 3 && t.NextRowID == nil:
		t.NextRowID = new(int64(0))
	}
	t.FormatVersion = version
	return nil
}

// invalid returns the error for a request that can never succeed.
func invalid(format string, args ...any) error {
	return runtime.Errorf(http.StatusBadRequest, "", format, args...)
}

// conflict returns the error for a commit that is based on an old version of the table. The client
// then loads the table and commits again.
func conflict(format string, args ...any) error {
	return runtime.Errorf(http.StatusConflict, "CommitFailedException", "Requirement failed: "+format, args...)
}
