package runtime

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
)

const validKey = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f" // RFC 9562, appendix A.6

var invalidKeys = map[string][]string{
	"no value":            {},
	"two headers":         {validKey, validKey},
	"list":                {validKey + "," + validKey},
	"empty":               {""},
	"spaces":              {strings.Repeat(" ", 36)},
	"space before":        {" " + validKey},
	"newline after":       {validKey + "\n"},
	"too short":           {validKey[:35]},
	"too long":            {validKey + "0"},
	"braces":              {"{" + validKey + "}"},
	"36 with braces":      {"{" + validKey[1:35] + "}"},
	"URN":                 {"urn:uuid:" + validKey},
	"quotes":              {`"` + validKey + `"`},
	"no hyphens":          {strings.ReplaceAll(validKey, "-", "")},
	"misplaced hyphens":   {"017f22e-279b0-7cc3-98c4-dc0c0c07398f"},
	"not hexadecimal":     {"017f22e2-79b0-7cc3-98c4-dc0c0c07398g"},
	"non-ASCII, 36 bytes": {"017f22e2-79b0-7cc3-98c4-dc0c0c0739é"},
	"NUL":                 {"017f22e2-79b0-7cc3-98c4-dc0c0c07398\x00"},
	"nil UUID":            {"00000000-0000-0000-0000-000000000000"},
	"max UUID":            {"ffffffff-ffff-ffff-ffff-ffffffffffff"},
}

func TestParseKey(t *testing.T) {
	t.Parallel()
	for _, text := range []string{validKey, strings.ToUpper(validKey)} {
		if key, err := parseKey("Idempotency-Key", []string{text}, false); err != nil || key != validKey {
			t.Errorf("parseKey(%q) = %q, %v, want %q", text, key, err, validKey)
		}
	}
	for name, values := range invalidKeys {
		for _, anyVersion := range []bool{false, true} {
			key, err := parseKey("Idempotency-Key", values, anyVersion)
			e, ok := errors.AsType[*Error](err)
			if key != "" || !ok || e.Status != http.StatusBadRequest || !strings.HasPrefix(e.Message, "Idempotency-Key ") {
				t.Errorf("%s, anyVersion %t: parseKey = %q, %v, want a 400 that names the header", name, anyVersion, key, err)
			}
		}
	}
	for _, digit := range "0123456789abcdefABCDEF" {
		version := validKey[:14] + string(digit) + validKey[15:]
		if _, err := parseKey("Idempotency-Key", []string{version}, false); (err == nil) != (digit == '7') {
			t.Errorf("parseKey with version %c = %v, want success only for version 7", digit, err)
		}
		if _, err := parseKey("Idempotency-Key", []string{version}, true); err != nil {
			t.Errorf("parseKey with version %c and anyVersion = %v, want nil", digit, err)
		}
		variant := validKey[:19] + string(digit) + validKey[20:]
		if _, err := parseKey("Idempotency-Key", []string{variant}, false); (err == nil) != strings.ContainsRune("89abAB", digit) {
			t.Errorf("parseKey with variant %c = %v, want success only for 8, 9, a and b", digit, err)
		}
	}
}

func TestKeySchemaMayRequireQuotes(t *testing.T) {
	t.Parallel()
	op := &Operation{KeyHeader: "Idempotency-Key", CheckKey: func(key string) error {
		_, err := strconv.Unquote(key)
		return err
	}}
	for name, test := range map[string]struct {
		values  []string
		isValid bool
	}{
		"a quoted key":    {values: []string{`"order-1"`}, isValid: true},
		"an unquoted key": {values: []string{"order-1"}},
		"two headers":     {values: []string{`"order-1"`, `"order-2"`}},
		"no header":       {},
	} {
		if _, err := recordKey(&http.Request{}, op, test.values, false); (err == nil) != test.isValid {
			t.Errorf("%s: recordKey returned error %v, want success: %t", name, err, test.isValid)
		}
	}
}

func TestRepeatedKeyCountsOnce(t *testing.T) {
	t.Parallel()
	op := &Operation{KeyHeader: "Idempotency-Key", CheckKey: func(key string) error {
		if key == "7" {
			return errors.ErrUnsupported
		}
		return nil
	}}
	for sent, want := range map[string]string{
		"a": "a", "a, a": "a", "order-0000000001,order-0000000001": "order-0000000001", "a\na": "a", `"a", "a"`: `"a"`,
		"a,b": "a,b", "a\nb": "a\nb", `"a,a"`: `"a,a"`, "7, 7": "7, 7", "1,1": "1,1",
		"a, a, a": "a", "a, a\na": "a", "a, a, b": "a, a, b", "a, b": "a, b", "a, aa": "a, aa", ",": ",", "\n": "",
		"order-0000000001 ,  order-0000000001": "order-0000000001",
		"a,b, a,b":                             "a,b", "1,1, 1,1": "1,1", "a, b, a, b": "a, b", "1,1\n1,1": "1,1",
		"order-0000000001, order-0000000001,order-0000000001": "order-0000000001",
		"order-0000000001, order-0000000002":                  "order-0000000001, order-0000000002",
	} {
		got := op.sentKeys(http.Header{op.KeyHeader: strings.Split(sent, "\n")})
		if strings.Join(got, "\n") != want {
			t.Errorf("sentKeys(%q) = %q, want %q", sent, got, want)
		}
	}
}

func FuzzParseKey(f *testing.F) {
	f.Add(validKey)
	for _, values := range invalidKeys {
		if len(values) == 1 {
			f.Add(values[0])
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		key, err := parseKey("Idempotency-Key", []string{text}, false)
		if err != nil {
			return
		}
		want, err := uuid.Parse(text)
		if err != nil || want.Version() != 7 || want.Variant() != uuid.RFC4122 || want.String() != key {
			t.Fatalf("parseKey(%q) = %q, but uuid.Parse returns %v, %v", text, key, want, err)
		}
	})
}

func TestFormatDuration(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Hour:                            "",
		time.Second - 1:                       "",
		time.Second:                           "PT1S",
		1500 * time.Millisecond:               "PT1.5S",
		30 * time.Minute:                      "PT30M",
		90 * time.Second:                      "PT1M30S",
		168 * time.Hour:                       "PT168H",
		time.Hour + time.Second:               "PT1H0M1S",
		time.Hour + time.Minute + time.Second: "PT1H1M1S",
	} {
		if got := FormatDuration(d); got != want {
			t.Errorf("FormatDuration(%s) = %q, want %q", d, got, want)
		}
	}
}
