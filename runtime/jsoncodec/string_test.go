package jsoncodec_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

func TestMarshalStringWithEveryByteAtEveryPosition(t *testing.T) {
	t.Parallel()
	const letters = "abcdefghijklmnopqrstuvwxyz"
	for size := range len(letters) {
		for i := range size {
			for c := range 256 {
				text := letters[:i] + string([]byte{byte(c)}) + letters[i+1:size]
				var want strings.Builder
				encoder := json.NewEncoder(&want)
				encoder.SetEscapeHTML(false)
				encoder.Encode(text)
				got, err := jsoncodec.Marshal(text)
				if err != nil || string(got)+"\n" != want.String() {
					t.Fatalf("Marshal(%q) = %s, %v, want %s", text, got, err, &want)
				}
			}
		}
	}
}
