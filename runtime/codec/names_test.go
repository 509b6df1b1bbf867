package codec

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

// postMove sends a body to an operation that validates it against the shape Move.
func postMove(checker *Checker, path, body string) *httptest.ResponseRecorder {
	op := &runtime.Operation{ID: "move", Method: http.MethodPost, Path: path, Status: http.StatusNoContent}
	table := NewRouteTable([]*runtime.Operation{op})
	table.Add(op, nil, func(w http.ResponseWriter, r *http.Request) error {
		request := NewRequest(r, checker)
		request.Body[json.RawMessage]("Move")
		if request.Err() != nil {
			return request.Err()
		}
		return RespondEmpty(w, r)
	})
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPost, strings.NewReplacer("{", "", "}", "").Replace(path), strings.NewReader(body))
	r.Header.Set("Content-Type", jsonType)
	NewRouter(table.Routes()).ServeHTTP(w, r)
	return w
}

// An extension of the Iceberg spec may use any name for a field that holds levels.
func TestJoinedLevelsInExtension(t *testing.T) {
	t.Parallel()
	checker := CheckerFor(Shapes{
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
		w := postMove(checker, "/v1/{prefix}/move", body)
		if field == "" && w.Code != http.StatusNoContent {
			t.Errorf("POST %s returned %d %s, want 204", body, w.Code, w.Body)
		}
		if field != "" && !strings.Contains(w.Body.String(), "Field "+field+" must not have a level that contains the byte 0x1F") {
			t.Errorf("POST %s returned %d %s, want an error for field %s", body, w.Code, w.Body, field)
		}
	}
}

func TestCaseVariantFieldsInExtension(t *testing.T) {
	t.Parallel()
	named := map[string]string{"kind": "", "name": "", "inner": "Named"}
	checker := CheckerFor(Shapes{
		"Named":  {Types: JSONObject, Members: named},
		"Open":   {Types: JSONObject, Members: named, Open: true},
		"Both":   {Types: JSONObject, Members: map[string]string{"name": "", "Name": ""}},
		"Map":    {Types: JSONObject, Open: true},
		"List":   {Types: JSONArray, Items: "?Named"},
		"?Named": {NullOr: "Named"},
		"Tagged": {Discriminator: "kind", Variants: map[string]string{"named": "Named", "open": "Open"}},
		"Either": {AnyOf: []string{"List", "Named"}},
		"OrMap":  {AnyOf: []string{"Named", "Map"}},
		"Move": {Types: JSONObject, Members: map[string]string{
			"names": "", "to": "Named", "open": "Open", "both": "Both", "map": "Map", "list": "List",
			"tagged": "Tagged", "either": "Either", "or-map": "OrMap",
		}},
	})
	for body, field := range map[string]string{
		`{"names":["hr"],"Names":["public"]}`:           "/Names",
		`{"NAMES":["public"],"n\u0061mes":["hr"]}`:      "/names",
		`{"names":["hr"],"nameſ":null}`:                 "/nameſ",
		`{"to":{"name":1,"Name":2.5}}`:                  "/to/Name",
		`{"list":[null,{"name":1,"Name":2}]}`:           "/list/1/Name",
		`{"both":{"name":1,"Name":2,"NAME":3}}`:         "/both/NAME",
		`{"tagged":{"name":1,"Name":2,"kind":"named"}}`: "/tagged/Name",
		`{"either":{"name":1,"Name":2}}`:                "/either/Name",
		`{"either":[{"name":1,"Name":2}]}`:              "/either/0/Name",
		`{"Names":["public"]}`:                          "",
		`{"names":1,"names":1}`:                         "", // Jackson can write a property twice
		`{"other":1,"Other":2}`:                         "",
		`{"list":[{"name":1},{"Name":2}]}`:              "",
		`{"to":{"inner":{"name":1,"Name":2}}}`:          "",
		`{"both":{"name":1,"Name":2}}`:                  "",
		`{"open":{"name":1,"Name":2}}`:                  "",
		`{"map":{"name":1,"Name":2}}`:                   "",
		`{"or-map":{"name":1,"Name":2}}`:                "",
		`{"tagged":{"name":1,"Name":2,"kind":"open"}}`:  "",
	} {
		want := "Field " + field + " repeats the field"
		w := postMove(checker, "/v1/{prefix}/move", body)
		if field == "" && w.Code != http.StatusNoContent {
			t.Errorf("POST %s returned %d %s, want 204", body, w.Code, w.Body)
		}
		if field != "" && !strings.Contains(w.Body.String(), want) {
			t.Errorf("POST %s returned %d %s, want %q", body, w.Code, w.Body, want)
		}

		for _, path := range []string{"/other-api/move", "/v1/{prefix}/namespaces/{namespace}/properties"} {
			if w := postMove(checker, path, body); w.Code != http.StatusNoContent {
				t.Errorf("POST %s to %s returned %d %s, want 204", body, path, w.Code, w.Body)
			}
		}
	}
}
