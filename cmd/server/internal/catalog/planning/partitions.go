package planning

import (
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// partitioning is a partition spec, together with the conditions that a scan's filter implies for
// its fields.
type partitioning struct {
	id     int
	fields []*partitionField
	// projections maps each comparison to the fields derived from its column.
	projections map[*comparison][]projection
}

type partitionField struct {
	iceberg.PartitionField
	// valueType is nil if the scan doesn't know the source column, in which case the field prunes
	// nothing.
	valueType iceberg.Type
	// clientType is the type as which clients read the value, or nil if they read only null.
	clientType iceberg.Type
}

// projection is a comparison projected onto the partition field at position.
type projection struct {
	position int
	// matching holds for the partition of any row that matches the comparison, and failing for that
	// of any row that matches its negation.
	matching, failing *condition
}

func (p *Plan) partitioningOf(m iceberg.ManifestFile) (_ *partitioning, err error) {
	id := m.PartitionSpecID()
	if p.specs[id] == nil {
		p.specs[id], err = p.newPartitioning(int(id))
	}
	return p.specs[id], err
}

func (p *Plan) newPartitioning(id int) (*partitioning, error) {
	spec := p.source.Table.PartitionSpecByID(id)
	if spec == nil {
		return nil, fault.New(fault.Unsupported, "a manifest references unknown partition spec %d", id)
	}
	result := &partitioning{id: id, projections: map[*comparison][]projection{}}
	for position, field := range spec.Fields() {
		typed := &partitionField{field, resultType(field, p.columns.schema), resultType(field, p.currentColumns.schema)}
		if typed.clientType == nil && field.Transform == (iceberg.IdentityTransform{}) {
			// A scan of an old snapshot fills in the dropped column from this value, so null would
			// produce wrong rows.
			typed.clientType = typed.valueType
		}
		result.fields = append(result.fields, typed)
		if typed.valueType == nil {
			continue
		}
		for _, c := range p.filter.comparisons[field.SourceID()] {
			transform := field.Transform
			if c.transform != nil {
				if !c.transform.Equals(transform) {
					continue
				}
				transform = iceberg.IdentityTransform{} // the literals are already partition values
			}
			if err := p.filter.countLiterals(1 + len(c.literals)); err != nil {
				return nil, err
			}
			result.projections[c] = append(result.projections[c], projection{
				position, project(transform, c.operation, c.literals), project(transform, c.operation.Negate(), c.literals),
			})
		}
	}
	return result, nil
}

// resultType returns the type of a partition field's values, or nil if the schema lacks the source
// column or the field has no values of a known type.
func resultType(field iceberg.PartitionField, schema *iceberg.Schema) iceberg.Type {
	switch field.Transform.(type) {
	case iceberg.VoidTransform, iceberg.UnknownTransform:
		return nil
	}
	source, ok := schema.FindTypeByID(field.SourceID())
	if !ok || !isComparable(source) || !field.Transform.CanTransform(source) {
		return nil
	}
	return field.Transform.ResultType(source)
}

// identityOf returns the identity partition field for a column, or nil.
func (p *partitioning) identityOf(column int) *partitionField {
	for _, field := range p.fields {
		if field.SourceID() == column && field.Transform == (iceberg.IdentityTransform{}) {
			return field
		}
	}
	return nil
}

// isUnpartitioned reports whether all rows are in one partition. In format version 1, dropped
// fields remain with the void transform.
func (p *partitioning) isUnpartitioned() bool {
	return !slices.ContainsFunc(p.fields, func(f *partitionField) bool { return f.Transform != iceberg.VoidTransform{} })
}

// manifestEvaluator returns the evaluator for the rows in a manifest.
func (p *partitioning) manifestEvaluator(manifest iceberg.ManifestFile, rangeOf func(iceberg.Type, iceberg.FieldSummary) valueRange) evaluator {
	summaries := manifest.Partitions()
	return p.evaluator(func(position int) valueRange {
		if len(summaries) != len(p.fields) {
			return anyValue
		}
		r := rangeOf(p.fields[position].valueType, summaries[position])
		// A planned file needs all of its deletes.
		r.cautious = manifest.ManifestContent() == iceberg.ManifestContentDeletes
		return r
	})
}

// partitionEvaluator returns the evaluator for the rows in a partition, whose values are keyed by
// field ID. For cautious, see [valueRange].
func (p *partitioning) partitionEvaluator(values map[int]any, cautious bool) evaluator {
	return p.evaluator(func(position int) valueRange {
		value, ok := values[p.fields[position].FieldID]
		if !ok {
			return anyValue
		}
		r := rangeOfValue(p.fields[position].valueType, value)
		r.cautious = cautious
		return r
	})
}

// arrowEvaluator is like partitionEvaluator, but treats inequalities as PyIceberg's row filter
// does: neither null nor NaN matches one, and only NaN matches its negation.
func (p *partitioning) arrowEvaluator(values map[int]any) evaluator {
	evaluate := p.partitionEvaluator(values, false)
	return func(c *comparison) outcomes {
		possible := evaluate(c)
		if field := p.identityOf(c.column.ID); field != nil && !possible.match && !possible.fail {
			possible.fail = rangeOfValue(field.valueType, values[field.FieldID]).nan
		}
		return possible
	}
}

func (p *partitioning) evaluator(rangeOf func(position int) valueRange) evaluator {
	return func(c *comparison) outcomes {
		possible := anyOutcome
		for _, field := range p.projections[c] {
			r := rangeOf(field.position)
			if c.transform == nil && mayHaveOverflowed(p.fields[field.position], r) {
				continue
			}
			if exceedsWidth(p.fields[field.position], r) {
				continue
			}
			possible.match = possible.match && field.matching.mayMatch(r)
			possible.fail = possible.fail && field.failing.mayMatch(r)
			possible.undefined = possible.undefined && (r.null || r.nan) && c.operation != iceberg.OpIsNull && c.operation != iceberg.OpNotNull
		}
		return possible
	}
}
