package codec_test

import (
	"testing"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/runtime/codec"
)

// The decoder fills in the map behind nullable.Nullable by reflection, bypassing its methods.
func TestDecoderMatchesNullableLayout(t *testing.T) {
	var got struct {
		Null   nullable.Nullable[int] `json:"null"`
		Set    nullable.Nullable[int] `json:"set"`
		Absent nullable.Nullable[int] `json:"absent"`
	}
	if err := codec.Unmarshal([]byte(`{"null":null,"set":7}`), &got); err != nil {
		t.Fatal(err)
	}
	if value, _ := got.Set.Get(); value != 7 || !got.Null.IsNull() || got.Absent.IsSpecified() {
		t.Errorf("Unmarshal = %v, want Null to be null, Set to be 7 and Absent to be unspecified", got)
	}
}
