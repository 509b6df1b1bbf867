package jsoncodec_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

func TestMarshalBodyAgreesWithEncodingJSON(t *testing.T) {
	t.Parallel()
	type Value struct {
		Text    string              `json:"text"`
		Count   int32               `json:"count,omitempty"`
		Size    *uint64             `json:"größe,omitempty"`
		Ratios  []float64           `json:"ratios"`
		Exact   json.Number         `json:"exact"`
		Strings map[string]string   `json:"strings"`
		Flags   map[string][]*bool  `json:"flags,omitempty"`
		Numbers map[int8][2]float32 `json:"numbers"`
		ID      int64               `json:"thirteen-char"`
		IsSet   bool                `json:"fourteen-chars"`
		Doc     *string             `json:"doc,omitempty"`
		Note    *string             `json:"note"`
		Label   string              `json:"label,omitempty"`
	}
	rapid.Check(t, func(t *rapid.T) {
		v := rapid.Make[Value]().Draw(t, "value")
		v.Text += "\u2028 is a separator" + string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes"))
		v.Exact = rapid.SampledFrom([]json.Number{"", "1.50", "-1e400", "7", "0", "1,2"}).Draw(t, "exact")
		want, wantErr := jsoncodec.Marshal(struct{ Value }{v}) // encoding/json writes embedded fields
		got, err := jsoncodec.MarshalBody(v)
		if (err == nil) != (wantErr == nil) || err == nil && escapeReplacement(string(got[0])) != escapeReplacement(string(want))+"\n" {
			t.Fatalf("MarshalBody differs from encoding/json:\ngot  %s, %v\nwant %s, %v", got, err, want, wantErr)
		}
	})
}

func TestMarshalBodyDoesNotCopyLargeRawJSON(t *testing.T) {
	t.Parallel()
	raw := json.RawMessage(`{ "a": "` + strings.Repeat("x", 4<<20) + `" }`)
	parts, err := jsoncodec.MarshalBody(map[string][]json.RawMessage{"list": {raw, raw}})
	if err != nil || len(parts) != 5 || &parts[1][0] != &raw[0] || &parts[3][0] != &raw[0] {
		t.Fatalf("MarshalBody returned %d parts, %v, want 5 parts, two of which alias the raw JSON", len(parts), err)
	}
	if got := bytes.ReplaceAll(bytes.Join(parts, nil), raw, []byte("RAW")); string(got) != `{"list":[RAW,RAW]}`+"\n" {
		t.Errorf("MarshalBody = %.100s, want {\"list\":[RAW,RAW]}", got)
	}
}

func TestMarshalBodyOutlivesPooledBuffers(t *testing.T) {
	t.Parallel()
	for _, size := range []int{10, 2 << 20} {
		text := strings.Repeat("a", size)
		kept, _ := jsoncodec.MarshalBody(text)

		buffer := jsoncodec.NewBuffer()
		borrowed, err := buffer.MarshalBody("b")
		jsoncodec.MarshalBody("c")
		if err != nil || string(borrowed[0]) != "\"b\"\n" {
			t.Errorf("Buffer.MarshalBody = %q, %v, want the JSON string b", borrowed, err)
		}
		buffer.Release()

		if string(kept[0]) != `"`+text+"\"\n" {
			t.Errorf("MarshalBody's result for %d bytes was overwritten by later calls, want it unchanged", size)
		}
	}
}
