package jsoncodec_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// escapeReplacement escapes U+FFFD. For invalid UTF-8, we write the escape, as encoding/json did
// before Go 1.27.
func escapeReplacement(text string) string { return strings.ReplaceAll(text, "\ufffd", `\ufffd`) }

func TestMarshalStringWithEveryByteAtEveryPosition(t *testing.T) {
	t.Parallel()
	const letters = "abcdefghijklmnopqrstuvwxyz"
	for size := range len(letters) {
		for i := range size {
			for c := range 256 {
				text := letters[:i] + string([]byte{byte(c)}) + letters[i+1:size]
				var encoded strings.Builder
				encoder := json.NewEncoder(&encoded)
				encoder.SetEscapeHTML(false)
				encoder.Encode(text)
				want := escapeReplacement(encoded.String())
				got, err := jsoncodec.Marshal(text)
				if err != nil || string(got)+"\n" != want {
					t.Fatalf("Marshal(%q) = %s, %v, want %s", text, got, err, want)
				}
			}
		}
	}
}
