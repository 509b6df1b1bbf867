package jsoncodec_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

func TestScanner(t *testing.T) {
	t.Parallel()
	const text = ` {"\u0061" : -1.5e3, "skip": [{"]":"\""}, 2] , "b":"x,y","c":null}`
	s := jsoncodec.NewScanner([]byte(text))
	tokens := []string{string(s.Next())}
	for s.More() {
		if name := jsoncodec.Unquote(s.Next()); name == "skip" {
			s.Skip()
		} else {
			tokens = append(tokens, name, string(s.Next()))
		}
	}
	if got := strings.Join(tokens, " "); got != `{ a -1.5e3 b "x,y" c null` || s.Offset() != len(text) || s.Peek() != 0 {
		t.Errorf("Scanner read %s up to byte %d, want every token up to byte %d", got, s.Offset(), len(text))
	}
}
