package planning

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
)

// Client is a library that reads plans. Some libraries would return wrong rows for a valid plan; the planner refuses these scans.
type Client int

// The libraries that the planner distinguishes.
const (
	OtherClient Client = iota
	Java
	PyIceberg
	DuckDB
)

// ClientOf returns the library for the headers User-Agent and X-Client-Version. One is enough, because engines and gateways
// replace the first.
func ClientOf(userAgent, clientVersion string) Client {
	switch {
	case strings.HasPrefix(userAgent, "PyIceberg/"), strings.HasPrefix(clientVersion, "PyIceberg"):
		return PyIceberg
	case strings.HasPrefix(userAgent, "Apache-HttpClient/"), strings.HasPrefix(clientVersion, "Apache Iceberg"):
		return Java
	case strings.Contains(strings.ToLower(userAgent), "duckdb"):
		return DuckDB
	}
	return OtherClient
}

// mayRewrite reports whether the client may replace the planned files by the rows that it reads, as in a compaction or a
// copy-on-write DELETE. It then needs the rows that do not match the filter too, and their deletes. Java's option for this,
// ignoreResiduals, is not a part of the request, and Java does not apply it to a server's plan.
func (p *Plan) mayRewrite() bool { return p.source.Client == Java && p.scan.AllColumns }

// checkRewrite refuses a residual filter by which Java may skip a whole file. Its own plan would omit the file, but with
// the server's plan a rewrite would replace it by no rows.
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
		return unsupportedError("Java may skip a planned file by the filter on %q, and a scan of all columns may be a rewrite that loses these rows",
			p.columns.fullName(e.source))
	}
	return nil
}

// hasLiteralBeyondType reports whether a literal does not fit a column of 32 bits. Java replaces such a comparison by a constant.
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

// checkResidual refuses a residual filter that Java would evaluate wrongly. If the file's spec has fields, Java binds the
// filter to the current schema, also in a scan of an old snapshot, and simplifies it with the partition values.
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
		return unsupportedError("the column %q of the filter was renamed or dropped later, and Java looks for it in the current schema", name)
	case p.currentColumns.required[old.ID] && !p.columns.required[old.ID]:
		return unsupportedError("the column %q of the filter became required later, and Java would ignore its nulls", name)
	case isIdentity && isFloat(old.Type) && old.Type != current.Type:
		return unsupportedError("the partition column %q of the filter became a double later, and Java would round the filter differently", name)
	case isIdentity && e.transformed:
		return unsupportedError("Java ignores a transform in a filter on the partition column %q, also in its own plans; compare the column itself", name)
	}
	return nil
}

// checkLineage refuses a file for which the client would return null as the sequence number of rows. An update would
// store these nulls.
func (p *Plan) checkLineage(data *entry) error {
	if p.scan.Lineage && data.file.FirstRowID() != nil {
		return unsupportedError("the column %s needs the sequence numbers of files, which a plan cannot contain", iceberg.LastUpdatedSequenceNumberColumnName)
	}
	return nil
}

// checkDeleteKeys refuses equality deletes by a dropped partition column. Clients take its values from the partition, where
// they read only null, so deleted rows would return.
func checkDeleteKeys(keys []int, data *entry) error {
	for _, id := range keys {
		if field := data.spec.identityOf(id); field != nil && field.clientType == nil && data.partition[field.FieldID] != nil {
			return unsupportedError("equality deletes use the dropped column of the partition field %q", field.Name)
		}
	}
	return nil
}

// safePartitionValues returns how many partition values of a data file the client may receive.
//
// If an imported file lacks a partition column, PyIceberg takes the JSON of the partition value without converting it. A date
// then equals no date, and a binary value becomes its hexadecimal text. If the statistics leave open whether the file has
// the column, the value is omitted: PyIceberg then fails only if it needs the value.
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
		return 0, unsupportedError("the file %s lacks the column of the partition field %q, and PyIceberg misreads partition values of type %s",
			data.file.FilePath(), field.Name, field.clientType)
	}
	return len(data.spec.fields), nil
}
