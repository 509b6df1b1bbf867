package starter

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

const oneColumn = `"schema": {"type": "struct", "fields": [{"id": 1, "name": "a", "type": "int", "required": false}]}`

// appendSnapshot returns the body of a commit that appends a snapshot. parent is a snapshot ID or
// "null".
func appendSnapshot(id, sequence int, parent string) string {
	return fmt.Sprintf(`{"requirements": [{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": %[3]s}], "updates": [
		{"action": "add-snapshot", "snapshot": {"snapshot-id": %[1]d, "parent-snapshot-id": %[3]s, "sequence-number": %[2]d,
			"timestamp-ms": 1, "manifest-list": "%[1]d.avro", "summary": {"operation": "append"}}},
		{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": %[1]d}]}`, id, sequence, parent)
}

// checkRepeatedCommit repeats a keyless commit while the table's snapshots accumulate and expire.
// The repeat must never get a 4xx, because DuckDB would delete its files.
func checkRepeatedCommit(t *testing.T, url string) {
	t.Helper()
	url += "/v1/namespaces/team/tables"
	const expire = `{"requirements": [], "updates": [{"action": "remove-snapshots", "snapshot-ids": [%d]}]}`
	first := appendSnapshot(1, 1, "null")
	send(t, http.MethodPost, url, "", `{"name": "repeated", `+oneColumn+`}`)
	for _, step := range []struct {
		name, body string
		want       int
	}{
		{"first commit", first, 200},
		{"repeat", first, 200},
		{"another client's commit", appendSnapshot(9, 1, "null"), 409},
		{"second commit", appendSnapshot(2, 2, "1"), 200},
		{"third commit", appendSnapshot(3, 3, "2"), 200},
		{"expiry of the first", fmt.Sprintf(expire, 1), 200},
		{"repeat of a parent", first, 200},
		{"expiry of the second", fmt.Sprintf(expire, 2), 200},
		{"repeat without a trace", first, 500},
	} {
		if got := send(t, http.MethodPost, url+"/repeated", "", step.body); !got.has(step.want) {
			t.Errorf("%s: %+v, want %d", step.name, got, step.want)
		}
	}
}

// checkLocations checks that a client can't make the server read or write outside its data
// directory.
func checkLocations(t *testing.T, url string) {
	t.Helper()
	url += "/v1/namespaces/team"
	_, inside, _ := strings.Cut(send(t, http.MethodPost, url+"/tables", "", `{"name": "moved", `+oneColumn+`}`).body, `"location":"`)
	inside, _, _ = strings.Cut(inside, `"`)
	outside := t.TempDir()
	for _, location := range []string{outside, "file://" + outside, inside + "/../../other", inside + "/../catalog.db-journal"} {
		for body, path := range map[string]string{
			`{"name": "new", "location": %q, ` + oneColumn + `}`:                                                      "/tables",
			`{"name": "new", "stage-create": true, "location": %q, ` + oneColumn + `}`:                                "/tables",
			`{"requirements": [], "updates": [{"action": "set-location", "location": %q}]}`:                           "/tables/moved",
			`{"requirements": [], "updates": [{"action": "set-properties", "updates": {"write.metadata.path": %q}}]}`: "/tables/moved",
			`{"name": "new", "metadata-location": %q}`:                                                                "/register",
			`{"name": "view", "metadata-location": %q}`:                                                               "/register-view",
		} {
			if got := send(t, http.MethodPost, url+path, "", fmt.Sprintf(body, location)); got.status != 400 || !strings.Contains(got.body, "must be below") {
				t.Errorf("POST %s with location %s returned %+v, want a 400 about the location", body, location, got)
			}
		}
	}
	if written, _ := os.ReadDir(outside); len(written) > 0 {
		t.Errorf("the server wrote %v outside the warehouse, want nothing", written)
	}
}

// checkNamespaceLocation stages a table under its namespace's location, as Trino does. data is the
// server's data directory.
func checkNamespaceLocation(t *testing.T, url, data string) {
	t.Helper()
	url += "/v1/namespaces"
	own := "file:" + data + "/own"
	send(t, http.MethodPost, url, "", `{"namespace": ["placed"], "properties": {"location": "`+own+`"}}`)
	for namespace, want := range map[string]string{"team": "file://" + data, "placed": own} {
		if got := send(t, http.MethodGet, url+"/"+namespace, "", ""); !strings.Contains(got.body, `"location":"`+want+`"`) {
			t.Errorf("want the location %s: %+v", want, got)
		}
	}
	staged := `{"name": "staged", "stage-create": true, "location": "file://` + data + `/staged-1", ` + oneColumn + `}`
	if got := send(t, http.MethodPost, url+"/team/tables", "", staged); got.status != http.StatusOK {
		t.Errorf("staged create returned %+v, want 200", got)
	}
}
