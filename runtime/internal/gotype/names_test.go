package gotype

import (
	"slices"
	"strings"
	"testing"
)

func TestNames(t *testing.T) {
	long := strings.Repeat("a", 256)
	known := []string{"", "a", "a\x00", "abcdefg", "abcdefgh", "abcdefgi", long, long + "a"}
	var names Names
	for _, name := range known {
		names.Add(name)
	}
	for _, name := range append(known, "A", "ab", "abcdefh", "abcdefgj", long+"b") {
		inBody := []byte(name + `":12345678}`)[:len(name)]
		for _, text := range [][]byte{inBody, slices.Clip(inBody)} {
			if got, want := names.Index(text), slices.Index(known, name); got != want {
				t.Errorf("%q: %d, want %d", name, got, want)
			}
		}
	}
}
