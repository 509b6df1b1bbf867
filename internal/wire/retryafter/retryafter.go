// Package retryafter reads the header Retry-After (RFC 9110, section 10.2.3).
package retryafter

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// longest limits the result, so that sums of durations do not overflow.
const longest = 100 * 365 * 24 * time.Hour

// Parse returns the pause that a response asks for, or false if the header is missing or invalid. A date is compared
// with the server's own clock in the header Date, or else with now. A time in the past gives 0.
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
