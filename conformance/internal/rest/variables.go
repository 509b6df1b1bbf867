package rest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/generated"
)

const (
	// paddingLength keeps each value short, because some servers limit the length of a property.
	paddingLength   = 250
	longTextRepeats = 500
)

// LongText is a property value of 5,000 characters. Commands generates it instead of quoting it.
var LongText = strings.Repeat("0123456789", longTextRepeats)

// Padding returns n properties of about 270 bytes each, whose names include the batch number.
// Commands generates them instead of quoting them.
func Padding(batch, n int) map[string]string {
	properties := map[string]string{}
	for i := 1; i <= n; i++ {
		properties[fmt.Sprintf("padding.%d.%d", batch, i)] = strings.Repeat("x", paddingLength)
	}
	return properties
}

var (
	timestampField = regexp.MustCompile(`"timestamp-ms":\d+`)
	paddingFields  = regexp.MustCompile(`(?:,"padding\.(\d+)\.\d+":"x+")+`)
	timeOfKey      = regexp.MustCompile(`^[[:xdigit:]]{8}-[[:xdigit:]]{4}-7`)
	randomOfKey    = regexp.MustCompile(`[[:xdigit:]]{11}[^[:xdigit:]]*$`)
)

// variables holds the shell variables of a script. They stand for times, because servers reject
// old snapshots and keys, and for text that is too long to print.
type variables struct {
	definitions  []string
	clockOffsets map[string]time.Duration // by key
}

// define adds a variable unless it exists, and returns a reference for use inside single quotes.
func (v *variables) define(name, value string) string {
	v.add(name + "=" + value)
	return `'"$` + name + `"'`
}

func (v *variables) add(definition string) {
	if !slices.Contains(v.definitions, definition) {
		v.definitions = append(v.definitions, definition)
	}
}

func (v *variables) now() string { return v.define("NOW", "$(date +%s)000") }

// keyHeader returns the quoted header for a key. The key's timestamp keeps its distance from the
// current time, so that a script reproduces a client with a wrong clock.
func (v *variables) keyHeader(key string, clockOffset time.Duration) string {
	if key == "" {
		return Quote(generated.KeyHeader + ";") // curl omits a header with nothing after its colon
	}
	prefix := timeOfKey.FindString(key)
	if prefix == "" {
		return v.malformedKeyHeader(key)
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
	return "'" + generated.KeyHeader + ": " + timestamp + "-7" + strings.TrimPrefix(Quote(key[len(prefix):]), "'")
}

// malformedKeyHeader returns the quoted header for a key that is not a UUIDv7. Eight of its random
// digits change each second, because a server that accepted the key remembers it.
func (v *variables) malformedKeyHeader(key string) string {
	header := generated.KeyHeader + ": " + key
	at := randomOfKey.FindStringIndex(header)
	if isNilOrMax := strings.Trim(key, "0f-") == ""; at == nil || isNilOrMax {
		return Quote(header)
	}
	return Quote(header[:at[0]]) + `"$(printf %08x "$(date +%s)")"` + Quote(header[at[0]+8:])
}

// body returns a quoted request body.
func (v *variables) body(text string) string {
	text = Quote(text)
	if strings.Contains(text, LongText) {
		value := fmt.Sprintf(`$(printf '0123456789%%.0s' $(seq %d))`, longTextRepeats)
		text = strings.ReplaceAll(text, LongText, v.define("LONG_TEXT", value))
	}
	text = paddingFields.ReplaceAllStringFunc(text, func(fields string) string {
		v.add(fmt.Sprintf(`padding() { printf ",\"padding.$1.%%d\":\"$(printf %%0%dd 0 | tr 0 x)\"" $(seq "$2"); }`, paddingLength))
		batch := paddingFields.FindStringSubmatch(fields)[1]
		return fmt.Sprintf(`'"$(padding '%s' %d)"'`, batch, strings.Count(fields, ","))
	})
	return timestampField.ReplaceAllStringFunc(text, func(string) string { return `"timestamp-ms":` + v.now() })
}
