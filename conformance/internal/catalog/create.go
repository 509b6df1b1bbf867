package catalog

import (
	"fmt"
	"maps"
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// createCase is a case that creates a table.
type createCase struct {
	id, title, source string
	// changes holds the JSON fields that override the default request; see object.createRequest.
	changes string
	// want is a pattern for the resulting metadata. If it is empty, the request is invalid.
	want string
	// format is the format version that the case requires, if any.
	format int
	// feature names the optional feature that the request uses, if any; see tryFeature.
	feature string
}

const (
	createSource       = "schema CreateTableRequest"
	typesSource        = tableSpec + "Schemas and Data Types"
	partitioningSource = tableSpec + "Partitioning"
	sortingSource      = tableSpec + "Sorting"
	metadataSource     = tableSpec + "Table Metadata Fields"
	hasColumns         = `{"current-schema":{"fields":[{"name":"id"}]}}`
)

var primitiveTypes = strings.Fields("boolean int long float double decimal(9,2) date time timestamp timestamptz string uuid fixed[16] binary")

// omittedFields maps the IDs of create and commit cases to their definition.omits.
var omittedFields = map[string]string{
	"no-stage-create": "CreateTableRequest.stage-create", "no-properties": "CreateTableRequest.properties",
	"no-schema-id": "Schema.schema-id", "no-partition-ids": "PartitionSpec.spec-id PartitionField.field-id",
	"add-schema-last-column": "AddSchemaUpdate.last-column-id", "add-spec-reused-field": "PartitionField.field-id",
}

var createCases = []createCase{
	{id: "no-stage-create", title: "stage-create is optional", source: createSource, changes: `"stage-create":null`, want: hasColumns},
	{id: "no-properties", title: "properties is optional", source: createSource, changes: `"properties":null`, want: hasColumns},
	{
		id: "no-schema-id", title: "schema-id is optional", source: "schema Schema",
		changes: `"schema":{"type":"struct","fields":[` + columns + `]}`, want: hasColumns,
	},
	{
		id: "no-partition-ids", title: "spec-id and field-id are optional in a partition spec", source: "schema PartitionSpec",
		changes: `"partition-spec":{"fields":[{"source-id":2,"name":"text","transform":"identity"}]}`,
		want:    `{"default-spec":{"fields":[{"name":"text","transform":"identity"}]}}`,
	},
	{
		id: "primitive-types", title: "a table keeps columns of all primitive types", source: typesSource,
		changes: schemaField(columnsOf(primitiveTypes...)), want: columnsPattern(columnsOf(primitiveTypes...)),
	},
	{
		id: "nested-types", title: "a table keeps structs, lists, maps and comments", source: typesSource,
		changes: schemaField(nestedColumns), want: columnsPattern(nestedColumns),
	},
	{
		id: "partitioned", title: "a table keeps its partition spec", source: createSource,
		changes: `"partition-spec":` + partitionSpec(0, 1, "bucket[16]"), want: `{"default-spec":{"fields":[{"name":"part","transform":"bucket[16]"}]}}`,
	},
	{
		id: "sorted", title: "a table keeps its sort order", source: createSource,
		changes: `"write-order":` + sortOrder(2), want: hasSortOrder,
	},
	{
		id: "format-3-types", title: "a v3 table keeps nanosecond timestamps", source: typesSource, format: 3, feature: "nanosecond timestamps",
		changes: schemaField(columnsOf("timestamp_ns", "timestamptz_ns")), want: columnsPattern(columnsOf("timestamp_ns", "timestamptz_ns")),
	},
	{
		id: "format-3-defaults", title: "a v3 table keeps default values", source: "schema StructField", format: 3, feature: "default values",
		changes: schemaField(columnWithDefault), want: columnsPattern(columnWithDefault),
	},

	{id: "invalid-type", title: "an unknown type is rejected", source: typesSource, changes: schemaField(columnsOf("no-such-type"))},
	{id: "invalid-decimal", title: "a decimal with more than 38 digits is rejected", source: typesSource, changes: schemaField(columnsOf("decimal(39,2)"))},
	{
		id: "invalid-column-names", title: "duplicate column names are rejected", source: typesSource,
		changes: schemaField(columns + `,{"id":4,"name":"id","type":"int","required":false}`),
	},
	{
		id: "invalid-identifier", title: "an optional column is rejected as an identifier field", source: tableSpec + "Identifier Field IDs",
		changes: `"schema":{"type":"struct","schema-id":0,"identifier-field-ids":[2],"fields":[` + columns + `]}`,
	},
	{
		id: "invalid-partition-source", title: "a partition field with an unknown source column is rejected", source: partitioningSource,
		changes: `"partition-spec":` + partitionSpec(0, 99, "identity"),
	},
	{
		id: "invalid-transform", title: "a transform that does not support its column's type is rejected", source: partitioningSource,
		changes: `"partition-spec":` + partitionSpec(0, 2, "hour"),
	},
	{id: "invalid-sort-source", title: "a sort field with an unknown source column is rejected", source: sortingSource, changes: `"write-order":` + sortOrder(99)},
	{
		id: "invalid-type-for-format", title: "a v3 type is rejected in a v2 table", source: typesSource, format: 2,
		changes: schemaField(columnsOf("timestamp_ns")),
	},
}

const (
	nestedColumns = `{"id":1,"name":"s","required":false,"doc":"ü 雪","type":{"type":"struct","fields":[{"id":4,"name":"a","type":"int","required":true}]}},` +
		`{"id":2,"name":"l","required":false,"type":{"element-id":5,"type":"list","element":"string","element-required":true}},` +
		`{"id":3,"name":"m","required":true,"type":{"key-id":6,"value-id":7,"type":"map","key":"string","value":"double","value-required":false}}`
	columnWithDefault = `{"id":1,"name":"n","type":"int","required":false,"write-default":7}`
)

func schemaField(fields string) string {
	return `"schema":{"type":"struct","schema-id":0,"fields":[` + fields + `]}`
}

// columnsOf returns a column for each type.
func columnsOf(types ...string) string {
	var fields []string
	for i, name := range types {
		fields = append(fields, fmt.Sprintf(`{"id":%d,"name":"c%[1]d","type":%q,"required":false}`, i+1, name))
	}
	return strings.Join(fields, ",")
}

var fieldIDs = regexp.MustCompile(`"([a-z]+-)?id":\d+,`)

// columnsPattern returns a pattern that matches metadata with these columns. It ignores their IDs,
// which the server may reassign.
func columnsPattern(fields string) string {
	return `{"current-schema":{"fields":[` + fieldIDs.ReplaceAllString(fields, "") + `]}}`
}

func createTableCases() (cases []definition) {
	for _, c := range createCases {
		level := must
		if strings.HasPrefix(c.source, tableSpec) {
			level = should
		}
		d := newCase("createTable/"+c.id, level, c.source, c.title, c.run)
		// Without properties, the server chooses the format.
		d.inAllFormats, d.omits = c.format == 0 && c.id != "no-properties", strings.Fields(omittedFields[c.id])
		cases = append(cases, d)
	}
	for format := 1; format <= 3; format++ {
		cases = append(cases, newCase(fmt.Sprint("createTable/format-", format), should, metadataSource,
			fmt.Sprintf("a v%d table has all required metadata fields", format),
			func(r *caseRun) { r.expectRequiredFields(r.load(r.newTableInFormat(format)), format) }))
	}
	return append(cases,
		newCase("createTable/field-ids", should, partitioningSource, "partition, sort and identifier fields follow their columns if the server reassigns IDs", testFieldIDs),
		// The spec doesn't forbid the server from choosing a different location.
		newCase("createTable/location", quality, createSource, "a custom location is either used or rejected", func(r *caseRun) {
			first := r.newObject(rest.Tables)
			o, location := first.sibling(rest.Tables, "two"), first.expand(`"location":"${location}-chosen"`)
			got := r.tryFeature(customLocations, o.createRequest(location))
			r.expectPattern(runner.WrongDetail, "in the response's metadata", o.update(got), "{"+location+"}")
			r.expectStored(o, "{"+location+"}")
		}),
		newCase("createTable/null-members", quality, createSource, "null is accepted in optional fields, as the Java client sends it", func(r *caseRun) {
			q := r.newName(rest.Tables).createRequest("")
			maps.Copy(rest.AsObject(q.Body), jsonObject{"location": nil, "partition-spec": nil, "write-order": nil})
			r.succeed(q)
		}))
}

func (c createCase) run(r *caseRun) {
	var o *object
	if c.format == 0 {
		o = r.newName(rest.Tables)
	} else {
		o = r.newTableInFormat(c.format).sibling(rest.Tables, "two")
		c.changes += "," + formatField(c.format)
	}
	if q := o.createRequest(c.changes); c.want == "" {
		r.expectInvalidRejected(q, o)
	} else {
		r.expectApplied(o, r.tryFeature(c.feature, q), c.want)
	}
}

func formatField(format int) string {
	return fmt.Sprintf(`"properties":{"conform.old":"1","format-version":"%d"}`, format)
}

// newTableInFormat creates a table with the given format version. The format-version property is a
// client convention rather than part of the spec, so the case is skipped if the server rejects or
// ignores it.
func (r *caseRun) newTableInFormat(format int) *object {
	o := r.newName(rest.Tables)
	if format == defaultFormat || format == r.format {
		r.create(o)
	} else {
		o.update(r.tryFeature(fmt.Sprint("format version ", format), o.createRequest(formatField(format))))
	}
	if got := asInt(o.metadata["format-version"]); got != int64(format) {
		r.skipf("the server created a v%d table instead of v%d", got, format)
	}
	return o
}

func (r *caseRun) expectRequiredFields(metadata jsonObject, format int) {
	required := "table-uuid location last-updated-ms last-column-id"
	if format >= 2 {
		required += " last-sequence-number schemas current-schema-id partition-specs default-spec-id last-partition-id sort-orders default-sort-order-id"
	}
	if format >= 3 {
		required += " next-row-id"
	}
	for name := range strings.FieldsSeq(required) {
		if metadata[name] == nil {
			r.failAtf("/"+name, "/metadata/%s was missing, but format version %d requires it", name, format)
		}
	}
}

// testFieldIDs creates a table with unusual field IDs. The server may keep or reassign them, as
// long as it does so consistently.
func testFieldIDs(r *caseRun) {
	o := r.newName(rest.Tables)
	r.succeed(o.createRequest(`"schema":{"type":"struct","schema-id":0,"identifier-field-ids":[7],"fields":[` +
		`{"id":7,"name":"id","type":"long","required":true},{"id":1,"name":"text","type":"string","required":false}]},` +
		`"partition-spec":` + partitionSpec(0, 1, "bucket[16]") + `,"write-order":` + sortOrder(7)))
	r.load(o)
	ids := o.columnIDs()
	r.expectContent("after reloading the table", o.metadata, fmt.Sprintf(`{"default-spec":{"fields":[{"source-id":%d}]},`+
		`"default-sort-order":{"fields":[{"source-id":%d}]},"current-schema":{"identifier-field-ids":[%[2]d]}}`, ids["text"], ids["id"]))
	if last := asInt(o.metadata["last-column-id"]); last < max(ids["text"], ids["id"]) {
		r.failf("last-column-id was %d, but the column IDs were %v", last, ids)
	}
}
