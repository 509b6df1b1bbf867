package testkit

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Call sends a JSON request and returns the response's status and body. headers is a list of
// alternating names and values.
func Call(tb testing.TB, method, address, body string, headers ...string) (status int, text string) {
	tb.Helper()
	request, err := http.NewRequestWithContext(tb.Context(), method, address, strings.NewReader(body))
	if err != nil {
		tb.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		tb.Fatal(err)
	}
	defer response.Body.Close()
	received, err := io.ReadAll(response.Body)
	if err != nil {
		tb.Fatal(err)
	}
	return response.StatusCode, string(received)
}

// CallOK is like Call but fails the test if the status is 300 or above.
func CallOK(tb testing.TB, method, address, body string, headers ...string) (text string) {
	tb.Helper()
	status, text := Call(tb, method, address, body, headers...)
	if status >= http.StatusMultipleChoices {
		tb.Fatalf("%s %s returned %d: %.500s", method, address, status, text)
	}
	return text
}

// Decode unmarshals JSON text into a T, failing the test on error.
func Decode[T any](tb testing.TB, text string) (value T) {
	tb.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		tb.Fatalf("decode %.200s: %v", text, err)
	}
	return value
}
