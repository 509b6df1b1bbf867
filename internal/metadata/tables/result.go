package tables

import (
	"cmp"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// buildResult checks the changed metadata and returns the new version of the table.
func (s *state) buildResult(current *Table) (*Result, error) {
	if err := s.checkRefsOfRemovedSnapshots(); err != nil {
		return nil, err
	}
	// Skip this unless necessary, because decoding the schema would dominate a typical commit.
	if s.New || s.currentChanged || s.NeedsFullCheck {
		if err := s.completeAndCheckCurrentParts(); err != nil {
			return nil, err
		}
	}
	if err := s.completeSnapshotLog(); err != nil {
		return nil, err
	}
	result := &Result{Changed: true}
	previous := ""
	if current != nil {
		var err error
		previous = current.MetadataLocation
		if result.Expired, err = s.addToMetadataLog(previous); err != nil {
			return nil, err
		}
	}
	s.lastUpdated = max(s.Now, s.lastSnapshotLogTime())
	location, err := s.NextFileLocation(previous, s.newUUID())
	if err != nil {
		return nil, err
	}
	result.Table = s.toTable(location)
	current.shareChecked(result.Table)
	if s.NeedsFullCheck {
		err = result.Table.checkResult()
		result.Table.shareChecked(current) // the result may never be stored
	}
	return result, err
}

// completeAndCheckCurrentParts fills in what a commit may omit for a new table, then validates the
// current schema, spec and sort order. It must run after all updates, because a commit may select
// them before adding them.
func (s *state) completeAndCheckCurrentParts() error {
	if s.New {
		if s.Location == "" {
			return fault.New(fault.IllegalArgument, "Invalid location: null")
		}
		if s.UUID == "" {
			s.UUID = s.newUUID()
		}
		if s.specs.Len() == 0 {
			s.specs.Add(0, rawjson.Value(`{"spec-id":0,"fields":[]}`))
		}
	}
	if s.defaultOrder == 0 && !s.orders.Has(0) {
		s.orders.Add(0, rawjson.Value(unsorted))
	}
	return s.checkCurrentParts()
}

// checkCurrentParts checks the partition specs and the default sort order against the current
// schema.
func (s *state) checkCurrentParts() error {
	schema, err := s.schema()
	if err != nil {
		return err
	}
	if !s.specs.Has(s.defaultSpec) {
		return fault.New(fault.IllegalArgument, "Cannot set default partition spec to unknown spec: %d", s.defaultSpec)
	}
	current, err := parseSpec(s.specs.Find(s.defaultSpec))
	if err == nil {
		err = cmp.Or(current.checkSchema(schema), s.checkAllSpecs((*spec).checkAsOldSpec))
	}
	if err != nil {
		return err
	}
	if s.orders.Has(s.defaultOrder) {
		return checkOrder(s.orders.Find(s.defaultOrder), schema)
	}
	if s.defaultOrder != 0 { // other writers may omit order 0, which is unsorted
		return fault.New(fault.IllegalArgument, "Cannot set default sort order to unknown sort order: %d", s.defaultOrder)
	}
	return nil
}
