package codec

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

// An extension of the Iceberg spec may use any name for a field that holds levels.
func TestJoinedLevelsInExtension(t *testing.T) {
	t.Parallel()
	checker := NewChecker(Shapes{
		"Namespace":               {Types: JSONArray, Items: "=string"},
		"CatalogObjectIdentifier": {Types: JSONArray, Items: "=string"},
		"=string":                 {Types: JSONString},
		"Words":                   {Types: JSONArray, Items: "=string"},
		"List":                    {Types: JSONArray, Items: "Namespace"},
		"Map":                     {Types: JSONObject, Open: true, Values: "Namespace"},
		"Union":                   {AnyOf: []string{"=string", "CatalogObjectIdentifier", "Move"}},
		"Move": {Types: JSONObject, Members: map[string]string{
			"to": "Namespace", "list": "List", "map": "Map", "union": "Union", "words": "Words",
		}},
	})
	op := &runtime.Operation{ID: "move", Method: http.MethodPost, Path: "/v1/{prefix}/move", Status: http.StatusNoContent}
	table := NewRouteTable([]*runtime.Operation{op})
	table.Add(op, nil, func(w http.ResponseWriter, r *http.Request) error {
		request := NewRequest(r, checker)
		Body[json.RawMessage](request, "Move")
		if request.Err() != nil {
			return request.Err()
		}
		return RespondEmpty(w, r)
	})
	router := NewRouter(table.Routes())

	for body, field := range map[string]string{
		`{"to":["a\u001fb"]}`:           "/to",
		`{"list":[["a"],["a\u001fb"]]}`: "/list/1",
		`{"map":{"x":["a\u001fb"]}}`:    "/map/x",
		`{"union":["a\u001fb"]}`:        "/union",
		`{"union":{"to":["a\u001fb"]}}`: "/union/to",
		`{"to":["a.b"]}`:                "",
		`{"words":["a\u001fb"]}`:        "",
		`{"union":"a\u001fb"}`:          "",
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPost, "/v1/move", strings.NewReader(body))
		r.Header.Set("Content-Type", jsonType)
		router.ServeHTTP(w, r)
		if field == "" && w.Code != http.StatusNoContent {
			t.Errorf("%s: got %d %s, want a success", body, w.Code, w.Body)
		}
		if field != "" && !strings.Contains(w.Body.String(), "Field "+field+" must have no level with the byte 0x1F") {
			t.Errorf("%s: got %d %s, want a refusal of %s", body, w.Code, w.Body, field)
		}
	}
}
