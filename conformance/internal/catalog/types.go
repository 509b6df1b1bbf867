package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// The REST spec declares types and transforms as plain strings, so the values in this file come
// from the table spec.

// column is a column to test. In its JSON, each # becomes an unused field ID.
type column struct {
	// typeJSON is the column's type. more holds additional JSON fields, each preceded by a comma.
	typeJSON, more string
	// transform, if set, adds a partition field and a sort field on the column.
	transform string
}

var (
	boundaryTypes = slices.Concat(primitiveTypes,
		[]string{"decimal(38,0)", "decimal(1,0)", "decimal(38,38)", "decimal(1,1)", "decimal(38, 10)", "fixed[1]", "fixed[1024]"})
	format3Types = []string{
		"timestamp_ns", "timestamptz_ns", "unknown", "variant", "geometry", "geometry(srid:4326)", "geography", "geography(srid:4269, karney)",
	}
	nestedTypes = [][2]string{
		{"list of lists", listOf(listOf(`"int"`))},
		{"list of structs", listOf(structOf(`"decimal(38,0)"`))},
		{"map of maps", mapOf(`"string"`, mapOf(`"int"`, listOf(`"uuid"`)))},
		{"map with struct keys", mapOf(structOf(`"long"`), structOf(`"fixed[1]"`))},
		{"struct of structs", structOf(structOf(structOf(mapOf(`"date"`, `"binary"`))))},
	}
	// sourceTypes pairs transforms with the types that they are defined for.
	sourceTypes = [][2]string{
		{"identity", strings.Join(primitiveTypes, " ")},
		{"bucket[16]", "int long decimal(9,2) date time timestamp timestamptz string uuid fixed[16] binary"},
		{"truncate[16]", "int long decimal(9,2) string binary"},
		{"bucket[1] bucket[2147483647] truncate[1] truncate[2147483647] void", "long string"},
		{"year month day", "date timestamp timestamptz"},
		{"hour", "timestamp timestamptz"},
	}
	defaultValues = [][2]string{
		{"boolean", "false"},
		{"int", "0"},
		{"int", "-2147483648"},
		{"long", "9223372036854775807"},
		{"float", "1.5"},
		{"double", "-0.25"},
		{"decimal(9,2)", `"14.20"`},
		{"date", `"1969-12-31"`},
		{"time", `"22:31:08.123456"`},
		{"timestamp", `"2017-11-16T22:31:08.123456"`},
		{"timestamptz", `"2017-11-16T22:31:08.123456+00:00"`},
		{"timestamp_ns", `"2017-11-16T22:31:08.123456789"`},
		{"string", `""`},
		{"string", `"ü 雪"`},
		{"string", `"1"`},
		{"uuid", `"` + otherUUID + `"`},
		{"fixed[2]", `"0001"`},
		{"binary", `"0102"`},
	}
)

func listOf(element string) string {
	return `{"type":"list","element-id":#,"element-required":false,"element":` + element + `}`
}

func mapOf(key, value string) string {
	return `{"type":"map","key-id":#,"key":` + key + `,"value-id":#,"value-required":true,"value":` + value + `}`
}

func structOf(field string) string {
	return `{"type":"struct","fields":[{"id":#,"name":"a","required":true,"type":` + field + `}]}`
}

func typeTrials(format int) (trials []trial[column]) {
	for _, name := range boundaryTypes {
		trials = append(trials, trial[column]{input: column{typeJSON: encode(name)}, id: name, label: "type " + name})
	}
	for _, nested := range nestedTypes {
		trials = append(trials, trial[column]{input: column{typeJSON: nested[1]}, id: nested[0], label: "a " + nested[0]})
	}
	for _, name := range format3Types {
		if format >= 3 { // servers adopt the v3 types one at a time
			trials = append(trials, trial[column]{column{typeJSON: encode(name)}, name, "type " + name, true})
		}
	}
	return trials
}

func transformTrials(format int) (trials []trial[column]) {
	add := func(transforms, types string, mayReject bool) {
		for transform := range strings.FieldsSeq(transforms) {
			for name := range strings.FieldsSeq(types) {
				c := column{typeJSON: encode(name), transform: transform}
				trials = append(trials, trial[column]{c, transform + " of " + name, transform + " on " + name, mayReject})
			}
		}
	}
	for _, row := range sourceTypes {
		add(row[0], row[1], false)
	}
	if format >= 3 {
		add("identity bucket[16] year month day hour", "timestamp_ns timestamptz_ns", true)
	}
	return trials
}

// defaultTrials returns columns with default values. A server may reject them, but must not alter
// them.
func defaultTrials(int) (trials []trial[column]) {
	for _, row := range defaultValues {
		c := column{typeJSON: encode(row[0]), more: fmt.Sprintf(`,"initial-default":%s,"write-default":%[1]s`, row[1])}
		trials = append(trials, trial[column]{c, row[0] + " " + row[1], row[0] + " default " + row[1], true})
	}
	return trials
}

// columnCases send every type, transform or default value, both in a create request and in a
// commit.
func columnCases() (cases []definition) {
	add := func(k rest.Kind, format int, id, source, subject string, trials func(format int) []trial[column]) {
		for _, operation := range []string{"create" + kindName(k), commitOperation(k)} {
			d := newCase(operation+"/"+id, should, source, "the "+string(k)+" keeps "+subject, func(r *caseRun) {
				r.useFormat(format)
				next := r.nameGenerator(k)
				controlCase := operation + "/" + sampleCase + map[string]string{"updateTable": "-add-schema", "replaceView": "-add-view-version"}[operation]
				testGroups(r, controlCase, [][]trial[column]{trials(cmp.Or(r.format, defaultFormat))}, func(all []column) {
					r.testColumns(next(len(all) > 0), operation == commitOperation(k), all)
				})
			})
			d.inAllFormats = k == rest.Tables && format == 0
			cases = append(cases, d)
		}
	}
	add(rest.Tables, 0, "all-types", typesSource, "every type, including boundary precisions and lengths", typeTrials)
	add(rest.Views, 0, "all-types", typesSource, "every type, including boundary precisions and lengths", typeTrials)
	add(rest.Tables, 0, "all-transforms", partitioningSource, "every transform on every type, in its partition spec and sort order", transformTrials)
	add(rest.Tables, 3, "all-defaults", tableSpec+"Default values", "a default value of every type", defaultTrials)
	return cases
}

// testColumns creates an object with the extra columns or, if inCommit is set, adds them in a
// commit.
func (r *caseRun) testColumns(o *object, inCommit bool, extra []column) {
	if extra == nil {
		// Java rejects schema ID -1 if the commit didn't add a new schema.
		extra = []column{{typeJSON: `"int"`}}
	}
	fields, partitions, order := []string{columns}, []string(nil), []string(nil)
	lastID := 3 + len(extra) // nested fields come after the columns
	for i, c := range extra {
		for strings.Contains(c.typeJSON, "#") {
			lastID++
			c.typeJSON = strings.Replace(c.typeJSON, "#", fmt.Sprint(lastID), 1)
		}
		fields = append(fields, fmt.Sprintf(`{"id":%d,"name":"c%[1]d","required":false,"type":%s%s}`, 4+i, c.typeJSON, c.more))
		if c.transform != "" {
			partitions = append(partitions, fmt.Sprintf(`{"source-id":%d,"name":"p%[1]d","field-id":%d,"transform":%q}`, 4+i, 1000+i, c.transform))
		}
		if c.transform != "" && c.transform != "void" { // void defines no order
			order = append(order, fmt.Sprintf(`{"source-id":%d,"transform":%q,"direction":"asc","null-order":"nulls-first"}`, 4+i, c.transform))
		}
	}
	changes := []string{schemaField(join(fields...))}
	updates := []string{strings.Replace(addSchema(fields...), `"last-column-id":4`, fmt.Sprint(`"last-column-id":`, lastID), 1), useLastSchema}
	if partitions != nil {
		changes = append(changes, `"partition-spec":{"spec-id":0,"fields":[`+join(partitions...)+`]}`)
		updates = append(updates, `{"action":"add-spec","spec":{"spec-id":1,"fields":[`+join(partitions...)+`]}}`, useLastSpec)
	}
	if order != nil {
		changes = append(changes, `"write-order":{"order-id":1,"fields":[`+join(order...)+`]}`)
		updates = append(updates, `{"action":"add-sort-order","sort-order":{"order-id":1,"fields":[`+join(order...)+`]}}`, useLastOrder)
	}
	switch {
	case !inCommit:
		q := o.createRequest(join(changes...))
		r.expectCreated(o, q, r.succeed(q))
	case o.kind == rest.Views:
		r.commit("", r.create(o), updates[0], addVersion(2, sparkSQL), useLastVersion)
	default:
		r.requireColumnIDs(r.create(o))
		r.commit("", o, updates...)
	}
}
