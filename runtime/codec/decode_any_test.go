package codec_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/runtime/codec"
)

func TestAnyKeepsAllDigits(t *testing.T) {
	t.Parallel()
	type body any // as in generated code
	var got body
	if err := codec.Unmarshal([]byte(`{"id":9007199254740993,"snapshot":1152921504606847000,"list":[0,-1.50,1E3,0.1,1e400,1e-400,0.12345678901234567890]}`), &got); err != nil {
		t.Fatal(err)
	}
	want := map[string]any{
		"id":       json.Number("9007199254740993"),
		"snapshot": json.Number("1152921504606847000"),
		"list":     []any{0.0, -1.5, 1000.0, 0.1, json.Number("1e400"), json.Number("1e-400"), json.Number("0.12345678901234567890")},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("decoded value (-want +got):\n%s", diff)
	}
}
