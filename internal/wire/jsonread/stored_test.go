package jsonread_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Records store a hash of the canonical form, so the form is the same in every release.
func TestCanonicalFormIsStable(t *testing.T) {
	t.Parallel()
	all := sha256.New()
	for size := range 600 {
		text, list := strings.Repeat("x", size), strings.Repeat(`1.50,["\u00fc\n"],{"b":null,"a":-0},`, size/8)
		form, ok := jsonread.AppendCanonical([]byte("start"), fmt.Appendf(nil,
			`[%[1]q,{"z":%[1]q,"l":[%[2]s%[1]q,true],"z":{"n":{%[1]q:[[%[1]q]]}},"e":[],"n":1%[3]s},%[2]s{}]`,
			text, list, strings.Repeat("7", size)))
		if !ok {
			t.Fatalf("AppendCanonical failed for size %d, want success", size)
		}
		all.Write(form)
	}
	if got := fmt.Sprintf("%x", all.Sum(nil)); got != "811fd06b6a7f5da40b240d2d6c44e2bb34288f17d61c611ea19bb4bed0e19525" {
		t.Errorf("hash of all canonical forms = %s, want the pinned hash, on which stored records depend", got)
	}
}
