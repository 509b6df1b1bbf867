package agreement

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// addColumn returns the change that PyIceberg sends to give a new table a second column.
func addColumn(table, name string) request {
	return change(table, `{"type":"assert-current-schema-id","current-schema-id":0}`,
		secondColumn(1, name)+`,{"action":"set-current-schema","schema-id":-1}`)
}

func secondColumn(schemaID int, name string) string {
	return fmt.Sprintf(`{"action":"add-schema","schema":{"type":"struct","schema-id":%d,"fields":[
		{"id":1,"name":"id","type":"long","required":true},{"id":2,"name":%q,"type":"long","required":false}]}}`, schemaID, name)
}

// withUpdatesOf returns r with the updates of other before its own.
func (r request) withUpdatesOf(other request) request {
	const start = `"updates":[`
	_, updates, _ := strings.Cut(strings.TrimSuffix(other.body, "]}"), start)
	r.body = strings.Replace(r.body, start, start+updates+",", 1)
	return r
}

// A stale writer's column must not take a dropped column's ID. The commit that added the dropped
// column looks the same, but must not get a 4xx.
func TestDroppedColumnID(t *testing.T) {
	salary, bonus := addColumn("t", "salary"), addColumn("t", "bonus")
	drop := change("t", "", `{"action":"set-current-schema","schema-id":0}`)
	expire := change("t", "", `{"action":"remove-schemas","schema-ids":[1]}`)
	shortenLog := change("t", "", `{"action":"set-properties","updates":{"write.metadata.previous-versions-max":"1"}}`)
	rename := change("t", "", secondColumn(2, "pay")+`,{"action":"set-current-schema","schema-id":-1}`)
	after := func(stale rejection, history ...request) func(writer) {
		return func(w writer) {
			w.create("t", 2)
			w.create("u", 2)
			for _, r := range history {
				w.apply(r)
			}
			other := change("u", "", `{"action":"set-properties","updates":{"a":"b"}}`)
			w.expect(stale, bonus)
			w.expect(stale, transaction(other, bonus))
			w.expect(conflict, w.newAppend("t", "main", 1).withUpdatesOf(bonus))
			w.expect(stateUnknown, salary)
			w.expect(stateUnknown, transaction(other, salary))
		}
	}

	onBothServers(t, map[string]func(writer){
		"dropped":             after(conflict, salary, drop),
		"short log":           after(conflict, salary, drop, shortenLog),
		"expired":             after(conflict, salary, drop, expire),
		"renamed and expired": after(conflict, salary, rename, drop, expire),
		"expired, short log":  after(stateUnknown, salary, drop, expire, shortenLog),

		"applied with rows": func(w writer) {
			w.create("t", 2)
			applied := w.newAppend("t", "main", 1).withUpdatesOf(salary)
			w.apply(applied)
			w.apply(w.newAppend("t", "main", 2))
			if status, body := w.send(w.server, http.MethodPost, applied, false); status != http.StatusOK {
				w.Errorf("retry: got %d %.300s, want 200", status, body)
			}
			w.apply(drop)
			w.apply(expire)
			w.expect(stateUnknown, applied)
		},
		"applied with another table's rows": func(w writer) {
			w.create("t", 2)
			w.create("u", 2)
			applied := transaction(salary, w.newAppend("u", "main", 1))
			w.apply(applied)
			w.apply(drop)
			w.apply(expire)
			w.expect(stateUnknown, applied)
		},
	})
}

func TestProtectedProperties(t *testing.T) {
	set := func(key, value string) request {
		return change("t", "", fmt.Sprintf(`{"action":"set-properties","updates":{%q:%q}}`, key, value))
	}
	badRequest := rejection{http.StatusBadRequest, "BadRequestException"}
	onBothServers(t, map[string]func(writer){
		"format-version": func(w writer) {
			w.create("t", 2)
			w.expect(badRequest, set("format-version", "3"))

			applied := w.newAppend("t", "main", 1).withUpdatesOf(set("format-version", "2"))
			w.apply(applied)
			w.apply(change("t", "", `{"action":"upgrade-format-version","format-version":3}`))
			w.apply(applied)
		},
		"encryption.key-id": func(w writer) {
			w.create("t", 3)
			w.expect(badRequest, set("encryption.key-id", "first"))
		},
	})
}
