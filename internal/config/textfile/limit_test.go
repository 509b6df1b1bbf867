package textfile_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/config/textfile"
)

func TestCheckEntriesIgnoresText(t *testing.T) {
	t.Parallel()
	for text, fits := range map[string]bool{
		`{"example":"a,\"b,c,d,e,f"}`:        true,
		`example: 'it''s,b,c,d,e'`:           true,
		"example: |-\n  a,b,c\n\n  d,e,f\n":  true,
		`["a\\","b","c","d","e"]`:            false,
		`[it's,b,c,d,e]`:                     false,
		"- a: |\n    x\n  b:\n    [1,2,3,4]": false,
	} {
		if err := textfile.CheckEntries(text, 4); (err == nil) != fits {
			t.Errorf("%q: got %v, want fits = %t", text, err, fits)
		}
	}
}
