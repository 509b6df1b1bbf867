package testkit

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Call sends a request, and returns the status and the body of its response. headers has names and values.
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

// CallOK is like Call, but ends the test unless the response is a success.
func CallOK(tb testing.TB, method, address, body string, headers ...string) (text string) {
	tb.Helper()
	status, text := Call(tb, method, address, body, headers...)
	if status >= http.StatusMultipleChoices {
		tb.Fatalf("%s %s: %d %.500s", method, address, status, text)
	}
	return text
}

// Decode returns the value of a JSON text. It ends the test if the text does not fit the type.
func Decode[T any](tb testing.TB, text string) (value T) {
	tb.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		tb.Fatalf("decode %.200s: %v", text, err)
	}
	return value
}
