package starter

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// checkPartialRepeats checks that a commit whose snapshot already exists gets 200 only if all its
// updates are in effect, and never gets a 4xx.
func checkPartialRepeats(t *testing.T, url, dir string) {
	t.Helper()
	post := func(want int, path, body string) {
		t.Helper()
		if got := send(t, http.MethodPost, url+path, "", body); !got.has(want) {
			t.Fatalf("got %+v, want %d", got, want)
		}
	}
	commit := func(want int, requirement string, updates ...string) {
		t.Helper()
		post(want, "/v1/namespaces/n/tables/t", `{"requirements":[`+requirement+`],"updates":[`+strings.Join(updates, ",")+`]}`)
	}
	add := func(id int, parent string) string {
		return fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"sequence-number":%[1]d,"manifest-list":"%[1]d.avro",
			%s"timestamp-ms":%d,"summary":{"operation":"append"}}}`, id, parent, time.Now().UnixMilli())
	}
	setMain := func(id int) string {
		return fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%d}`, id)
	}
	const setOwner = `{"action":"set-properties","updates":{"owner":"sales"}}`
	const create = `{"action":"assign-uuid","uuid":"0c0f0e00-0000-4000-8000-000000000001"},{"action":"upgrade-format-version","format-version":2},
		{"action":"add-schema","schema":{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","type":"long","required":true}]}},
		{"action":"set-current-schema","schema-id":-1},
		{"action":"add-spec","spec":{"spec-id":0,"fields":[]}},{"action":"set-default-spec","spec-id":-1},
		{"action":"add-sort-order","sort-order":{"order-id":0,"fields":[]}},{"action":"set-default-sort-order","sort-order-id":-1}`
	setLocation := fmt.Sprintf(`{"action":"set-location","location":%q}`, dir+"/t")
	first, second := add(1, ""), add(2, `"parent-snapshot-id":1,`)

	post(200, "/v1/namespaces", `{"namespace":["n"]}`)
	commit(200, `{"type":"assert-create"}`, create, setLocation, first, setMain(1))
	commit(200, `{"type":"assert-create"}`, create, setLocation, first, setMain(1))
	commit(500, "", first, setMain(1), setOwner)
	commit(200, "", second)
	commit(500, "", second, setMain(2))
	commit(200, "", setMain(2), setOwner)
	commit(200, "", first, setMain(1), setOwner) // overtaken by the second snapshot
}
