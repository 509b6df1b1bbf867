package catalog_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go/table"
	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
)

// testRow is a row of a table with rowSchema. Nil means null.
type testRow struct {
	id    int
	kind  *string
	value *float64
	day   *string
}

func (r testRow) json() string {
	return toJSON(map[string]any{"id": r.id, "kind": r.kind, "value": r.value, "day": r.day})
}

// predicate is a filter with a reference implementation. matches returns nil for SQL's unknown.
type predicate struct {
	text    string
	matches func(r testRow) *bool
}

func drawRow(t *rapid.T, id int) testRow {
	r := testRow{id: id}
	if kind := rapid.SampledFrom([]string{"", "a", "ab", "b", "ß"}).Draw(t, "kind"); kind != "" {
		r.kind = &kind
	}
	if value := rapid.IntRange(-3, 4).Draw(t, "value"); value < 4 {
		f := float64(value) / 2
		r.value = &f
	}
	if day := rapid.SampledFrom([]string{"", "1969-12-31", "2023-12-31", "2024-01-01", "2024-01-31", "2024-02-29"}).Draw(t, "day"); day != "" {
		r.day = &day
	}
	return r
}

// drawComparison draws a comparison of a column with a literal.
func drawComparison[T any](t *rapid.T, column string, literal T, valueOf func(r testRow) *T, compare func(a, b T) int) predicate {
	operator := rapid.SampledFrom([]string{"lt", "lt-eq", "gt", "gt-eq", "eq", "not-eq"}).Draw(t, "type")
	holds := map[string]func(int) bool{
		"lt": func(c int) bool { return c < 0 }, "lt-eq": func(c int) bool { return c <= 0 }, "gt": func(c int) bool { return c > 0 },
		"gt-eq": func(c int) bool { return c >= 0 }, "eq": func(c int) bool { return c == 0 }, "not-eq": func(c int) bool { return c != 0 },
	}[operator]
	return predicate{
		fmt.Sprintf(`{"type":%q,"term":%q,"value":%s}`, operator, column, toJSON(literal)),
		func(r testRow) *bool {
			value := valueOf(r)
			if value == nil {
				return nil
			}
			return new(holds(compare(*value, literal)))
		},
	}
}

func drawLeaf(t *rapid.T) predicate {
	switch rapid.IntRange(0, 7).Draw(t, "leaf") {
	case 0:
		return drawComparison(t, "id", rapid.IntRange(0, 30).Draw(t, "id"), func(r testRow) *int { return &r.id }, cmp.Compare[int])
	case 1:
		literal := rapid.SampledFrom([]string{"", "a", "ab", "aß", "b"}).Draw(t, "text")
		return drawComparison(t, "kind", literal, func(r testRow) *string { return r.kind }, strings.Compare)
	case 2:
		literal := float64(rapid.IntRange(-8, 8).Draw(t, "quarters")) / 4
		return drawComparison(t, "value", literal, func(r testRow) *float64 { return r.value }, cmp.Compare[float64])
	case 3:
		literal := rapid.SampledFrom([]string{"1969-12-31", "1970-01-01", "2024-01-01", "2024-01-15", "2024-02-29"}).Draw(t, "day")
		return drawComparison(t, "day", literal, func(r testRow) *string { return r.day }, strings.Compare)
	case 4:
		return predicate{`{"type":"is-null","term":"kind"}`, func(r testRow) *bool { return new(r.kind == nil) }}
	case 5:
		prefix := rapid.SampledFrom([]string{"a", "ab", "ß", "c"}).Draw(t, "prefix")
		starts := rapid.Bool().Draw(t, "starts")
		operator := map[bool]string{true: "starts-with", false: "not-starts-with"}[starts]
		return predicate{fmt.Sprintf(`{"type":%q,"term":"kind","value":%q}`, operator, prefix), func(r testRow) *bool {
			if r.kind == nil {
				return nil
			}
			return new(strings.HasPrefix(*r.kind, prefix) == starts)
		}}
	case 6:
		ids := rapid.SliceOfN(rapid.IntRange(0, 30), 0, 4).Draw(t, "ids")
		in := rapid.Bool().Draw(t, "in")
		operator := map[bool]string{true: "in", false: "not-in"}[in]
		return predicate{
			fmt.Sprintf(`{"type":%q,"term":"id","values":%s}`, operator, toJSON(append([]int{}, ids...))),
			func(r testRow) *bool { return new(slices.Contains(ids, r.id) == in) },
		}
	}
	// The planner does not evaluate transforms, so this may match any row.
	return predicate{
		`{"type":"gt-eq","term":{"type":"transform","transform":"bucket[8]","term":"id"},"value":0}`,
		func(r testRow) *bool { return new(r.id%3 == 0) },
	}
}

func drawPredicate(t *rapid.T, depth int) predicate {
	switch join := rapid.IntRange(0, 3).Draw(t, "join"); {
	case depth == 0 || join == 0:
		return drawLeaf(t)
	case join == 1:
		child := drawPredicate(t, depth-1)
		return predicate{`{"type":"not","child":` + child.text + `}`, func(r testRow) *bool {
			if result := child.matches(r); result != nil {
				return new(!*result)
			}
			return nil
		}}
	default:
		and := join == 2
		left, right := drawPredicate(t, depth-1), drawPredicate(t, depth-1)
		operator := map[bool]string{true: "and", false: "or"}[and]
		return predicate{fmt.Sprintf(`{"type":%q,"left":%s,"right":%s}`, operator, left.text, right.text), func(r testRow) *bool {
			a, b := left.matches(r), right.matches(r)
			switch {
			case a != nil && *a != and:
				return a
			case b != nil && *b != and:
				return b
			case a == nil || b == nil:
				return nil
			}
			return new(and)
		}}
	}
}

// For any filter, the plan has the files of all matching rows, and their residual filters match.
func TestPlansHaveAllMatchingRows(t *testing.T) {
	t.Parallel()
	for _, partitioned := range []bool{false, true} {
		t.Run(fmt.Sprintf("partitioned=%v", partitioned), func(t *testing.T) {
			t.Parallel()
			l := newLake(t, start(t, catalog.Config{}).withNamespace())
			changed := l.table("t", partitioned, nil)
			rows := rapid.Custom(func(t *rapid.T) (rows []testRow) {
				for id := range 30 {
					rows = append(rows, drawRow(t, id))
				}
				return rows
			}).Example(7)
			for group := range slices.Chunk(rows, 5) {
				var lines []string
				for _, r := range group {
					lines = append(lines, r.json())
				}
				changed = l.append(changed, lines...)
			}
			files := l.filesByID(changed)
			rapid.Check(t, func(t *rapid.T) {
				filter := drawPredicate(t, 3)
				residuals := map[string]string{}
				for _, task := range l.plan("t", `{"filter":`+filter.text+`}`).Tasks {
					residuals[task.path()] = string(task.Residual)
				}
				for _, r := range rows {
					if matches := filter.matches(r); matches == nil || !*matches {
						continue
					}
					residual, planned := residuals[files[r.id]]
					if !planned || residual == "false" {
						t.Fatalf("filter %s matches row %s, but its file has planned = %v and residual %q", filter.text, r.json(), planned, residual)
					}
				}
			})
		})
	}
}

// filesByID reads a table and maps each row's ID to the path of its file.
func (l *lake) filesByID(of *table.Table) map[int]string {
	l.t.Helper()
	paths := map[int]string{}
	tasks, err := of.Scan().PlanFiles(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	for _, task := range tasks {
		_, records, err := of.Scan(table.WithSelectedFields("id")).ReadTasks(l.t.Context(), []table.FileScanTask{task})
		if err != nil {
			l.t.Fatal(err)
		}
		for record, err := range records {
			if err != nil {
				l.t.Fatal(err)
			}
			for i := range int(record.NumRows()) {
				var id int
				if err := json.Unmarshal([]byte(record.Column(0).ValueStr(i)), &id); err != nil {
					l.t.Fatal(err)
				}
				paths[id] = task.File.FilePath()
			}
			record.Release()
		}
	}
	return paths
}
