package codec_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

func TestRealClientCommits(t *testing.T) {
	const iceberg, other = "/v1/{prefix}/namespaces/{namespace}/tables/{table}", "/tables/{table}"
	checker := codec.CheckerFor(codec.Shapes{ // as for the spec of Iceberg 1.6, where snapshot-id is not nullable
		"CommitTableRequest": {Required: []string{"requirements", "updates"}, Members: map[string]string{"requirements": "[]R", "updates": "[]U"}},

		"[]R": {Items: "R"},
		"[]U": {Items: "U"},
		"R":   {Discriminator: "type", Variants: map[string]string{"assert-ref-snapshot-id": "AssertRefSnapshotId in R"}},
		"U":   {Discriminator: "action", Variants: map[string]string{"set-properties": "Set", "TeamsOwn": ""}},
		"Set": {Required: []string{"updates"}},
		"ID":  {Types: codec.JSONInteger},

		"AssertRefSnapshotId in R": {Required: []string{"snapshot-id"}, Members: map[string]string{"snapshot-id": "ID"}},
	})
	handler := func(w http.ResponseWriter, r *http.Request) error {
		request := codec.NewRequest(r, checker)
		body := request.Body[map[string][]json.RawMessage]("CommitTableRequest")
		if err := request.Err(); err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(body)
	}
	for _, test := range []struct{ path, body, want string }{
		{iceberg, `{"requirements":[{"type":"assert-ref-snapshot-id"}]}`, `[{"snapshot-id":null,"type":"assert-ref-snapshot-id"}]`},
		{iceberg, `{"requirements":[{"type":"ASSERT-REF-SNAPSHOT-ID","snapshot-id":9007199254740993}]}`, `9007199254740993,"type":"assert-ref`},
		{
			iceberg, `{"updates":[{"action":"TeamsOwn"},{"action":"set-properties","updated":{"b":"1","a":"2"},"x":1.0}]}`,
			`[{"action":"TeamsOwn"},{"action":"set-properties","updates":{"b":"1","a":"2"},"x":1.0}]`,
		},
		{iceberg, `{"requirements":[{"type":"assert-ref-snapshot-id"}],"updates":[{"action":"set-properties"}]}`, "Field /updates/0/updates is required"},
		{iceberg, `{"requirements":[{"type":"assert-ref-snapshot-id"}]} x`, "Request body is"},
		{iceberg, `{"requirements":[{"type":"assert-ref-snapshot-id","snapshot-id":1e3}]}`, "snapshot-id must be an integer"},
		{other, `{"requirements":[{"type":"assert-ref-snapshot-id","snapshot-id":1e3}],"updates":[]}`, `"snapshot-id":1e3`},
		{other, `{"updates":[]}`, "Field /requirements is required"},
		{other, `{"requirements":[{"type":"assert-ref-snapshot-id"}],"updates":[]}`, "snapshot-id is required"},
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPost, "/v1/p/namespaces/n/tables/t", strings.NewReader(test.body))
		r.Header.Set("Content-Type", "application/json")
		var guard *runtime.Guard
		guard.Handler(&runtime.Operation{Method: http.MethodPost, Path: test.path}, test.path, handler).ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), test.want) {
			t.Errorf("POST %s:\n got %s\nwant %s", test.body, w.Body, test.want)
		}
	}
}
