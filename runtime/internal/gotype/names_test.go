package gotype

import (
	"slices"
	"strings"
	"testing"
)

func TestNames(t *testing.T) {
	known := []string{"", "größe", "!", "ab"}
	for size := 1; size < 40; size++ {
		known = append(known, strings.Repeat("a", size), strings.Repeat("a", size)+"c")
	}
	var names Names
	for _, name := range known {
		names.Add(name)
	}
	for _, stem := range known {
		for _, name := range []string{stem, stem + "b", strings.ToUpper(stem)} {
			want := slices.Index(known, name)
			if got := names.Index([]byte(name)); got != want {
				t.Errorf("Index(%q) = %d, want %d", name, got, want)
			}
			label := `"` + name + `":`
			wantSize := len(label)
			if want < 0 {
				wantSize = 0
			}
			if got, size := names.Match([]byte(label + `"a value of some length"`)); got != want || size != wantSize {
				t.Errorf("Match(%s) = %d, %d, want %d, %d", label, got, size, want, wantSize)
			}
			for end := range len(label) {
				if got, _ := names.Match([]byte(label)[:end]); got >= 0 {
					t.Errorf("Match(%s) = %d, want no match for an incomplete label", label[:end], got)
				}
			}
		}
	}
}

func TestMatchIgnoresNamesThatNeedEscapes(t *testing.T) {
	for _, name := range []string{`a"b`, `a\n`, "a\n", "a\xff"} {
		var names Names
		names.Add(name)
		if got, _ := names.Match([]byte(`"` + name + `":"a value of some length"`)); got >= 0 {
			t.Errorf("Match of unescaped %q = %d, want no match", name, got)
		}
		if got := names.Index([]byte(name)); got != 0 {
			t.Errorf("Index(%q) = %d, want 0", name, got)
		}
	}
}
