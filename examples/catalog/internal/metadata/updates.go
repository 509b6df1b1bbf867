package metadata

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"
)

// update has the members of all types of updates.
type update struct {
	ref // of set-snapshot-ref; the updates that remove statistics also use its SnapshotID

	Action              string            `json:"action"`
	UUID                string            `json:"uuid"`
	FormatVersion       int               `json:"format-version"`
	Location            string            `json:"location"`
	Updates             map[string]string `json:"updates"`
	Removals            []string          `json:"removals"`
	Schema              schema            `json:"schema"`
	SchemaID            int32             `json:"schema-id"`
	SchemaIDs           []int32           `json:"schema-ids"`
	Spec                partitionSpec     `json:"spec"`
	SpecID              int32             `json:"spec-id"`
	SpecIDs             []int32           `json:"spec-ids"`
	SortOrder           sortOrder         `json:"sort-order"`
	SortOrderID         int32             `json:"sort-order-id"`
	Snapshot            snapshot          `json:"snapshot"`
	SnapshotIDs         []int64           `json:"snapshot-ids"`
	RefName             string            `json:"ref-name"`
	Statistics          statisticsFile    `json:"statistics"`
	PartitionStatistics statisticsFile    `json:"partition-statistics"`
	EncryptionKey       encryptionKey     `json:"encryption-key"`
	KeyID               string            `json:"key-id"`
}

// commitState has the facts about a commit that its later updates need.
type commitState struct {
	createsTable                    bool
	lastSchema, lastSpec, lastOrder int32 // the last IDs that the commit has added, or noID
	addedSnapshots                  []int64
}

// applyAll applies the updates of a commit, and checks that clients can read the result.
func (t *table) applyAll(updates []update) error {
	c := &commitState{createsTable: !t.exists(), lastSchema: noID, lastSpec: noID, lastOrder: noID}
	for _, u := range updates {
		if err := t.apply(u, c); err != nil {
			return err
		}
	}
	t.updateCurrentSnapshot(c.addedSnapshots)
	return t.validate()
}

func (t *table) apply(u update, c *commitState) (err error) {
	switch u.Action {
	case "assign-uuid":
		id, err := uuid.Parse(u.UUID)
		if err != nil || !c.createsTable && id.String() != t.UUID {
			return invalid("Cannot assign the UUID %q to the table", u.UUID)
		}
		t.UUID = id.String()
	case "upgrade-format-version":
		err = t.setFormatVersion(u.FormatVersion)
	case "set-location":
		t.Location = strings.TrimRight(u.Location, "/")
	case "set-properties":
		maps.Copy(t.Properties, u.Updates)
	case "remove-properties":
		for _, name := range u.Removals {
			delete(t.Properties, name)
		}

	case "add-schema":
		c.lastSchema, err = t.addSchema(u.Schema)
	case "set-current-schema":
		t.CurrentSchemaID = resolveID(u.SchemaID, c.lastSchema)
	case "remove-schemas":
		t.Schemas = remove(t.Schemas, u.SchemaIDs...)
	case "add-spec":
		c.lastSpec, err = t.addSpec(u.Spec, t.sourceSchema(c))
	case "set-default-spec":
		t.DefaultSpecID = resolveID(u.SpecID, c.lastSpec)
	case "remove-partition-specs":
		t.Specs = remove(t.Specs, u.SpecIDs...)
	case "add-sort-order":
		c.lastOrder, err = t.addSortOrder(u.SortOrder, t.sourceSchema(c))
	case "set-default-sort-order":
		t.DefaultSortOrderID = resolveID(u.SortOrderID, c.lastOrder)

	case "add-snapshot":
		err = t.addSnapshot(u.Snapshot)
		c.addedSnapshots = append(c.addedSnapshots, u.Snapshot.ID)
	case "remove-snapshots":
		t.removeSnapshots(u.SnapshotIDs)
	case "set-snapshot-ref":
		err = t.setRef(u.RefName, u.ref)
	case "remove-snapshot-ref":
		delete(t.Refs, u.RefName)

	case "set-statistics":
		t.Statistics = append(remove(t.Statistics, u.Statistics.SnapshotID), u.Statistics)
	case "remove-statistics":
		t.Statistics = remove(t.Statistics, u.SnapshotID)
	case "set-partition-statistics":
		t.PartitionStatistics = append(remove(t.PartitionStatistics, u.PartitionStatistics.SnapshotID), u.PartitionStatistics)
	case "remove-partition-statistics":
		t.PartitionStatistics = remove(t.PartitionStatistics, u.SnapshotID)
	case "add-encryption-key":
		if find(t.EncryptionKeys, u.EncryptionKey.ID) == nil {
			t.EncryptionKeys = append(t.EncryptionKeys, u.EncryptionKey)
		}
	case "remove-encryption-key":
		t.EncryptionKeys = remove(t.EncryptionKeys, u.KeyID)
	default:
		return invalid("Unknown update: %s", u.Action)
	}
	return err
}

func resolveID(id, lastAdded int32) int32 {
	if id == noID {
		return lastAdded
	}
	return id
}

// validate checks that the current schema, partition spec and sort order exist and fit together.
func (t *table) validate() error {
	current, spec, order := find(t.Schemas, t.CurrentSchemaID), find(t.Specs, t.DefaultSpecID), find(t.SortOrders, t.DefaultSortOrderID)
	switch {
	case current == nil:
		return invalid("The current schema does not exist: %d", t.CurrentSchemaID)
	case spec == nil:
		return invalid("The default partition spec does not exist: %d", t.DefaultSpecID)
	case order == nil:
		return invalid("The default sort order does not exist: %d", t.DefaultSortOrderID)
	}
	return cmp.Or(spec.validate(current), order.validate(current))
}

// element is an element of a list in the metadata. Its key is unique in the list.
type element[K comparable] interface{ key() K }

func (s schema) key() int32         { return s.ID }
func (s partitionSpec) key() int32  { return s.ID }
func (o sortOrder) key() int32      { return o.ID }
func (c column) key() int32         { return *c.id }
func (s snapshot) key() int64       { return s.ID }
func (f statisticsFile) key() int64 { return f.SnapshotID }
func (k encryptionKey) key() string { return k.ID }

// find returns the element with a key, or nil.
func find[E element[K], K comparable](list []E, key K) *E {
	if i := slices.IndexFunc(list, func(e E) bool { return e.key() == key }); i >= 0 {
		return &list[i]
	}
	return nil
}

// remove returns the list without the elements that have one of the keys.
func remove[E element[K], K comparable](list []E, keys ...K) []E {
	return slices.DeleteFunc(list, func(e E) bool { return slices.Contains(keys, e.key()) })
}

// nextID returns an ID above all IDs in a list.
func nextID[E element[int32]](list []E) (id int32) {
	for _, e := range list {
		id = max(id, e.key()+1)
	}
	return id
}
