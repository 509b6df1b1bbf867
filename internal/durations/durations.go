// Package durations parses the durations in the settings and flags of all programs.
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

var errDuration = errors.New("write a duration such as 90s, 30m, PT30M or P7D, without years and months")

// Parse parses a duration in a setting or a flag. It accepts ISO 8601, such as "PT1M30S", and Go's form, such as "1m30s".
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

// Flag is the value of a flag that accepts the forms of [Parse].
type Flag time.Duration

// NewFlag stores a default in a variable, and returns the value of a flag that changes the variable.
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

// String implements pflag.Value. The help omits a default only if it is "0".
func (f *Flag) String() string {
	if *f == 0 {
		return "0"
	}
	return time.Duration(*f).String()
}

// Type implements pflag.Value.
func (*Flag) Type() string { return "duration" }
