package jsonread_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

func TestPointerTokens(t *testing.T) {
	for name, token := range map[string]string{
		"":      "",
		"a b%é": "a b%é",
		"/a/b":  "~1a~1b",
		"~/":    "~0~1",
		"~0":    "~00",
		"~1":    "~01",
	} {
		if got := jsonread.EscapePointerToken(name); got != token {
			t.Errorf("EscapePointerToken(%q) = %q, want %q", name, got, token)
		}
		if got := jsonread.UnescapePointerToken(token); got != name {
			t.Errorf("UnescapePointerToken(%q) = %q, want %q", token, got, name)
		}
	}

	const invalid = "~2~"
	if got := jsonread.UnescapePointerToken(invalid); got != invalid {
		t.Errorf("UnescapePointerToken(%q) = %q, want it unchanged", invalid, got)
	}
}
