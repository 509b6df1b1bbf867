package generated

import (
	"encoding/json"
	"testing"
)

func TestVariantWithMostMembers(t *testing.T) {
	for text, want := range map[string]string{
		`{"result":{"job":7,"error":"x"}}`:                 "Failed",
		`{"result":{"job":7}}`:                             "Succeeded",
		`{"result":{"error":null}}`:                        "Succeeded",
		`{"either":{"error":"x"}}`:                         "Failed",
		`{"either":{"error":"x","code":null,"a":1,"b":2}}`: "Failed",
		`{"either":{"error":1}}`:                           "Succeeded",
		`{"outer":{"code":1,"error":"x"}}`:                 "Either",
		`{"outer":{"code":1,"a":1}}`:                       "Coded",
		`{"batch":[{"error":"x","a":1}]}`:                  "Failures",
		`{"loose":{"error":"x","a":"b"}}`:                  "Failed",
		`{"loose":{"a":"b"}}`:                              "Labels",
		`{"loose":{"cause":{"a":1,"b":2}}}`:                "Failed",
	} {
		var all All
		var got string
		note := func(variant string) error { got = variant; return nil }
		err := json.Unmarshal([]byte(text), &all)
		switch {
		case all.Result != nil:
			err = all.Result.Visit(ResultFuncs{Other: note})
		case all.Either != nil:
			err = all.Either.Visit(EitherFuncs{Other: note})
		case all.Outer != nil:
			err = all.Outer.Visit(OuterFuncs{Other: note})
		case all.Batch != nil:
			err = all.Batch.Visit(BatchFuncs{Other: note})
		case all.Loose != nil:
			err = all.Loose.Visit(LooseFuncs{Other: note})
		}
		if err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}
