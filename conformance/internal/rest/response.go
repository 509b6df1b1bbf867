package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/wire/retryafter"
	"github.com/onceberg/onceberg/internal/wire/secretname"
)

const (
	maxExcerpt = 240 // bytes of a body in the report
	// MinPause is the shortest pause before a retry.
	MinPause = 100 * time.Millisecond
	maxPause = 10 * time.Second
)

// secretFields are response fields that may contain credentials, which can differ between
// equivalent responses.
var secretFields = []string{"config", "storage-credentials", "remote-signing-config", "access_token", "refresh_token"}

// Response is the response to a request, or a network error.
type Response struct {
	Status int // 0 without a response
	Header http.Header
	Body   []byte
	Err    error

	serial uint64 // see lastSerial
}

// OK reports whether the request succeeded.
func (r Response) OK() bool { return r.Err == nil && r.Status >= 200 && r.Status < 300 }

// Refused reports whether the status is 4xx.
func (r Response) Refused() bool { return r.Err == nil && r.Status >= 400 && r.Status < 500 }

// isUnknownRoute reports whether the router rejected the path. Our servers do that with a 400.
func (r Response) isUnknownRoute() bool {
	isPlainNotFound := r.Status == http.StatusNotFound && !r.isIcebergError()
	return isPlainNotFound || strings.HasPrefix(r.Field("error", "message"), "No route for request")
}

// IsUnsupported reports whether the server says that it doesn't support the operation, or this use
// of it.
func (r Response) IsUnsupported() bool {
	switch r.Status {
	case http.StatusMethodNotAllowed, http.StatusNotAcceptable, http.StatusNotImplemented:
		return r.Err == nil
	}
	return r.Refused() && r.Field("error", "type") == "UnsupportedOperationException"
}

// IsCallerSpecific reports whether the status depends on the token or the time of the request.
func (r Response) IsCallerSpecific() bool {
	switch r.Status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, 419, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	}
	return false
}

// IsThrottled reports whether the server or its gateway was too busy to give a final response.
func (r Response) IsThrottled() bool {
	switch r.Status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// LacksToken reports whether the server rejected the token or the client couldn't obtain one.
func (r Response) LacksToken() bool {
	return r.Status == http.StatusUnauthorized || r.Status == 419 || errors.As(r.Err, new(*tokenError))
}

// IsStateUnknown reports whether the server states that a commit may have been applied.
func (r Response) IsStateUnknown() bool {
	return r.Status >= http.StatusInternalServerError && r.Field("error", "type") == "CommitStateUnknownException"
}

// MissesManifest reports whether the server appears to have tried reading a snapshot's manifest
// list, which the suites can't write.
func (r Response) MissesManifest() bool {
	text := strings.ToLower(r.Field("error", "message"))
	return strings.Contains(text, "manifest") || strings.Contains(text, ".avro")
}

// RetryAfter returns how long to wait before retrying, if the server asked for a retry.
func (r Response) RetryAfter(now time.Time) (pause time.Duration, retry bool) {
	switch r.Status {
	case http.StatusConflict, http.StatusTooEarly, http.StatusTooManyRequests, http.StatusServiceUnavailable:
	default:
		return 0, false
	}
	pause, ok := retryafter.Parse(r.Header, now)
	if !ok {
		return 0, false
	}
	return min(max(pause, MinPause), maxPause), r.Err == nil
}

// String formats the response for use within a sentence.
func (r Response) String() string {
	if r.Err != nil && r.Status == 0 {
		return r.Err.Error()
	}
	text := fmt.Sprintf("%d %s", r.Status, http.StatusText(r.Status))
	if errorType, message := r.Field("error", "type"), r.Field("error", "message"); errorType != "" || message != "" {
		text += fmt.Sprintf(" (%s: %s)", errorType, Truncate(message, maxExcerpt/2))
	} else if body := Excerpt(r.Body); body != "" && len(body) <= maxExcerpt/2 {
		text += " " + body
	}
	if after := r.Header.Get("Retry-After"); after != "" {
		text += ", Retry-After " + after
	}
	if r.Err != nil {
		text += ", then " + r.Err.Error()
	}
	return text
}

// Value returns the value at a path in the JSON body, or nil.
func (r Response) Value(path ...string) any {
	value := DecodeJSON(r.Body)
	for _, name := range path {
		value = AsObject(value)[name]
	}
	return value
}

// Field returns the string at a path in the JSON body, or "".
func (r Response) Field(path ...string) string {
	text, _ := r.Value(path...).(string)
	return text
}

// Listing is a page of namespaces, or of tables or views.
type Listing struct {
	Namespaces  [][]string `json:"namespaces"`
	Identifiers []struct {
		Namespace []string `json:"namespace"`
		Name      string   `json:"name"`
	} `json:"identifiers"`
	NextPage string `json:"next-page-token"`
}

// MediaType returns the Content-Type without parameters.
func (r Response) MediaType() string {
	text := r.Header.Get("Content-Type")
	if mediaType, _, err := mime.ParseMediaType(text); err == nil {
		return mediaType
	}
	return text
}

// Difference describes why two responses are not equivalent, or returns "". Equivalent
// successes have the same JSON except for secretFields. Equivalent errors have the same type.
func Difference(first, second Response) string {
	switch {
	case first.Err != nil || second.Err != nil || first.Status != second.Status:
		return fmt.Sprintf("first %v, then %v", first, second)
	case first.MediaType() != second.MediaType():
		return fmt.Sprintf("first Content-Type %q, then %q", first.MediaType(), second.MediaType())
	case !first.OK():
		if a, b := first.Field("error", "type"), second.Field("error", "type"); a != b {
			return fmt.Sprintf("first error type %q, then %q", a, b)
		}
		return ""
	}
	a, b := deleteSecrets(DecodeJSON(first.Body)), deleteSecrets(DecodeJSON(second.Body))
	if (a == nil) != (b == nil) {
		return fmt.Sprintf("first %s, then %s", DescribeBody(first.Body), DescribeBody(second.Body))
	}
	if a == nil && b == nil && !bytes.Equal(first.Body, second.Body) {
		return fmt.Sprintf("first body %q, then %q", Excerpt(first.Body), Excerpt(second.Body))
	}
	return JSONDifference("body", a, b)
}

// DescribeBody states the size of a body and whether it can be parsed.
func DescribeBody(body []byte) string {
	switch {
	case len(body) == 0:
		return "an empty body"
	case json.Valid(body):
		return fmt.Sprintf("%d bytes of JSON", len(body))
	case bytes.HasPrefix(body, []byte("\x1f\x8b")): // the transport decompresses declared gzip data
		return fmt.Sprintf("%d bytes of gzip data that Content-Encoding does not declare", len(body))
	}
	return fmt.Sprintf("%d bytes of invalid JSON", len(body))
}

// JSONDifference describes the first difference between two JSON values, or returns "". A null
// field equals a missing one, and 1.0 equals 1.
func JSONDifference(path string, a, b any) string {
	switch a := a.(type) {
	case map[string]any:
		if b, ok := b.(map[string]any); ok {
			all := maps.Clone(a)
			maps.Copy(all, b)
			for _, name := range slices.Sorted(maps.Keys(all)) {
				if d := JSONDifference(path+"/"+name, a[name], b[name]); d != "" {
					return d
				}
			}
			return ""
		}
	case []any:
		if b, ok := b.([]any); ok && len(a) == len(b) {
			if slices.Contains(unorderedLists, path[strings.LastIndex(path, "/")+1:]) {
				b = reorderLike(b, a)
			}
			for i := range a {
				if d := JSONDifference(path+"/"+strconv.Itoa(i), a[i], b[i]); d != "" {
					return d
				}
			}
			return ""
		}
	case json.Number:
		if b, ok := b.(json.Number); ok && (a == b || equalNumbers(a, b)) {
			return ""
		}
	case nil, bool, string:
		if a == b {
			return ""
		}
	}
	if textA, textB := string(EncodeJSON(a)), string(EncodeJSON(b)); textA != textB {
		if secretname.Matches(path) {
			return path + ": the value changed"
		}
		return fmt.Sprintf("%s: first %s, then %s", path, Truncate(MaskSettings(textA), 60), Truncate(MaskSettings(textB), 60))
	}
	return ""
}

// unorderedLists names the array fields whose order is insignificant.
var unorderedLists = []string{
	"schemas", "partition-specs", "sort-orders", "snapshots", "statistics", "partition-statistics", "encryption-keys",
	"identifier-field-ids", "versions", "representations", "updated", "removed", "missing",
}

// reorderLike returns a copy of values, reordered so that elements that also occur in model are at
// the same index.
func reorderLike(values, model []any) []any {
	rest := slices.Clone(values)
	for i := range model {
		for j := i; j < len(rest); j++ {
			if JSONDifference("", model[i], rest[j]) == "" {
				rest[i], rest[j] = rest[j], rest[i]
				break
			}
		}
	}
	return rest
}

func equalNumbers(a, b json.Number) bool {
	const precision = 256 // bits
	x, _, errX := big.ParseFloat(a.String(), 10, precision, big.ToNearestEven)
	y, _, errY := big.ParseFloat(b.String(), 10, precision, big.ToNearestEven)
	return errX == nil && errY == nil && x.Cmp(y) == 0
}

// DecodeJSON decodes JSON without rounding numbers. It returns nil for invalid JSON.
func DecodeJSON(text []byte) any {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil || decoder.More() {
		return nil
	}
	return value
}

// AsObject returns the fields of a decoded JSON object, or nil for any other value.
func AsObject(value any) map[string]any {
	object, _ := value.(map[string]any)
	return object
}

// AsList returns the elements of a decoded JSON array, or nil for any other value.
func AsList(value any) []any {
	list, _ := value.([]any)
	return list
}

// Map returns the result of f for each value.
func Map[From, To any](values []From, f func(From) To) (results []To) {
	for _, value := range values {
		results = append(results, f(value))
	}
	return results
}

// EncodeJSON encodes a request body or a decoded value.
func EncodeJSON(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // all values come from this package or from DecodeJSON
	}
	return text
}

// deleteSecrets deletes secretFields from a JSON object and returns the object.
func deleteSecrets(value any) any {
	for _, name := range secretFields {
		delete(AsObject(value), name)
	}
	return value
}

// Excerpt returns the beginning of a body as a single line, without secrets.
func Excerpt(body []byte) string {
	if value := DecodeJSON(body); value != nil {
		body = EncodeJSON(deleteSecrets(value))
	}
	return oneLine(string(body), maxExcerpt)
}

// oneLine collapses text to a single line, masks secret settings, and truncates it to size.
func oneLine(text string, size int) string {
	return Truncate(strings.Join(strings.Fields(strings.ToValidUTF8(MaskSettings(text), "?")), " "), size)
}

// Truncate cuts text to at most size bytes, and appends an ellipsis if anything was cut.
func Truncate(text string, size int) string {
	if len(text) <= size {
		return text
	}
	for size > 0 && !utf8.RuneStart(text[size]) {
		size--
	}
	return text[:size] + "…"
}
