package codec_test

import (
	"errors"
	"testing"

	"github.com/onceberg/onceberg/runtime/codec"
)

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
