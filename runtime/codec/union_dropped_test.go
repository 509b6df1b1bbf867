package codec

import (
	"encoding/json"
	"testing"
)

func TestEncodingKeepsNestedProperties(t *testing.T) {
	t.Parallel()
	type owner struct {
		Name string   `json:"name"`
		Tags []string `json:"tags"`
		Boss *owner   `json:"boss,omitempty"`
	}
	type holder struct {
		Owners *map[string][]owner `json:"owners,omitempty"`
		union  json.RawMessage
	}
	for _, test := range []struct{ sent, newName, want string }{
		{`{"boss": null, "name": "a"}`, "", `{"name":"a","tags":[]}`},
		{`{"name":"a","team": [1, 2]}`, "", `{"name":"a","tags":[],"team":[1,2]}`},
		{`{"name":"a","boss":{"name":"b","team":1}}`, "", `{"boss":{"name":"b","tags":[],"team":1},"name":"a","tags":[]}`},
		{`{"name":"a","team":1}`, "b", `{"name":"b","tags":[]}`},
	} {
		var h holder
		if err := UnmarshalWithFields([]byte(`{"owners":{"x":[`+test.sent+`]}}`), &h.union, &h); err != nil {
			t.Fatal(err)
		}
		if test.newName != "" {
			(*h.Owners)["x"][0].Name = test.newName
		}
		got, err := MarshalWithFields(h.union, &h)
		if want := `{"owners":{"x":[` + test.want + `]}}`; err != nil || string(got) != want {
			t.Errorf("MarshalWithFields for %s = %s, %v, want %s", test.sent, got, err, want)
		}
	}
}
