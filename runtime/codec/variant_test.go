package codec_test

import (
	"errors"
	"testing"

	"github.com/onceberg/onceberg/runtime/codec"
)

func TestNullDoesNotOutrankAValue(t *testing.T) {
	t.Parallel()
	object := func(members map[string]string) codec.Shape {
		return codec.Shape{Types: codec.JSONObject, Members: members}
	}
	checker := codec.CheckerFor(codec.Shapes{
		"string?": {Types: codec.JSONString | codec.JSONNull},
		"link":    object(map[string]string{"url": "string?", "title": "string?"}),
		"upload":  object(map[string]string{"file": "string?"}),
		"source":  {AnyOf: []string{"link", "upload"}},
		"outer":   {AnyOf: []string{"link", "source"}},

		"needs url":  {Types: codec.JSONObject, Members: map[string]string{"url": "string?", "file": "string?"}, Required: []string{"url"}},
		"needs file": {Types: codec.JSONObject, Members: map[string]string{"url": "string?", "file": "string?"}, Required: []string{"file"}},
		"both":       {AnyOf: []string{"needs url", "needs file"}},

		"in link":   object(map[string]string{"source": "link", "expires": "string?"}),
		"in upload": object(map[string]string{"source": "upload"}),
		"in any":    object(map[string]string{"source": "object", "expires": "string?"}),
		"object":    object(nil),
		"nested":    {AnyOf: []string{"in link", "in upload"}},
		"free-form": {AnyOf: []string{"in upload", "in any"}},
	})
	for _, test := range []struct {
		shape, text string
		want        int
	}{
		{"source", `{"url":null,"title":null,"file":"f"}`, 1},
		{"source", `{"url":"u","file":null}`, 0},
		{"source", `{"file":null}`, 1},
		{"source", `{"file":null,"unknown":1}`, 1},
		{"source", `{"url":null,"file":null}`, 0},
		{"both", `{"url":null,"file":"f"}`, 1},
		{"both", `{"url":"u","file":null}`, 0},
		{"both", `{"url":"u","file":"f"}`, 0},
		{"both", `{"file":null}`, 1},
		{"outer", `{"url":null,"title":null,"file":"f"}`, 1},
		{"nested", `{"source":{"url":null,"title":null,"file":"f"}}`, 1},
		{"nested", `{"source":{"file":"f"},"expires":null}`, 1},
		{"nested", `{"source":{"file":null}}`, 1},
		{"free-form", `{"source":{"file":"f"}}`, 0},
		{"free-form", `{"source":{"file":"f"},"expires":null,"unknown":1}`, 1},
	} {
		if got := checker.RankVariants([]byte(test.text), test.shape)[0]; got != test.want {
			t.Errorf("RankVariants(%s, %s) starts with %d, want %d", test.text, test.shape, got, test.want)
		}
	}
}

func TestAsWithEmptyTag(t *testing.T) {
	t.Parallel()
	type list struct {
		Element string `json:"element"`
		Type    string `json:"type"`
	}
	for text, want := range map[string]error{
		`{"element":"int","type":""}`:    nil,
		`{"element":"int","type":"set"}`: codec.ErrOtherVariant,
		`{"key":"int","type":""}`:        codec.ErrOtherVariant,
	} {
		got, err := codec.As[list]([]byte(text), codec.Variant{Tag: "type", Values: []string{"list"}})
		if !errors.Is(err, want) || err == nil && got.Element != "int" {
			t.Errorf("As(%s) = %v, %v, want element int or error %v", text, got, err, want)
		}
	}
}
