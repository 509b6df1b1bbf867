// Package isotime parses and formats Iceberg's dates and times as they appear in JSON. It accepts
// the same ISO 8601 forms as Iceberg's Java library, including signed years and times without
// seconds, which package time does not.
package isotime

import (
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	datePattern  = `(\d{4}|\+\d{5,9}|-\d{4,9})-(\d\d)-(\d\d)`
	clockPattern = `([01]\d|2[0-3]):([0-5]\d)(?::([0-5]\d)(?:\.(\d{0,9}))?)?`
	zonePattern  = `([Zz]|[+-](?:0\d|1[0-8]):[0-5]\d)?`
	daySeconds   = 24 * 60 * 60
)

var timestampPattern = regexp.MustCompile(`^` + datePattern + `[Tt]` + clockPattern + zonePattern + `$`)

// ParseTimestamp parses a timestamp such as "2024-01-15T10:30:00". It must end with an offset if
// and only if zoned is true.
func ParseTimestamp(text string, zoned bool) (_ time.Time, ok bool) {
	parts := timestampPattern.FindStringSubmatch(text)
	if parts == nil || (parts[8] != "") != zoned {
		return time.Time{}, false
	}
	number := func(digits string) int {
		n, _ := strconv.Atoi(digits) // an omitted part is 0
		return n
	}
	zone := time.UTC
	if hours, minutes, found := strings.Cut(parts[8], ":"); found {
		zone = time.FixedZone("", number(hours)*3600+number(hours[:1]+minutes)*60)
	}
	year, month := number(parts[1]), time.Month(number(parts[2]))
	t := time.Date(year, month, number(parts[3]), number(parts[4]), number(parts[5]), number(parts[6]),
		number((parts[7] + "000000000")[:9]), zone)
	return t, t.Month() == month && (year != 0 || text[0] != '-')
}

// ParseDate parses a date such as "2024-01-15" into days since the Unix epoch.
func ParseDate(text string) (days int32, ok bool) {
	t, ok := ParseTimestamp(text+"T00:00", false)
	n := t.Unix() / daySeconds
	return int32(n), ok && n >= math.MinInt32 && n <= math.MaxInt32
}

// ParseTime parses a time of day such as "10:30:00" as a time on January 1, 1970.
func ParseTime(text string) (_ time.Time, ok bool) { return ParseTimestamp("1970-01-01T"+text, false) }

// Count returns t as whole units, such as microseconds, since the Unix epoch. It returns false if
// the result overflows an int64.
func Count(t time.Time, unit time.Duration) (_ int64, ok bool) {
	n := big.NewInt(t.Unix())
	n.Mul(n, big.NewInt(int64(time.Second/unit))).Add(n, big.NewInt(int64(t.Nanosecond())/int64(unit)))
	return n.Int64(), n.IsInt64()
}

// FormatDate formats a date given in days since the Unix epoch.
func FormatDate(days int64) string { return format(time.Unix(days*daySeconds, 0), time.DateOnly) }

// FormatTimestamp formats t in UTC, with an offset if zoned is true.
func FormatTimestamp(t time.Time, zoned bool) string {
	text := format(t, "2006-01-02T15:04:05.999999999")
	if zoned {
		text += "+00:00"
	}
	return text
}

func format(t time.Time, layout string) string {
	if t = t.UTC(); t.Year() > 9999 {
		return "+" + t.Format(layout)
	}
	return t.Format(layout)
}
