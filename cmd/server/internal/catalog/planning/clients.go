package planning

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/apache/iceberg-go"
)

// Client identifies the library that reads a plan. Some libraries return wrong rows for certain
// valid plans, so the planner rejects those scans.
type Client int

// The libraries that the planner distinguishes.
const (
	OtherClient Client = iota
	Java
	PyIceberg
	DuckDB
)

// mayRewrite reports whether the client may replace the planned files with the rows it reads, as in
// a compaction or a copy-on-write DELETE. It then also needs the rows that don't match the filter,
// and their deletes. Java's option for this, ignoreResiduals, isn't sent in the request, and Java
// doesn't apply it to a server-side plan.
func (p *Plan) mayRewrite() bool { return p.source.Client == Java && p.scan.AllColumns }

// checkRewrite rejects a residual filter that could make Java skip a whole file. Java's own plan
// would omit that file, but with the server's plan, a rewrite would replace it with no rows.
func (p *Plan) checkRewrite(e *expression, spec *partitioning, evaluate evaluator) error {
	if e == nil || !p.mayRewrite() {
		return nil
	}
	if e.source == nil {
		return cmp.Or(p.checkRewrite(e.left, spec, evaluate), p.checkRewrite(e.right, spec, evaluate))
	}
	maySkip := false
	if c := e.comparison; c != nil {
		maySkip = spec.identityOf(e.source.ID) != nil && !evaluate(c).undefined || c.hasLiteralBeyondType()
	} else if !isComparable(e.source.Type) {
		_, isNested := e.source.Type.(iceberg.NestedType)
		maySkip = !isNested || p.columns.required[e.source.ID] && bytes.Contains(e.text, []byte(`"is-null"`))
	}
	if maySkip {
		return unsupportedError("Java may skip a planned file because of the filter on %q, which would lose rows if this scan of all columns is part of a rewrite",
			p.columns.fullName(e.source))
	}
	return nil
}

// hasLiteralBeyondType reports whether a literal is out of range for a 32-bit column. Java folds
// such a comparison to a constant.
func (c *comparison) hasLiteralBeyondType() bool {
	switch c.column.Type.(type) {
	case iceberg.Int32Type, iceberg.Float32Type, iceberg.DateType:
		return slices.ContainsFunc(c.literals, func(l literal) bool {
			n, _ := l.low.(iceberg.Int64Literal)
			f, _ := l.low.(iceberg.Float64Literal)
			return l.low == nil || n < math.MinInt32 || n > math.MaxInt32 || math.Abs(float64(f)) > math.MaxFloat32
		})
	}
	return false
}

// checkResidual rejects a residual filter that Java would evaluate incorrectly. If the file's spec
// has any fields, Java binds the filter to the current schema, even when scanning an old snapshot,
// and simplifies it using the partition values.
func (p *Plan) checkResidual(e *expression, spec *partitioning) error {
	if e == nil || p.source.Client != Java || len(spec.fields) == 0 {
		return nil
	}
	if e.source == nil {
		return cmp.Or(p.checkResidual(e.left, spec), p.checkResidual(e.right, spec))
	}
	name, old := p.columns.fullName(e.source), e.source
	current, err := p.currentColumns.find(name)
	switch isIdentity := spec.identityOf(old.ID) != nil; {
	case err != nil || current.ID != old.ID:
		return unsupportedError("filter column %q was later renamed or dropped, and Java looks for it in the current schema", name)
	case p.currentColumns.required[old.ID] && !p.columns.required[old.ID]:
		return unsupportedError("filter column %q was later made required, and Java would ignore its nulls", name)
	case isIdentity && isFloat(old.Type) && old.Type != current.Type:
		return unsupportedError("the filter's partition column %q was later promoted to double, and Java would round the filter differently", name)
	case isIdentity && e.transformed:
		return unsupportedError("Java ignores a transform in a filter on partition column %q, even when it plans the scan itself; filter on the column directly", name)
	}
	return nil
}

// checkLineage rejects a file for which the client would read the rows' sequence numbers as null.
// An update would then store those nulls.
func (p *Plan) checkLineage(data *entry) error {
	if p.scan.Lineage && data.file.FirstRowID() != nil {
		return unsupportedError("column %s requires file sequence numbers, which a plan cannot include", iceberg.LastUpdatedSequenceNumberColumnName)
	}
	return nil
}

// checkDeleteKeys rejects equality deletes on a dropped partition column. Clients take that
// column's values from the partition, where they read only null, so deleted rows would reappear.
func checkDeleteKeys(keys []int, data *entry) error {
	for _, id := range keys {
		if field := data.spec.identityOf(id); field != nil && field.clientType == nil && data.partition[field.FieldID] != nil {
			return unsupportedError("equality deletes use the dropped source column of partition field %q", field.Name)
		}
	}
	return nil
}

// isNeedlessImport reports whether a data file may lack a partition column, and PyIceberg's filter
// rules out its partition. PyIceberg can't read such a file in a null or NaN partition.
//
// A file that has the columns is always readable, and may match despite its partition: add_files
// puts files without statistics in the null partition.
func (p *Plan) isNeedlessImport(e *entry) bool {
	if p.source.Client != PyIceberg || e.file.ContentType() != iceberg.EntryContentData ||
		p.filter.root.mayMatch(e.spec.arrowEvaluator(e.partition), false) {
		return false
	}
	counts, sizes := e.file.ValueCounts(), e.file.ColumnSizes()
	return slices.ContainsFunc(e.spec.fields, func(f *partitionField) bool {
		return f.Transform == iceberg.IdentityTransform{} && counts[f.SourceID()] == 0 && sizes[f.SourceID()] == 0
	})
}

// safePartitionValues returns how many of a data file's partition values can safely be sent to the
// client.
//
// If an imported file lacks a partition column, PyIceberg uses the partition value's JSON without
// converting it, so a date never equals another date, and a binary value becomes its hex string. If
// the statistics don't show whether the file has the column, the value is omitted, and PyIceberg
// fails only if it needs it.
func (p *Plan) safePartitionValues(data *entry) (int, error) {
	for i, field := range data.spec.fields {
		if p.source.Client != PyIceberg || field.Transform != (iceberg.IdentityTransform{}) || data.partition[field.FieldID] == nil {
			continue
		}
		switch field.clientType.(type) {
		case iceberg.BooleanType, iceberg.Int32Type, iceberg.Int64Type, iceberg.Float32Type, iceberg.Float64Type, iceberg.StringType:
			continue
		}
		counts := data.file.ValueCounts()
		if _, hasColumn := counts[field.SourceID()]; hasColumn {
			continue
		}
		lacksCounts := len(counts) == 0 || slices.ContainsFunc(p.columns.schema.Fields(), func(c iceberg.NestedField) bool {
			_, isCounted := counts[c.ID]
			return !isCounted && isComparable(c.Type) && data.spec.identityOf(c.ID) == nil
		})
		if lacksCounts {
			return i, nil
		}
		return 0, unsupportedError("file %s lacks the source column of partition field %q, and PyIceberg misreads partition values of type %s",
			data.file.FilePath(), field.Name, field.clientType)
	}
	return len(data.spec.fields), nil
}
