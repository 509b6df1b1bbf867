// Package retryafter parses the Retry-After header (RFC 9110, section 10.2.3).
package retryafter

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// longest caps the result, so that sums of durations don't overflow.
const longest = 100 * 365 * 24 * time.Hour

// Parse returns the delay that a response requests, or false if the header is missing or invalid. A
// date is measured against the server's clock in the Date header, falling back to now. A time in
// the past yields 0.
func Parse(header http.Header, now time.Time) (pause time.Duration, ok bool) {
	text := strings.TrimSpace(header.Get("Retry-After"))
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(min(max(seconds, 0), int64(longest/time.Second))) * time.Second, true
	}
	date, err := http.ParseTime(text)
	if err != nil {
		return 0, false
	}
	if serverTime, err := http.ParseTime(header.Get("Date")); err == nil {
		now = serverTime
	}
	return min(max(date.Sub(now), 0), longest), true
}
