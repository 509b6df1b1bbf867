package metadata

import (
	"cmp"
	"regexp"
	"slices"
)

type partitionSpec struct {
	ID     int32            `json:"spec-id"`
	Fields []partitionField `json:"fields"`
}

type partitionField struct {
	ID        int32  `json:"field-id"` // in a request, 0 lets the server choose
	Name      string `json:"name"`
	SourceID  int32  `json:"source-id"`
	Transform string `json:"transform"`
}

type sortOrder struct {
	ID     int32       `json:"order-id"`
	Fields []sortField `json:"fields"`
}

type sortField struct {
	SourceID  int32  `json:"source-id"`
	Transform string `json:"transform"`
	Direction string `json:"direction"`
	NullOrder string `json:"null-order"`
}

// addSpec adds a partition spec, unless the table has an equal spec. It returns the ID.
func (t *table) addSpec(s partitionSpec, source *schema) (int32, error) {
	s.Fields = append([]partitionField{}, s.Fields...) // not null in JSON
	for _, f := range s.Fields {
		t.LastPartitionID = max(t.LastPartitionID, f.ID)
	}
	for i, f := range s.Fields {
		if f.ID == 0 {
			s.Fields[i].ID = t.assignPartitionID(f)
		}
	}
	for _, other := range t.Specs {
		if slices.Equal(other.Fields, s.Fields) {
			return other.ID, nil
		}
	}
	s.ID = nextID(t.Specs)
	t.Specs = append(t.Specs, s)
	return s.ID, s.validate(source)
}

// assignPartitionID returns the ID of an earlier field with the same values, or else a new ID.
func (t *table) assignPartitionID(f partitionField) int32 {
	for _, spec := range t.Specs {
		for _, earlier := range spec.Fields {
			if earlier.SourceID == f.SourceID && earlier.Transform == f.Transform {
				return earlier.ID
			}
		}
	}
	t.LastPartitionID++
	return t.LastPartitionID
}

// addSortOrder adds a sort order, unless the table has an equal order. It returns the ID.
func (t *table) addSortOrder(o sortOrder, source *schema) (int32, error) {
	for _, other := range t.SortOrders {
		if slices.Equal(other.Fields, o.Fields) {
			return other.ID, nil
		}
	}
	o.ID = max(1, nextID(t.SortOrders))
	if len(o.Fields) == 0 { // unsorted
		o = sortOrder{ID: 0, Fields: []sortField{}}
	}
	t.SortOrders = append(t.SortOrders, o)
	return o.ID, o.validate(source)
}

// sourceSchema returns the schema for a new partition spec or sort order: the last schema that the
// commit has added, or else the current schema. DuckDB sends set-current-schema as its last update.
func (t *table) sourceSchema(c *commitState) *schema {
	return cmp.Or(find(t.Schemas, c.lastSchema), find(t.Schemas, t.CurrentSchemaID), &schema{})
}

func (s *partitionSpec) validate(current *schema) error {
	columns := current.columns()
	for i, f := range s.Fields {
		isDuplicate := func(other partitionField) bool {
			return other.ID == f.ID || other.Name == f.Name ||
				other.SourceID == f.SourceID && other.Transform == f.Transform && f.Transform != "void"
		}
		hasNameOfOtherColumn := func(c column) bool { return c.name == f.Name && *c.id != f.SourceID }
		switch {
		case f.Name == "" || slices.ContainsFunc(s.Fields[:i], isDuplicate):
			return invalid("Partition field %q has no name, or repeats another field", f.Name)
		case slices.ContainsFunc(columns, hasNameOfOtherColumn):
			return invalid("Partition field %q has the name of a column that is not its source", f.Name)
		}
		if err := checkTransform(f.Transform, f.SourceID, columns); err != nil {
			return err
		}
	}
	return nil
}

func (o *sortOrder) validate(current *schema) error {
	columns := current.columns()
	for _, f := range o.Fields {
		if f.Direction != "asc" && f.Direction != "desc" || f.NullOrder != "nulls-first" && f.NullOrder != "nulls-last" {
			return invalid("Invalid direction or null-order: %q, %q", f.Direction, f.NullOrder)
		}
		if err := checkTransform(f.Transform, f.SourceID, columns); err != nil {
			return err
		}
	}
	return nil
}

var transforms = regexp.MustCompile(`^(identity|year|month|day|hour|(bucket|truncate)\[[1-9]\d{0,8}\])$`)

const timestamps = "timestamp timestamptz timestamp_ns timestamptz_ns"

// sourceTypes has the column types that each transform accepts.
var sourceTypes = map[string]string{
	"identity": "boolean int long float double decimal date time string uuid fixed binary unknown " + timestamps,
	"bucket":   "int long decimal date time string uuid fixed binary " + timestamps,
	"truncate": "int long decimal string binary",
	"year":     "date " + timestamps,
	"month":    "date " + timestamps,
	"day":      "date " + timestamps,
	"hour":     timestamps,
}

func checkTransform(transform string, sourceID int32, columns []column) error {
	switch source := find(columns, sourceID); {
	case transform == "void": // its column may have been dropped
	case !transforms.MatchString(transform):
		return invalid("Unknown transform: %q", transform)
	case source == nil:
		return invalid("The schema has no column with the source-id %d", sourceID)
	case source.inListOrMap || !source.dataType.is(sourceTypes[withoutParameters(transform)]):
		return invalid("Column %s cannot be the source of the transform %s", source.name, transform)
	}
	return nil
}
