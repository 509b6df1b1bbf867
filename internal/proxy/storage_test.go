package proxy

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestCallsCatalogFindsWholeWords(t *testing.T) {
	t.Parallel()
	words := []string{"refresh-credentials-endpoint", "storage-credentials", "remote-signing", "signer"}
	pieces := []string{"refres", "h", "-credentials", "-endpoint", "stora", "ge", "remote-", "si", "g", "gning", "gner", `"`}
	pieces = append(pieces, "h-credentials-endpoint", "ge-credentials", "remote-si")
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, 40).Draw(t, "pieces"), "")
		want := slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
		if got := callsCatalog([]byte(text)); got != want {
			t.Fatalf("callsCatalog(%q) = %v, want %v", text, got, want)
		}
	})
}
