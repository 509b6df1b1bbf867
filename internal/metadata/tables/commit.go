package tables

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// assertCreate is the requirement of a commit that creates a table.
const assertCreate = "assert-create"

// The steps that a table commit may contain.
var (
	Requirements = &metadata.StepKind[*state]{Standard: requirements}
	Updates      = &metadata.StepKind[*state]{Standard: updates, IsUpdate: true}
)

var requirements = map[string]metadata.StepParser[*state]{
	assertCreate: func(*metadata.Reader) func(*state) error {
		return func(s *state) error {
			if s.New {
				return nil
			}
			return requirementFailed("table already exists")
		}
	},
	"assert-table-uuid": metadata.WithArgument("uuid", rawjson.AsString, func(s *state, uuid string) error {
		if strings.EqualFold(uuid, s.UUID) {
			return nil
		}
		return requirementFailed("UUID does not match: expected %s != %s", s.UUID, uuid)
	}),
	"assert-ref-snapshot-id": func(r *metadata.Reader) func(*state) error {
		name, id := r.String("ref"), metadata.ReadOptional(r, "snapshot-id", rawjson.AsInt64)
		return func(s *state) error { return s.checkRef(name, id) }
	},
	"assert-last-assigned-field-id": newIDRequirement("last-assigned-field-id", "last assigned field id changed",
		func(s *state) int { return s.lastColumn }),
	"assert-current-schema-id": newIDRequirement("current-schema-id", "current schema changed",
		func(s *state) int { return s.currentSchema }),
	"assert-last-assigned-partition-id": newIDRequirement("last-assigned-partition-id", "last assigned partition id changed",
		func(s *state) int { return s.lastPartition }),
	"assert-default-spec-id": newIDRequirement("default-spec-id", "default partition spec changed",
		func(s *state) int { return s.defaultSpec }),
	"assert-default-sort-order-id": newIDRequirement("default-sort-order-id", "default sort order changed",
		func(s *state) int { return s.defaultOrder }),
}

// newIDRequirement returns a parser for a requirement that one of the table's IDs equals its
// argument.
func newIDRequirement(argument, message string, actual func(*state) int) metadata.StepParser[*state] {
	return metadata.WithArgument(argument, rawjson.AsInt32, func(s *state, expected int) error {
		if actual(s) == expected {
			return nil
		}
		return requirementFailed("%s: expected id %d != %d", message, expected, actual(s))
	})
}

func requirementFailed(format string, a ...any) error {
	return fault.New(fault.CommitFailed, "Requirement failed: "+format, a...)
}

var updates = map[string]metadata.StepParser[*state]{
	"assign-uuid":            metadata.WithArgument("uuid", rawjson.AsString, (*state).AssignUUID),
	"upgrade-format-version": metadata.WithArgument("format-version", rawjson.AsInt32, (*state).upgradeFormat),
	"set-location":           metadata.WithArgument("location", rawjson.AsString, (*state).SetLocation),
	"set-properties":         metadata.WithArgument("updates", rawjson.AsStringObject, (*state).setProperties, "updated"),
	"remove-properties":      metadata.WithArgument("removals", rawjson.ArrayOf(rawjson.AsString), (*state).RemoveProperties, "removed"),

	"add-schema":         metadata.WithArgument("schema", metadata.WithoutNulls, (*state).addSchema),
	"set-current-schema": metadata.WithArgument("schema-id", rawjson.AsInt32, (*state).setCurrentSchema),
	"remove-schemas": metadata.WithArgument("schema-ids", rawjson.ArrayOf(rawjson.AsInt32), func(s *state, ids []int) error {
		if slices.Contains(ids, s.currentSchema) {
			return fault.New(fault.IllegalArgument, "Cannot remove the current schema")
		}
		return removeItems(s, &s.Schemas.List, ids...)
	}),
	"add-spec":         metadata.WithArgument("spec", metadata.WithoutNulls, (*state).addSpec),
	"set-default-spec": metadata.WithArgument("spec-id", rawjson.AsInt32, (*state).setDefaultSpec),
	"remove-partition-specs": metadata.WithArgument("spec-ids", rawjson.ArrayOf(rawjson.AsInt32), func(s *state, ids []int) error {
		if slices.Contains(ids, s.defaultSpec) {
			return fault.New(fault.IllegalArgument, "Cannot remove the default partition spec")
		}
		return removeItems(s, &s.specs.List, ids...)
	}),
	"add-sort-order":         metadata.WithArgument("sort-order", metadata.WithoutNulls, (*state).addOrder),
	"set-default-sort-order": metadata.WithArgument("sort-order-id", rawjson.AsInt32, (*state).setDefaultOrder),

	"add-snapshot":     metadata.WithArgument("snapshot", readSnapshot, (*state).addSnapshot),
	"remove-snapshots": metadata.WithArgument("snapshot-ids", rawjson.ArrayOf(rawjson.AsInt64), (*state).removeSnapshots),
	"set-snapshot-ref": func(r *metadata.Reader) func(*state) error {
		name, ref := r.String("ref-name"), readRef(r)
		return func(s *state) error { return s.setRef(name, ref) }
	},
	"remove-snapshot-ref": metadata.WithArgument("ref-name", rawjson.AsString, func(s *state, name string) error {
		s.removeRef(name)
		return nil
	}),

	"set-statistics": metadata.WithArgument("statistics", withoutNulls(readStatistics), func(s *state, file statisticsFile) error {
		return s.setStatistics(s.statistics, file)
	}),
	"remove-statistics": metadata.WithArgument("snapshot-id", rawjson.AsInt64, func(s *state, id int64) error {
		return removeItems(s, s.statistics, id)
	}),
	"set-partition-statistics": metadata.WithArgument("partition-statistics", withoutNulls(readPartitionStatistics), func(s *state, file statisticsFile) error {
		return s.setStatistics(s.partitionStatistics, file)
	}),
	"remove-partition-statistics": metadata.WithArgument("snapshot-id", rawjson.AsInt64, func(s *state, id int64) error {
		return removeItems(s, s.partitionStatistics, id)
	}),
	"add-encryption-key": metadata.WithArgument("encryption-key", withoutNulls(readEncryptionKey), (*state).addEncryptionKey),
	"remove-encryption-key": metadata.WithArgument("key-id", rawjson.AsString, func(s *state, id string) error {
		return removeItems(s, s.keys, id)
	}),
}

// withoutNulls wraps read so that null fields are removed first.
func withoutNulls[T any](read func(rawjson.Value) (T, error)) func(rawjson.Value) (T, error) {
	return func(text rawjson.Value) (T, error) { return read(rawjson.WithoutNulls(text)) }
}

// removeItems removes the given items from list, ignoring any that don't exist.
func removeItems[ID comparable](s *state, list *metadata.List[ID], ids ...ID) error {
	s.Changed = list.Remove(ids...) || s.Changed
	return nil
}

// Commit is a parsed table commit. It can be applied repeatedly and concurrently.
type Commit struct {
	parsed *metadata.Commit[*state]
	// reused is set by [Commit.RejectedWith].
	reused *reusedIDError
}

// ParseCommit parses the body of an updateTable request, or an element of a commitTransaction
// request.
func ParseCommit(body []byte) (*Commit, error) {
	parsed, err := metadata.ParseCommit("table", body, Requirements, Updates)
	if err != nil {
		return nil, err
	}
	commit := &Commit{parsed: parsed}
	var others []string
	for _, requirement := range parsed.Requirements {
		if requirement.Name != assertCreate {
			others = append(others, requirement.Name)
		}
	}
	if commit.Creates() && len(others) > 0 {
		return nil, fault.New(fault.IllegalArgument, "Invalid create requirements: %v", others)
	}
	return commit, nil
}

// Creates reports whether the commit creates a table.
func (c *Commit) Creates() bool { return c.hasRequirement(assertCreate) }

func (c *Commit) hasRequirement(name string) bool {
	return slices.ContainsFunc(c.parsed.Requirements, func(r step) bool { return r.Name == name })
}

// Updates returns the number of updates.
func (c *Commit) Updates() int { return len(c.parsed.Updates) }

// Result is the result of a commit.
type Result struct {
	// Table is the new version of the table. If Changed is false, it is the version before the
	// commit.
	Table *Table
	// Changed is true if Table is new and must be written.
	Changed bool
	// Repeated is true if the commit had already been applied. The table is then unchanged.
	Repeated bool
	// Expired lists the old metadata files to delete after the commit, as directed by the table's
	// properties.
	Expired []string
}

// Apply checks the requirements and applies the updates to current, which is nil if the table
// doesn't exist. The caller must write the new metadata file and update the catalog.
//
// If the commit has already been applied, Apply skips its requirements; see [Result.Repeated].
//
// Errors have one of these kinds:
//   - [fault.CommitFailed]: a requirement failed, a snapshot or schema is based on an outdated
//     version of the table, or a ref points to a snapshot that the commit removes.
//   - [fault.StateUnknown]: the commit was or may have been applied, and later commits have undone
//     part of it.
//   - [fault.Invalid] or [fault.IllegalArgument]: an update is invalid.
//
// An error without a kind was not caused by the commit.
func (c *Commit) Apply(ctx context.Context, current *Table, now time.Time, newUUID func() string) (*Result, error) {
	s, err := c.initialState(current)
	if err != nil {
		return nil, err
	}
	s.newUUID, s.clock = newUUID, now.UnixMilli()
	s.overwrites = newOverwriteCheck(c)
	s.columns = newColumnCheck(c, s)
	s.Now = max(s.clock, s.lastUpdated, s.lastSnapshotLogTime()) // allow for clock skew
	if current != nil {
		if repeated, err := c.isRepeated(current, s); err != nil {
			return nil, err
		} else if repeated {
			return &Result{Table: current, Repeated: true}, nil
		}
	}
	if err := c.parsed.Run(ctx, s); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.checkMasterKey(current), s.checkReservedProperties()); err != nil {
		return nil, err
	}
	if !s.Changed {
		return &Result{Table: current}, nil
	}
	return s.buildResult(current)
}

// initialState returns the state before the commit. If the commit creates a table, current is nil.
func (c *Commit) initialState(current *Table) (*state, error) {
	if current != nil {
		return readTable(current)
	}
	if !c.Creates() {
		return nil, fault.New(fault.Invalid, "Cannot commit to a table that does not exist without %s", assertCreate)
	}
	version := defaultVersion
	for _, update := range c.parsed.Updates {
		if update.Name == "upgrade-format-version" {
			version = update.Members.Int32("format-version")
			break
		}
	}
	return newState(version)
}
