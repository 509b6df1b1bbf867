//go:build interop

package differential

import (
	"cmp"
	"fmt"
	"slices"
)

// defaults lists default values for each type, some valid and some near misses.
var defaults = decode[map[string][]any](`{
	"boolean": [true, "true", 1], "int": [7, -0, -2147483648, 3000000000, 1.0, "1"], "long": [9007199254740993, 9223372036854775808, 1e3],
	"float": [1.5, 0, 1e3, "NaN"], "double": [-0.0, 7, 1E-3, "1.5"], "string": ["", "ü", 1],
	"decimal(9,2)": ["1.50", "1.5", "-.50", "150E-2", "12345678901.00", 1.50, "."], "decimal(38, 0)": ["1", "+1.", "1E+1", ""],
	"date": ["2024-02-29", "2023-02-29", "infinity", "+10000-01-01", "10000-01-01", "-0001-01-01", "-0000-01-01", "2024-1-5", 19000],
	"time": ["10:30:00.123456", "10:30", "24:00:00", "10:30:60", "1:30:00", "10:30:00.1234567891", "10:30:00Z", "10:30:00."],
	"timestamp": ["2024-01-15T10:30:00", "2024-01-15 10:30:00", "2024-01-15t10:30", "2024-01-15T10:30:00Z", "2024-01-15", "+300000-01-01T00:00"],
	"timestamptz": ["2024-01-15T10:30:00+00:00", "2024-01-15T10:30:00Z", "2024-01-15T10:30:00+02:00", "2024-01-15T10:30:00", "2024-01-15T10:30:00+00"],
	"uuid": ["f79c3e09-677c-4bbd-a479-3f349cb785e7", "F79C3E09677C4BBDA4793F349CB785E7", "x"],
	"binary": ["0aFF", "", "aGk=", "abc"], "fixed[2]": ["00ff", "00"],
	"timestamp_ns": ["2024-01-15T10:30:00.123456789", "2263-01-01T00:00:00"], "timestamptz_ns": ["2024-01-15T10:30:00.5-00:00", "1600-01-01T00:00Z"]
}`)

var (
	oldTypes = []any{
		"boolean", "int", "long", "float", "double", "string", "decimal(9,2)", "decimal(38, 0)", "date", "time",
		"timestamp", "timestamptz", "uuid", "binary", "fixed[2]",
	}
	newTypes = []any{"timestamp_ns", "timestamptz_ns", "variant", "unknown", "geometry", "geometry(srid:3857)", "geography(OGC:CRS84, karney)"}
	oddTypes = []any{
		"decimal(39,0)", "decimal(2,5)", "decimal( 9 , 2 )", "decimal(9,-1)", "fixed[0]", "fixed[ 3 ]", "fixed[2147483648]",
		"fixed[2]x", "geometry()", "geography(a,b)", "geography(a)", "timestamp_ns", "integer",
	}
)

// generator produces mostly valid requests for a table or view.
type generator struct {
	random
	// current is the metadata as Java writes it. The generator modifies it as it goes, for later
	// updates in the same commit.
	current object
	// schema is the current schema.
	schema object
}

func newGenerator(r random, text string) *generator {
	g := &generator{random: r, current: decode[object](text), schema: object{}}
	for _, schema := range elements(g.current["schemas"]) {
		if number(schema.(object)["schema-id"]) == number(g.current["current-schema-id"]) {
			g.schema = schema.(object)
		}
	}
	return g
}

func (g *generator) version() int64 { return number(g.current["format-version"]) }

// next increments a counter in the metadata.
func (g *generator) next(counter string) int64 {
	n := number(g.current[counter]) + 1
	g.current[counter] = n
	return n
}

// name returns a column or partition field name. Some names repeat, to cause conflicts.
func (g *generator) name() any {
	if g.oneIn(3) {
		return g.mostly(g.pick("a", "b", "c"), "a.b", "A", "a.element", "ü \"")
	}
	return fmt.Sprint("n", g.IntN(1000))
}

func (g *generator) columnType() any {
	id := func() int64 { return g.next("last-column-id") }
	switch choice := g.IntN(40); {
	case choice < 2:
		return object{"type": "struct", "fields": g.some(0, 2, g.column)}
	case choice < 4:
		return object{"type": "list", "element-id": id(), "element": g.columnType(), "element-required": g.oneIn(2)}
	case choice < 6:
		return object{"type": "map", "key-id": id(), "key": g.columnType(), "value-id": id(), "value": g.columnType(), "value-required": g.oneIn(2)}
	case choice < 7:
		return g.pick(oddTypes...)
	case choice < 15 && g.version() == 3:
		return g.pick(newTypes...)
	}
	return g.pick(oldTypes...)
}

func (g *generator) column() any {
	column := object{"id": g.mostly(g.next("last-column-id"), 0, 100+g.IntN(100)), "name": g.name(), "type": g.columnType(), "required": g.oneIn(3)}
	if g.oneIn(8) {
		column["doc"] = "text"
	}
	if g.oneIn(10) || g.version() == 3 && g.oneIn(4) {
		values := defaults[fmt.Sprint(column["type"])]
		if values == nil {
			values = []any{object{}, []any{}, "x", nil}
		}
		column[g.pick("initial-default", "write-default").(string)] = g.pick(values...)
	}
	return column
}

// evolveSchema adds, drops, renames or changes columns.
func (g *generator) evolveSchema() object {
	columns := decode[[]any](encode(g.schema["fields"]))
	switch choice := g.IntN(6); {
	case len(columns) == 0 || choice < 3:
		columns = append(columns, g.some(1, 3, g.column)...)
	case choice == 3:
		i := g.IntN(len(columns))
		columns = slices.Delete(columns, i, i+1)
	case choice == 4:
		g.pick(columns...).(object)["name"] = g.name()
	default:
		g.pick(columns...).(object)["type"] = g.columnType()
	}
	g.schema = object{"type": "struct", "schema-id": g.IntN(3), "fields": columns}
	if g.oneIn(12) {
		g.schema["identifier-field-ids"] = []any{g.sourceField()["source-id"]}
	}
	return g.schema
}

// sourceField returns the source and the transform of a partition field or a sort field.
func (g *generator) sourceField() object {
	column := object{}
	if all := objectsIn(g.schema["fields"]); len(all) > 0 {
		column = all[g.IntN(len(all))]
	}
	transform := g.pick("identity", "identity", "bucket[4]", "void")
	switch column["type"] {
	case "date", "timestamp", "timestamptz", "timestamp_ns":
		transform = g.pick(transform, "year", "month", "day", "hour")
	case "int", "long", "string", "binary", "decimal(9,2)":
		transform = g.pick(transform, "truncate[3]")
	}
	field := object{"transform": g.mostly(transform, "day", "truncate[1]", "zorder", "bucket[0]", "bucket[-1]", "bucket[2147483648]", "x[2147483648]")}
	if id := cmp.Or(column["id"], column["element-id"], column["value-id"], any(99)); g.oneIn(40) {
		field["source-ids"] = []any{id}
	} else {
		field["source-id"] = id
	}
	return field
}

func (g *generator) spec() object {
	if g.version() == 1 || g.current["last-partition-id"] == nil {
		g.current["last-partition-id"] = 999
	}
	return object{"spec-id": g.IntN(3), "fields": g.some(0, 2, func() any {
		field := g.sourceField()
		field["name"], field["field-id"] = g.name(), g.mostly(g.next("last-partition-id"), 1000)
		return field
	})}
}

func (g *generator) order() object {
	fields := g.some(0, 2, func() any {
		field := g.sourceField()
		field["direction"], field["null-order"] = g.pick("asc", "desc"), g.pick("nulls-first", "nulls-last")
		return field
	})
	return object{"order-id": len(fields), "fields": fields}
}
