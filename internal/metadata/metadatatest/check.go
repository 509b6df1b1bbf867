package metadatatest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// UUIDs returns a deterministic UUID generator whose results end in 1, 2 and so on.
func UUIDs() func() string {
	n := 0
	return func() string {
		n++
		return fmt.Sprintf("00000000-0000-4000-8000-%012d", n)
	}
}

// CheckError checks that err has the given kind and that its message contains text.
func CheckError(t testing.TB, err error, kind fault.Kind, text string) {
	t.Helper()
	if !fault.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v\nwant %s: %s", err, kind.Type(), text)
	}
}

// Decode decodes a JSON object, preserving the precision of numbers.
func Decode(t testing.TB, text []byte) map[string]any {
	t.Helper()
	var object map[string]any
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil {
		t.Fatal(err)
	}
	return object
}

// Member returns the JSON at path within an object, or "" if it doesn't exist. The path consists of
// field names and array indexes.
func Member(t testing.TB, text []byte, path ...any) string {
	t.Helper()
	var value any = Decode(t, text)
	for _, step := range path {
		switch step := step.(type) {
		case string:
			object, _ := value.(map[string]any)
			field, exists := object[step]
			if !exists {
				return ""
			}
			value = field
		case int:
			elements, _ := value.([]any)
			if step >= len(elements) {
				return ""
			}
			value = elements[step]
		}
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(encoded)
}

// CheckMember checks that [Member] returns want.
func CheckMember(t testing.TB, text []byte, want string, path ...any) {
	t.Helper()
	if got := Member(t, text, path...); got != want {
		t.Errorf("%v\n got %s\nwant %s", path, got, want)
	}
}
