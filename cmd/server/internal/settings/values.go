package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/config/durations"
	"github.com/onceberg/onceberg/internal/database/dsntext"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// value parses a setting into a field of Settings and formats it.
type value interface {
	// set parses text. Its error completes the sentence "KEY must be ...".
	set(text string) error
	// String returns the value with secrets masked.
	String() string
	// describeFormat names the format that set accepts, such as "host:port", for help and error
	// messages.
	describeFormat() string
}

// mask replaces secrets in output.
const mask = "xxxxx"

// quoteUnlessSecret quotes an invalid value for an error message, unless it may contain a secret.
func quoteUnlessSecret(v value, text string) string {
	switch v.(type) {
	case secretValue, mapValue, dsnValue, urlValue:
		return "an invalid value (not shown because it may contain a secret)"
	}
	return strconv.Quote(text)
}

// stringValue accepts any string.
type stringValue struct {
	to          *string
	description string // returned by describeFormat
}

func (v stringValue) set(s string) error     { *v.to = s; return nil }
func (v stringValue) String() string         { return *v.to }
func (v stringValue) describeFormat() string { return v.description }

// secretValue accepts any string and masks it in output.
type secretValue struct{ to *string }

func (v secretValue) set(s string) error     { *v.to = s; return nil }
func (v secretValue) describeFormat() string { return "text" }

func (v secretValue) String() string {
	if *v.to == "" {
		return ""
	}
	return mask
}

// boolValue accepts true and false, in any letter case.
type boolValue struct{ to *bool }

func (v boolValue) String() string         { return strconv.FormatBool(*v.to) }
func (v boolValue) describeFormat() string { return "true or false" }

func (v boolValue) set(s string) error {
	s = strings.ToLower(s)
	if s != "true" && s != "false" {
		return errors.New(v.describeFormat())
	}
	*v.to = s == "true"
	return nil
}

// choiceValue accepts a fixed set of lowercase words, in any letter case.
type choiceValue struct {
	to    *string
	words []string
}

func (v choiceValue) String() string         { return *v.to }
func (v choiceValue) describeFormat() string { return strings.Join(v.words, ", ") }

func (v choiceValue) set(s string) error {
	s = strings.ToLower(s)
	if !slices.Contains(v.words, s) {
		return errors.New("one of " + v.describeFormat())
	}
	*v.to = s
	return nil
}

// intValue accepts an integer from min to max.
type intValue struct {
	to       *int
	min, max int
}

func (v intValue) String() string         { return strconv.Itoa(*v.to) }
func (v intValue) describeFormat() string { return "number" }

func (v intValue) set(s string) error {
	n, err := strconv.Atoi(s)
	if err != nil || n < v.min || n > v.max {
		return fmt.Errorf("an integer from %d to %d", v.min, v.max)
	}
	*v.to = n
	return nil
}

// listValue accepts comma-separated names.
type listValue struct{ to *[]string }

func (v listValue) String() string         { return strings.Join(*v.to, ",") }
func (v listValue) describeFormat() string { return "names" }

func (v listValue) set(s string) error {
	*v.to = nil
	if strings.TrimSpace(s) == "" {
		return nil
	}
	for name := range strings.SplitSeq(s, ",") {
		if name = strings.TrimSpace(name); name == "" {
			return errors.New("a comma-separated list of non-empty names")
		}
		*v.to = append(*v.to, name)
	}
	return nil
}

// joinedListValue keeps comma-separated names as a single string. In a file, it may be a YAML list.
type joinedListValue struct{ stringValue }

// addressValue accepts an address to listen on. The host may be empty.
type addressValue struct{ to *string }

func (v addressValue) String() string         { return *v.to }
func (v addressValue) describeFormat() string { return "host:port" }

func (v addressValue) set(s string) error {
	_, port, err := net.SplitHostPort(s)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return errors.New("an address of the form host:port")
	}
	*v.to = s
	return nil
}

// urlValue accepts an HTTP or HTTPS URL, or the empty string.
type urlValue struct{ to *string }

func (v urlValue) String() string         { return redactURL(*v.to) }
func (v urlValue) describeFormat() string { return "URL" }

func (v urlValue) set(s string) error {
	if s != "" {
		u, err := url.Parse(s)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return errors.New("an http:// or https:// URL")
		}
	}
	*v.to = s
	return nil
}

// redactURL masks the password of a URL and removes the query, which may also contain secrets.
func redactURL(s string) string {
	u, err := url.Parse(s)
	if err != nil {
		return mask
	}
	u.RawQuery, u.Fragment = "", ""
	return u.Redacted()
}

// dsnValue accepts a database DSN or the empty string.
type dsnValue struct{ to *string }

func (v dsnValue) describeFormat() string { return "DSN" }

func (v dsnValue) set(s string) error {
	if s != "" {
		if _, err := sqlstore.DatabaseOf(s); err != nil {
			return fmt.Errorf("a DSN: %w", err)
		}
	}
	*v.to = s
	return nil
}

// String returns the DSN with its options removed and its password masked.
func (v dsnValue) String() string { return dsntext.Redact(*v.to) }

// sizeValue accepts a size of at most max bytes, such as "65536" or "64 KiB".
type sizeValue struct {
	to  *int64
	max int64
}

// sizeUnits is ordered from largest to smallest.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{" GiB", 1 << 30}, {" MiB", 1 << 20}, {" KiB", 1 << 10}}

func (v sizeValue) describeFormat() string { return "size" }

func (v sizeValue) String() string {
	for _, unit := range sizeUnits {
		if *v.to%unit.bytes == 0 && *v.to > 0 {
			return strconv.FormatInt(*v.to/unit.bytes, 10) + unit.name
		}
	}
	return strconv.FormatInt(*v.to, 10)
}

func (v sizeValue) set(s string) error {
	number, factor := s, int64(1)
	for _, unit := range sizeUnits {
		if rest, ok := strings.CutSuffix(s, strings.TrimSpace(unit.name)); ok {
			number, factor = strings.TrimRight(rest, " "), unit.bytes
		}
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n < 1 || n > v.max/factor {
		return fmt.Errorf("a size such as 65536, 64 KiB or 16 MiB, at least one byte and at most %s", sizeValue{&v.max, 0})
	}
	*v.to = n * factor
	return nil
}

// durationValue accepts a duration from min to max, such as "PT30M" or "30m".
type durationValue struct {
	to       *time.Duration
	min, max time.Duration
}

func (v durationValue) String() string         { return formatDuration(*v.to) }
func (v durationValue) describeFormat() string { return "duration" }

func (v durationValue) set(s string) error {
	d, err := durations.Parse(s)
	if err != nil || d < v.min || d > v.max {
		return fmt.Errorf("a duration such as PT30M or 30m (no years or months), from %s to %s",
			formatDuration(v.min), runtime.FormatDuration(v.max))
	}
	*v.to = d
	return nil
}

// optionalDurationValue accepts a duration from zero to one day, or the empty string.
type optionalDurationValue struct{ to **time.Duration }

func (v optionalDurationValue) describeFormat() string { return "duration" }

func (v optionalDurationValue) String() string {
	if *v.to == nil {
		return ""
	}
	return formatDuration(**v.to)
}

func (v optionalDurationValue) set(s string) error {
	if *v.to = nil; s == "" {
		return nil
	}
	*v.to = new(time.Duration)
	return durationValue{*v.to, 0, day}.set(s)
}

// formatDuration is like runtime.FormatDuration, but also formats durations below a second.
func formatDuration(d time.Duration) string {
	return cmp.Or(runtime.FormatDuration(d), "PT"+strconv.FormatFloat(d.Seconds(), 'f', -1, 64)+"S")
}
