// Package durations parses the durations used in every command's settings and flags.
package durations

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// durationPattern excludes years and months, because their length depends on the calendar.
var durationPattern = regexp.MustCompile(`^P(?:(\d{1,9})W)?(?:(\d{1,9})D)?(?:T(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,9}(?:\.\d{1,9})?)S)?)?$`)

var errDuration = errors.New("must be a duration such as 90s, 30m, PT30M or P7D (no years or months)")

// Parse parses a duration in ISO 8601 format, such as "PT1M30S", or in Go's, such as "1m30s".
func Parse(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	match := durationPattern.FindStringSubmatch(text)
	if match == nil || text == "P" || strings.HasSuffix(text, "T") {
		return 0, errDuration
	}
	seconds := 0.0
	for i, unit := range []float64{7 * 86400, 86400, 3600, 60, 1} {
		n, _ := strconv.ParseFloat(match[i+1], 64) // an omitted part is 0
		seconds += n * unit
	}
	if seconds >= time.Duration(math.MaxInt64).Seconds() {
		return 0, errDuration
	}
	return time.Duration(math.Round(seconds * float64(time.Second))), nil
}

// Flag is a flag value that accepts the same formats as [Parse].
type Flag time.Duration

// NewFlag sets variable to defaultValue and returns a Flag that updates it.
func NewFlag(variable *time.Duration, defaultValue time.Duration) *Flag {
	*variable = defaultValue
	return (*Flag)(variable)
}

// Set implements pflag.Value.
func (f *Flag) Set(text string) error {
	d, err := Parse(text)
	*f = Flag(d)
	return err
}

// String implements pflag.Value. It formats zero as "0", so that the help omits it as a default.
func (f *Flag) String() string {
	if *f == 0 {
		return "0"
	}
	return time.Duration(*f).String()
}

// Type implements pflag.Value.
func (*Flag) Type() string { return "duration" }
