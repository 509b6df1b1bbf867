//go:build linux

package attacks

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// list joins element(0) through element(n-1) with commas.
func list(n int, element func(i int) string) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = element(i)
	}
	return strings.Join(texts, ",")
}

// nested returns schema fields whose types are nested the given number of levels deep.
func nested(columns, levels int, opening, closing string) string {
	id := 0
	return list(columns, func(column int) string {
		id++
		text := fmt.Sprintf(`{"id":%d,"name":"c%d","required":false,"type":`, id, column)
		for range levels {
			id++
			text += fmt.Sprintf(opening, id)
		}
		return text + `"int"` + strings.Repeat(closing, levels) + `}`
	})
}

const (
	openList, closeList     = `{"type":"list","element-id":%d,"element-required":false,"element":`, `}`
	openStruct, closeStruct = `{"type":"struct","fields":[{"id":%d,"name":"n","required":false,"type":`, `}]}`
)

func addSchema(fields string) string {
	return `{"action":"add-schema","schema":{"type":"struct","fields":[` + fields + `]}},{"action":"set-current-schema","schema-id":-1}`
}

func column(id int) string {
	return fmt.Sprintf(`{"id":%d,"name":"column_%d","required":false,"type":"string","doc":"what the column is for"}`, id+1, id)
}

// TestCommits sends large commits. Their cost must be proportional to their size.
func TestCommits(t *testing.T) {
	for name, test := range map[string]struct {
		updates string
		status  int
	}{
		"5,000 schemas": {list(5000, func(i int) string {
			return fmt.Sprintf(`{"action":"add-schema","schema":{"type":"struct","fields":[{"id":1,"name":"c%d","required":false,"type":"int"}]}}`, i)
		}), 200},
		"300 nested lists":       {addSchema(nested(50, 300, openList, closeList)), 400},
		"100 nested lists, 1 MB": {addSchema(nested(160, 100, openList, closeList)), 400},
		"100 nested structs":     {addSchema(nested(1, 100, openStruct, closeStruct)), 200},
		"10,000 columns":         {addSchema(list(10_000, column)), 200},
		"5,000 partition specs of a wide table": {addSchema(list(10_000, column)) + "," + list(5000, func(i int) string {
			return fmt.Sprintf(`{"action":"add-spec","spec":{"fields":[{"name":"p%d","transform":"identity","source-id":%d}]}}`, i, i+1)
		}), 200},
		"5,000 columns below a long name": {addSchema(`{"id":1,"name":"` + strings.Repeat("n", 500_000) + `","required":false,"type":{"type":"struct","fields":[` +
			list(5000, func(i int) string { return column(i + 1) }) + `]}}`), 400},
		"20,000 properties set and removed": {list(20_000, func(i int) string {
			return fmt.Sprintf(`{"action":"set-properties","updates":{"k%d":"v"}}`, i)
		}) + "," + list(20_000, func(i int) string {
			return fmt.Sprintf(`{"action":"remove-properties","removals":["k%d"]}`, i)
		}), 200},
	} {
		t.Run(name, func(t *testing.T) {
			attack{
				memory:  250 << 20,
				cpu:     5 * time.Second,
				prepare: func(s *server) { s.createTable("t") },
				send: func(s *server) {
					s.want(test.status, s.do("POST", "/v1/namespaces/ns/tables/t", `{"requirements":[],"updates":[`+test.updates+`]}`))
				},
			}.run(t)
		})
	}
}
