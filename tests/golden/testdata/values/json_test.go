package generated

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// wantJSON checks that err is nil and that value encodes to want, in any property order.
func wantJSON(t *testing.T, err error, value any, want string) {
	t.Helper()
	got, marshalErr := jsoncodec.Marshal(value)
	if err != nil || marshalErr != nil || canonical(t, string(got)) != canonical(t, want) {
		t.Errorf("got %s (%v, %v), want %s", got, err, marshalErr, want)
	}
}

// canonical returns the same string for JSON texts with the same value. Unlike decoding into a map,
// it keeps duplicate properties and the precision of numbers.
func canonical(t *testing.T, text string) string {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var next func() string
	next = func() string {
		token, err := decoder.Token()
		if err != nil {
			t.Fatalf("decode %s: %v", text, err)
		}
		switch token := token.(type) {
		case json.Number:
			number, _ := new(big.Rat).SetString(token.String())
			return number.String()
		case json.Delim:
			var parts []string
			for decoder.More() {
				if token == '{' {
					parts = append(parts, next()+":"+next())
					slices.Sort(parts)
				} else {
					parts = append(parts, next())
				}
			}
			decoder.Token() // the closing delimiter
			return fmt.Sprint(token, parts)
		}
		return fmt.Sprintf("%#v", token)
	}
	return next()
}

// wantVariant returns an Other function that must be called with the name want.
func wantVariant(t *testing.T, want string) func(string) error {
	t.Helper()
	var got string
	t.Cleanup(func() {
		t.Helper()
		if got != want {
			t.Errorf("visited %q, want %q", got, want)
		}
	})
	return func(variant string) error { got = variant; return nil }
}
