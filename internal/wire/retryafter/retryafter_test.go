package retryafter_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/wire/retryafter"
)

func TestParse(t *testing.T) {
	t.Parallel()
	const century = 100 * 365 * 24 * time.Hour
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	after := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, test := range []struct {
		name, retryAfter, date string
		want                   time.Duration
		ok                     bool
	}{
		{"seconds", " 3 ", "", 3 * time.Second, true},
		{"zero", "0", "", 0, true},
		{"negative", "-3", "", 0, true},
		{"overflow", "99999999999999999999", "", century, true},
		{"date", after(time.Minute), "", time.Minute, true},
		{"date in the past", after(-time.Minute), "", 0, true},
		{"distant date", "Fri, 31 Dec 9999 23:59:59 GMT", "", century, true},
		{"server's clock is ahead", after(time.Hour + time.Second), after(time.Hour), time.Second, true},
		{"server's clock is invalid", after(time.Minute), "today", time.Minute, true},
		{"missing", "", after(0), 0, false},
		{"fraction", "1.5", "", 0, false},
	} {
		got, ok := retryafter.Parse(http.Header{"Retry-After": {test.retryAfter}, "Date": {test.date}}, now)
		if got != test.want || ok != test.ok {
			t.Errorf("%s: got %v, %t; want %v, %t", test.name, got, ok, test.want, test.ok)
		}
	}
}
