package logkey_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/logkey"
)

func TestText(t *testing.T) {
	const id = "019b5a3c-7d2e-7f10-a4b6-0123456789ab"
	for key, want := range map[string]string{
		"":                    "",
		id:                    id,
		strings.ToUpper(id):   id,
		id + "\n":             id + "%0A",
		"Order:12/a+b_c.d==":  "Order:12/a+b_c.d==",
		`"order-1"`:           "%22order-1%22",
		"a\r\nlevel=ERROR b":  "a%0D%0Alevel=ERROR%20b",
		"\x1b[2J\u202e\xff\\": "%1B[2J%E2%80%AE%FF%5C",
		"%0A":                 "%250A",
	} {
		if got := logkey.Attr(key); got.Key != "key" || got.Value.String() != want {
			t.Errorf("%q: got %v, want key=%s", key, got, want)
		}
	}
}

func TestEscapingIsSafeAndReversible(t *testing.T) {
	for b := range 256 {
		key := string([]byte{'a', byte(b), '0', '0'})
		text := logkey.Text(key)
		isUnsafe := strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\\' })
		if restored, err := url.PathUnescape(text); isUnsafe || err != nil || restored != key {
			t.Errorf("%q is written as %q, and restored as %q, %v", key, text, restored, err)
		}
	}
}

func TestTruncatedKeysStayDistinct(t *testing.T) {
	longest := strings.Repeat("k", 1024)
	if got := logkey.Text(longest); got != longest {
		t.Errorf("a key of 1024 bytes is written as %q", got)
	}
	first, second := logkey.Text(longest+"1"), logkey.Text(longest+strings.Repeat("2", 1<<20))
	if !strings.HasPrefix(first, longest+"%...") || len(first) != len(second) || first == second {
		t.Errorf("two longer keys are written as %q and %.1100q", first, second)
	}
}
