package rest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/generated"
)

// The size of the filler in large requests. Each value is short, because some servers limit the
// length of a property.
const (
	paddingProperties = 256
	paddingLength     = 250
	longTextRepeats   = 500
)

// LongText is a property value of 5,000 characters. Commands generates it instead of quoting it.
var LongText = strings.Repeat("0123456789", longTextRepeats)

// Padding returns properties that make a request larger than 64 KiB. Commands generates them
// instead of quoting them.
func Padding() map[string]string {
	properties := map[string]string{}
	for i := range paddingProperties {
		properties[fmt.Sprint("padding.", i)] = strings.Repeat("x", paddingLength)
	}
	return properties
}

var (
	timestampField = regexp.MustCompile(`"timestamp-ms":\d+`)
	paddingFields  = regexp.MustCompile(`(?:,"padding\.\d+":"x+")+`)
	timeOfKey      = regexp.MustCompile(`^[[:xdigit:]]{8}-[[:xdigit:]]{4}-7`)
)

// variables holds the shell variables of a script. They stand for times, because servers reject
// old snapshots and keys, and for text that is too long to print.
type variables struct {
	definitions  []string
	clockOffsets map[string]time.Duration // by key
}

// define adds a variable unless it exists, and returns a reference for use inside single quotes.
func (v *variables) define(name, value string) string {
	if definition := name + "=" + value; !slices.Contains(v.definitions, definition) {
		v.definitions = append(v.definitions, definition)
	}
	return `'"$` + name + `"'`
}

func (v *variables) now() string { return v.define("NOW", "$(date +%s)000") }

// keyHeader returns the quoted header for a key. The key's timestamp keeps its distance from the
// current time, so that a script reproduces a client with a wrong clock.
func (v *variables) keyHeader(key string, clockOffset time.Duration) string {
	if key == "" {
		return quote(generated.KeyHeader + ";") // curl omits a header with nothing after its colon
	}
	prefix := timeOfKey.FindString(key)
	if prefix == "" {
		return quote(generated.KeyHeader + ": " + key)
	}
	if clockOffset != 0 {
		v.clockOffsets[key] = clockOffset
	}
	v.now()
	name, millis := "KEY_TIME", `"$NOW"`
	if offset := v.clockOffsets[key].Milliseconds(); offset != 0 {
		name = strings.NewReplacer("+", "_PLUS_", "-", "_MINUS_").Replace(fmt.Sprintf("KEY_TIME%+d", offset))
		millis = fmt.Sprintf("$((NOW%+d))", offset)
	}
	timestamp := v.define(name, "$(printf %012x "+millis+" | sed 's/./&-/8')")
	return "'" + generated.KeyHeader + ": " + timestamp + "-7" + strings.TrimPrefix(quote(key[len(prefix):]), "'")
}

// body returns a quoted request body.
func (v *variables) body(text string) string {
	text = quote(text)
	if strings.Contains(text, LongText) {
		value := fmt.Sprintf(`$(printf '0123456789%%.0s' $(seq %d))`, longTextRepeats)
		text = strings.ReplaceAll(text, LongText, v.define("LONG_TEXT", value))
	}
	text = paddingFields.ReplaceAllStringFunc(text, func(string) string {
		const value = `$(printf ',"padding.%%d":"'"$(printf %%0%dd 0 | tr 0 x)"'"' $(seq 0 %d))`
		return v.define("PADDING", fmt.Sprintf(value, paddingLength, paddingProperties-1))
	})
	return timestampField.ReplaceAllStringFunc(text, func(string) string { return `"timestamp-ms":` + v.now() })
}
