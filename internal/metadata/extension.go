package metadata

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// Extension is an application's requirement or update. It receives the top-level fields of the step
// and of the metadata.
type Extension func(step, metadata map[string]rawjson.Value) error

// Editable is the state of a table or view, as an [Extension] sees it.
type Editable interface {
	// Fields returns the metadata as the updates so far have left it.
	Fields() (*rawjson.Object, error)
	// Edit replaces the metadata with object, which has the same fixedFields. It may modify object.
	Edit(object *rawjson.Object) error
}

var (
	// fixedFields change only through standard updates, because the checks for conflicts and
	// retries infer their history from a commit's JSON.
	fixedFields = []string{
		"table-uuid", "view-uuid", "format-version", "location", "last-updated-ms",
		"last-column-id", "last-partition-id", "last-sequence-number", "next-row-id",
		"current-schema-id", "default-spec-id", "default-sort-order-id", "current-snapshot-id", "current-version-id",
		"schema", "partition-spec", "snapshots", "refs", "snapshot-log", "metadata-log", "versions", "version-log",
	}
	// standardFields are all the fields that this package reads.
	standardFields = append([]string{
		"properties", "schemas", "partition-specs", "sort-orders", "statistics", "partition-statistics", "encryption-keys",
	}, fixedFields...)
)

// Register adds a step that the application implements. It fails if the name is in use.
func (k *StepKind[S]) Register(name string, run Extension) error {
	name = strings.ToLower(name)
	if k.Standard[name] != nil {
		return errors.New("this release of onceberg implements it; remove the call")
	}
	parse := StepParser[S](func(step *Reader) func(S) error {
		return func(s S) error { return run.apply(name, k.IsUpdate, step.Object, s) }
	})
	if _, exists := k.registered.LoadOrStore(name, parse); exists {
		return errors.New("it is already registered")
	}
	return nil
}

// apply runs the extension on s. It discards a requirement's changes.
func (e Extension) apply(name string, isUpdate bool, step *rawjson.Object, s Editable) (err error) {
	bug := func(cause error) error {
		return fault.Wrap(cause, fault.Internal, "This server's implementation of %s failed; see the server log for the cause", name)
	}
	defer func() {
		if cause := recover(); cause != nil { // the catalog may hold a lock, or have no recovery middleware
			err = bug(fmt.Errorf("the function registered for %s panicked: %v\n%s", name, cause, debug.Stack()))
		}
	}()
	object, err := s.Fields()
	if err != nil {
		return err
	}

	fields := copyFields(object)
	// The function's error isn't wrapped, because a runtime.Error would override the status.
	switch err := e(copyFields(step), fields); {
	case err != nil && isUpdate:
		return fault.New(fault.Invalid, "Cannot apply %s: %s", name, err.Error())
	case err != nil:
		return fault.New(fault.CommitFailed, "Requirement failed: %s: %s", name, err.Error())
	case !isUpdate:
		return nil
	}

	isChanged, err := storeFields(object, fields)
	if err == nil && isChanged {
		err = s.Edit(object)
	}
	if err != nil {
		return bug(fmt.Errorf("invalid result of the function registered for %s: %w", name, err))
	}
	return nil
}

// copyFields returns a deep copy of an object's non-null fields. A function that overwrites or
// appends to a value then can't corrupt the original, or hide a change from storeFields.
func copyFields(object *rawjson.Object) map[string]rawjson.Value {
	fields := make(map[string]rawjson.Value, object.Len())
	for name := range object.All() {
		if value := object.Get(name); value != nil {
			fields[name] = bytes.Clone(value)
		}
	}
	return fields
}

// storeFields makes object match fields, and reports whether that changed it. Unchanged fields keep
// their position and their JSON.
func storeFields(object *rawjson.Object, fields map[string]rawjson.Value) (isChanged bool, err error) {
	names := slices.Sorted(maps.Keys(fields))
	for name := range object.All() {
		if _, isKept := fields[name]; !isKept {
			names = append(names, name)
		}
	}
	for _, name := range names {
		value := bytes.TrimSpace(fields[name])
		if string(value) == "null" {
			value = nil
		}
		if bytes.Equal(object.Get(name), value) {
			continue
		}
		if value != nil { // text such as `1,"location":"x"` would add another field
			if err := rawjson.Check(value); err != nil {
				return false, fmt.Errorf("field %s: %w", name, err)
			}
		}
		// Go's decoders would take "Location" for "location".
		standard := slices.IndexFunc(standardFields, func(field string) bool { return strings.EqualFold(field, name) })
		switch {
		case rawjson.Equal(object.Get(name), value):
			continue
		case slices.Contains(fixedFields, name):
			return false, fmt.Errorf("only standard updates may change field %s", name)
		case standard >= 0 && name != standardFields[standard]:
			return false, fmt.Errorf("field %s must be spelled %s", name, standardFields[standard])
		case value == nil:
			object.Delete(name)
		default:
			object.Set(name, value)
		}
		isChanged = true
	}
	return isChanged, nil
}

// Adopt takes over the common fields that an [Extension] may have changed.
func (s *State) Adopt(next State, currentSchema int) error {
	s.Object = next.Object
	s.Properties = next.Properties
	s.Changed = true
	s.NeedsFullCheck = true
	return s.Schemas.ShrinkTo(next.Schemas, currentSchema)
}

// ShrinkTo removes the items that next lacks. It fails if next has a new or changed item, which
// would bypass the assignment of IDs, or lacks the current one, whose ID a later update could reuse.
func (l *NumberedList) ShrinkTo(next *NumberedList, current int) error {
	if l.Has(current) && !next.Has(current) {
		return errors.New("the current schema, partition spec and sort order must stay")
	}
	for _, item := range next.Items() {
		if !rawjson.Equal(item.Text, l.Find(item.ID)) {
			return errors.New("only standard updates may add or change a schema, partition spec or sort order")
		}
	}
	isRemoved := func(item Item[int]) bool { return !next.Has(item.ID) }
	l.SetItems(slices.DeleteFunc(slices.Clone(l.Items()), isRemoved))
	return nil
}
