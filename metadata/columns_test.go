package metadata_test

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/metadata"
)

func field(id int, name, fieldType string) string {
	return fmt.Sprintf(`{"id":%d,"name":"%s","required":false,"type":%s}`, id, name, fieldType)
}

func structOf(fields ...string) string {
	return `{"type":"struct","fields":[` + strings.Join(fields, ",") + `]}`
}

// fileWithSchemas returns a metadata file whose last schema is the current one. Their IDs start at
// 1, as if the first schema had expired.
func fileWithSchemas(lastColumn int, schemas ...string) string {
	var numbered []string
	for i, schema := range schemas {
		numbered = append(numbered, fmt.Sprintf(`{"schema-id":%d,%s`, i+1, schema[1:]))
	}
	return fmt.Sprintf(`{"format-version":1,"table-uuid":"9c12d441-03fe-4693-9a96-a0705ddf69c1","location":"s3://lake/t",
		"last-updated-ms":1,"current-schema-id":%d,"schemas":[%s],"partition-spec":[],"last-column-id":%d}`,
		len(schemas), strings.Join(numbered, ","), lastColumn)
}

func TestLowLastColumnIDIsRaised(t *testing.T) {
	t.Parallel()
	id := field(1, "id", `"long"`)
	with := func(fieldType string) string { return structOf(id, field(2, "c", fieldType)) }
	mapOf := func(key, value int, valueType string) string {
		return fmt.Sprintf(`{"type":"map","key-id":%d,"key":"string","value-id":%d,"value":%s,"value-required":false}`,
			key, value, valueType)
	}
	nested := structOf(field(7, "salary", `"long"`))
	for name, file := range map[string]string{
		"top-level":          fileWithSchemas(1, structOf(id, field(7, "c", `"long"`))),
		"struct":             fileWithSchemas(2, with(nested)),
		"list":               fileWithSchemas(2, with(`{"type":"list","element-id":7,"element":"long","element-required":false}`)),
		"map key":            fileWithSchemas(2, with(mapOf(7, 3, `"long"`))),
		"map value":          fileWithSchemas(2, with(mapOf(3, 7, `"long"`))),
		"struct in a map":    fileWithSchemas(2, with(mapOf(3, 4, nested))),
		"dropped":            fileWithSchemas(2, with(nested), structOf(id)),
		"unpaired surrogate": fileWithSchemas(2, structOf(field(1, `\ud800`, `"long"`), field(2, "c", nested))),
		"correct":            fileWithSchemas(7, with(nested)),
		"expired schema":     fileWithSchemas(7, structOf(id)),
		"single schema": `{"format-version":1,"location":"s3://lake/t","last-updated-ms":1,"last-column-id":2,"partition-spec":[],
			"schema":` + with(nested) + `}`,
	} {
		reader := readerOf([]byte(file))
		for _, read := range []func(context.Context, string) (*metadata.Table, error){reader.LoadTable, reader.ParseTable} {
			if table, err := read(t.Context(), "f"); err != nil {
				t.Errorf("%s: %v", name, err)
			} else if !strings.Contains(string(table.JSON()), `"last-column-id":7`) {
				t.Errorf("%s: got %s, want last-column-id 7", name, table.JSON())
			}
		}
	}
}

func TestColumnNumberedFromLowLastColumnID(t *testing.T) {
	t.Parallel()
	long := func(id int, name string) string { return field(id, name, `"long"`) }
	id, salary, grade, bonus := long(1, "id"), long(3, "salary"), long(4, "grade"), long(3, "bonus")
	pay := func(fields ...string) string { return field(2, "pay", structOf(fields...)) }
	full := structOf(id, pay(salary, grade))
	current, dropped := fileWithSchemas(2, full), fileWithSchemas(2, full, structOf(id))
	expired := fileWithSchemas(2, structOf(id, pay(grade)))
	for name, test := range map[string]struct {
		file, added string
		want        int
	}{
		"a current field's ID":       {current, structOf(id, pay(salary, grade), bonus), 400},
		"a replaced field's ID":      {current, structOf(id, pay(grade, bonus)), 409},
		"that ID with another type":  {current, structOf(id, pay(field(3, "note", `"string"`), grade)), 409},
		"that ID in another parent":  {current, structOf(id, pay(grade), salary), 409},
		"a dropped field's ID":       {dropped, structOf(id, bonus), 409},
		"a dropped field's name too": {dropped, full, 409},
		"an expired field's ID":      {expired, structOf(id, pay(grade), bonus), 409},
		"the corrected counter":      {current, structOf(id, pay(grade, long(5, "bonus"))), 200},
		"a rename":                   {current, structOf(id, pay(long(3, "wage"), grade)), 200},
		"a move":                     {current, structOf(id, pay(grade, salary)), 200},
	} {
		table := must(readerOf([]byte(test.file)).LoadTable(t.Context(), "f"))
		commit := commitOf(`{"action":"add-schema","schema":%s},{"action":"set-current-schema","schema-id":-1}`, test.added)
		if next, err := commit.Apply(t.Context(), table); status(next, err) != test.want {
			t.Errorf("%s: got %v, want status %d", name, err, test.want)
		}
	}

	// Another commit has stored the corrected counter since the client read the file.
	files := fstest.MapFS{"f": {Data: []byte(expired)}}
	reader := metadata.NewReader(func(_ context.Context, location string) (fs.File, error) { return files.Open(location) })
	next := must(commitOf(`{"action":"set-properties","updates":{"a":"b"}}`).Apply(t.Context(), must(reader.LoadTable(t.Context(), "f"))))
	files["g"] = &fstest.MapFile{Data: next.JSON()}
	commit := commitOf(`{"action":"add-schema","schema":%s}`, structOf(id, pay(grade), bonus))
	if next, err := commit.Apply(t.Context(), must(reader.LoadTable(t.Context(), "g"))); status(next, err) != 409 {
		t.Errorf("after another commit: got %v, want status 409", err)
	}
}

func TestColumnID(t *testing.T) {
	t.Parallel()
	long := func(id int, name string) string { return field(id, name, `"long"`) }
	listOf := func(id int, element string) string {
		return fmt.Sprintf(`{"type":"list","element-id":%d,"element":%s,"element-required":false}`, id, element)
	}
	nested := fileWithSchemas(20, structOf(
		long(1, "id"), long(2, "ID"), long(3, "a.b"), field(4, "a", structOf(long(5, "c.d"))),
		field(6, "points", listOf(7, structOf(long(8, "x"), long(9, "y")))), long(10, "points.y"),
		field(11, "m", `{"type":"map","key-id":12,"key":`+structOf(long(13, "k"))+
			`,"value-id":14,"value":`+structOf(long(15, "v"))+`,"value-required":false}`),
		field(16, "p", structOf(field(17, "q", listOf(18, structOf(long(19, "r")))))),
		field(20, "p.q.r", `"long"`)))
	swapped := fileWithSchemas(3, structOf(long(1, "a"), long(2, "b"), long(3, "gone")), structOf(long(1, "b"), long(2, "a")))
	for _, test := range []struct {
		file string
		ids  map[string]int
		errs map[string]string
	}{
		{
			nested,
			map[string]int{
				"id": 1, "ID": 2, "a.b": 3, "a": 4, "a.c.d": 5, "points.element": 7, "points.element.x": 8, "points.x": 8,
				"points.element.y": 9, "m.key": 12, "m.key.k": 13, "m.value": 14, "m.value.v": 15, "m.v": 15, "p.q.element.r": 19,
			},
			map[string]string{
				"Id": "no column", "": "no column", "x": "no column", "a.c": "no column", "m.k": "no column",
				"points.y": `ambiguous: it matches "points.y" (ID 10) and "points.element.y" (ID 9)`, "p.q.r": "ambiguous",
			},
		},
		{swapped, map[string]int{"a": 2, "b": 1}, map[string]string{"gone": "no column"}},
		{strings.Replace(swapped, `"current-schema-id":2`, `"current-schema-id":1`, 1), map[string]int{"a": 1, "gone": 3}, nil},
		{strings.Replace(swapped, `"current-schema-id":2`, `"current-schema-id":9`, 1), nil, map[string]string{"a": "no current schema"}},
		{fileWithSchemas(3, structOf(long(1, "a.b"), field(2, "a", structOf(long(3, "b"))))), nil, map[string]string{"a.b": "multiple fields"}},
		{
			`{"format-version":1,"location":"s3://lake/t","last-updated-ms":1,"last-column-id":7,"partition-spec":[],
			"schema":` + structOf(long(7, "only")) + `}`, map[string]int{"only": 7}, nil,
		},
	} {
		table := must(readerOf([]byte(test.file)).LoadTable(t.Context(), "f"))
		var lookups sync.WaitGroup // a Table is safe for concurrent use
		for name, want := range test.ids {
			lookups.Go(func() {
				if got, err := table.ColumnID(name); got != int64(want) || err != nil {
					t.Errorf("ColumnID(%q) = %d, %v; want %d", name, got, err, want)
				}
			})
		}
		lookups.Wait()
		for name, want := range test.errs {
			// The name doesn't come from the request, so the error must not be a 4xx.
			got, err := table.ColumnID(name)
			if status(got, err) != 0 || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), `"`+name+`"`) {
				t.Errorf("ColumnID(%q) = %d, %v; want a plain error with the name and %q", name, got, err, want)
			}
		}
	}
}

func BenchmarkColumnID(b *testing.B) {
	for _, size := range []struct{ columns, snapshots int }{{10, 1}, {10, 6500}, {1000, 6500}} {
		text := metadatatest.WithSnapshots("s3://lake/t", size.columns, size.snapshots)
		table := must(readerOf(text).LoadTable(b.Context(), "f"))
		b.Run(fmt.Sprintf("columns=%d/kB=%d", size.columns, len(text)/1000), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				must(table.ColumnID("data2"))
			}
		})
	}
}
