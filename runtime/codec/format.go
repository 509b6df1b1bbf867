package codec

import (
	"encoding/base64"
	"net/mail"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
)

// formatCheck returns the check for a format. An unknown format allows all values.
func formatCheck(name string) limitCheck {
	if name == "int32" {
		return newCheck(JSONInteger, "is out of range", func(v limitedValue) bool {
			_, err := strconv.ParseInt(string(v.json), 10, 32)
			return err == nil
		})
	}
	isValid := formats[name]
	return newCheck(JSONString, "must have the format "+strings.TrimPrefix(name, "swagger-"), func(v limitedValue) bool {
		return isValid == nil || isValid(string(v.text))
	})
}

var formats = map[string]func(string) bool{
	"date": isDate,
	"time": func(text string) bool { return isTime(text) || isTime(text+"Z") }, // specs also use it for local times
	"date-time": func(text string) bool {
		date, clock, _ := strings.Cut(strings.ToUpper(text), "T")
		return isDate(date) && isTime(clock)
	},
	"duration":         isDuration,
	"swagger-duration": func(text string) bool { return isDuration(text) || isGoDuration(text) },
	"uuid":             func(text string) bool { return len(text) == 36 && uuid.Validate(text) == nil }, // only the standard form
	"email": func(text string) bool {
		_, err := mail.ParseAddress("<" + text + ">")
		if err != nil {
			_, err = mail.ParseAddress("<" + ipv6Tag().ReplaceAllString(text, "@[") + ">")
		}
		return err == nil && strings.TrimSpace(text) == text
	},
	"hostname": func(text string) bool {
		text = strings.TrimSuffix(text, ".")
		return len(text) <= 253 && hasHostLabels(text+".")
	},
	"ipv4": func(text string) bool {
		address, err := netip.ParseAddr(text)
		return err == nil && address.Is4()
	},
	"ipv6": func(text string) bool {
		address, err := netip.ParseAddr(text)
		return err == nil && address.Is6() && address.Zone() == ""
	},
	"uri":           func(text string) bool { return hasScheme(text) && isURIReference(text) },
	"uri-reference": isURIReference,
	"byte": func(text string) bool { // specs use it for both alphabets, padded or not
		text = strings.TrimSuffix(strings.TrimSuffix(text, "="), "=")
		_, err := base64.RawStdEncoding.DecodeString(text)
		if err != nil {
			_, err = base64.RawURLEncoding.DecodeString(text)
		}
		return err == nil
	},
}

var (
	// isTime follows RFC 3339, whereas time.Parse rejects leap seconds and accepts one-digit hours.
	isTime           = matcher(`^([01]\d|2[0-3]):[0-5]\d:([0-5]\d|60)(\.\d+)?([Zz]|[+-]([01]\d|2[0-3]):[0-5]\d)$`)
	hasDurationUnits = matcher(`^-?P(\d+W|(\d+Y)?(\d+M)?(\d+D)?(T(\d+H)?(\d+M)?(\d+(\.\d+)?S)?)?)$`)
	// isGoDuration matches 1h30m0s, and go-swagger's longer units, as in "3 weeks".
	isGoDuration  = matcher(`^[+-]?(0|( *(\d+\.?\d*|\.\d+) *(?i:[nuµm]?s|[mhdw]|hr|wk|(nano|micro|milli|sec|min|hour|day|week)[a-z]*))+)$`)
	hasHostLabels = matcher(`^([[:alnum:]]([[:alnum:]-]{0,61}[[:alnum:]])?\.)+$`)
	hasScheme     = matcher(`^[[:alpha:]][[:alnum:]+.-]*:`)

	// ipv6Tag matches the start of an RFC 5321 address literal, which net/mail may reject.
	ipv6Tag = lazyRegexp(`(?i)@\[IPv6:`)
	// unusualHost matches the valid hosts that url.Parse rejects: those with escapes, as in
	// postgresql://%2Frun/shop, and future IP versions.
	unusualHost = lazyRegexp(`^([^/?#]*//(?:[^/?#]*@)?)(?:(?:[\w.~!$&'()*+,;=-]*%[[:xdigit:]]{2})+|\[[vV][[:xdigit:]]+\.[\w.~:!$&'()*+,;=-]+\])`)
)

func lazyRegexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

// matcher returns a function that matches a regular expression, compiling it on first use.
func matcher(expression string) func(string) bool {
	compiled := lazyRegexp(expression)
	return func(text string) bool { return compiled().MatchString(text) }
}

func isDate(text string) bool {
	_, err := time.Parse(time.DateOnly, text)
	return err == nil
}

func isDuration(text string) bool {
	return hasDurationUnits(text) && !strings.HasSuffix(text, "P") && !strings.HasSuffix(text, "T")
}

func isURIReference(text string) bool {
	_, err := url.Parse(text)
	if err != nil {
		_, err = url.Parse(unusualHost().ReplaceAllString(text, "${1}x"))
	}
	return err == nil && !strings.ContainsAny(text, ` <>"\`)
}
