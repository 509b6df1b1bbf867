package tables

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// masterKeyProperty names the key that encrypts a table's other keys.
const masterKeyProperty = "encryption.key-id"

// checkMasterKey returns an error if a commit added, changed or removed the master key of current,
// which is nil for a new table. A key that encrypts nothing may be removed, because some engines
// reject any table that has one.
func (s *state) checkMasterKey(current *Table) error {
	if current == nil {
		return nil
	}
	before, err := current.content()
	if err != nil {
		return err
	}

	key := s.StringProperty(masterKeyProperty, "")
	if key == before.StringProperty(masterKeyProperty, "") {
		return nil
	}
	if key == "" && s.keys.Len() == 0 && before.isUnencrypted() {
		return nil
	}
	return fault.New(fault.Invalid,
		"Cannot add, change or remove %s after the table was created; copy the rows to a new table instead", masterKeyProperty)
}

// isUnencrypted reports whether the table is known not to use its master key.
func (c *content) isUnencrypted() bool {
	hasKey := func(snapshot metadata.Item[int64]) bool { return rawjson.Member(snapshot.Text, "key-id") != nil }
	if c.keys.Len() > 0 || slices.ContainsFunc(c.snapshots.Items(), hasKey) {
		return false
	}
	// Encryption needs version 3, where a writer may be encrypting an empty table's first files.
	return c.version < rowLineageVersion || c.snapshots.Len() > 0
}

// reservedProperties are the properties that engines derive from other metadata, so they are not
// stored. Each function returns that metadata.
var reservedProperties = map[string]func(*state) rawjson.Value{
	"format-version":         func(s *state) rawjson.Value { return rawjson.OfInt(s.version) },
	"uuid":                   func(s *state) rawjson.Value { return rawjson.Value(s.UUID) },
	"snapshot-count":         func(s *state) rawjson.Value { return rawjson.OfInt(s.snapshots.Len()) },
	"current-schema":         func(s *state) rawjson.Value { return s.Schemas.Find(s.currentSchema) },
	"default-partition-spec": func(s *state) rawjson.Value { return s.specs.Find(s.defaultSpec) },
	"default-sort-order":     func(s *state) rawjson.Value { return s.orders.Find(s.defaultOrder) },
	"current-snapshot-id": func(s *state) rawjson.Value {
		if s.currentSnapshot == noSnapshot {
			return rawjson.Value("none") // as Spark shows it
		}
		return rawjson.OfInt(s.currentSnapshot)
	},
	"current-snapshot-summary": func(s *state) rawjson.Value {
		return rawjson.Member(s.snapshots.Find(s.currentSnapshot), "summary")
	},
	"current-snapshot-timestamp-ms": func(s *state) rawjson.Value {
		return rawjson.Member(s.snapshots.Find(s.currentSnapshot), "timestamp-ms")
	},
}

// setProperties adds or updates properties. It sets reserved ones aside for
// [state.checkReservedProperties].
func (s *state) setProperties(updates *rawjson.Object) error {
	stored := updates.Clone()
	for key, value := range updates.All() {
		if reservedProperties[key] != nil {
			stored.Delete(key)
			s.reserved.Set(key, value)
		}
	}
	return s.SetProperties(stored)
}

// checkReservedProperties returns an error if a commit gave a reserved property a value that the
// resulting table doesn't have.
func (s *state) checkReservedProperties() error {
	for key, text := range s.reserved.All() {
		value, _ := rawjson.AsString(text)
		actual := reservedProperties[key](s)
		switch {
		case value != "" && isSameValue(value, actual):
		case rawjson.Equal(text, s.Properties.Get(key)): // a registered file may store the property
		case key == "format-version":
			return fault.New(fault.Invalid,
				"Cannot set the reserved property format-version to %s in a v%d table; "+
					"to upgrade it, use the engine's command that sends upgrade-format-version", value, s.version)
		case !s.New: // like createTable, a creation may copy another table's properties
			return fault.New(fault.Invalid, "Cannot set the reserved property %s, which reflects the table's metadata; omit it", key)
		}
	}
	return nil
}

// isSameValue reports whether a property's value spells actual, which is JSON or a plain word.
func isSameValue(value string, actual rawjson.Value) bool {
	return strings.EqualFold(value, string(actual)) || rawjson.Equal(rawjson.Value(value), actual)
}
