package outcome_test

import (
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

func TestSpareKeyOpensSettingsUnlessItIsTooWeak(t *testing.T) {
	t.Parallel()
	const plain, random = `{"config":{"s3.path-style-access":"true"}}`, `{"config":{"sk":"fK3v9Qp2mXw8RtY4Bc7HsD"}}`
	for name, test := range map[string]struct {
		body, token       string
		hasSealKey, opens bool
	}{
		"long token":                {body: random, token: "5f1c09d27be84a36a1f0", opens: true},
		"no token":                  {body: plain, opens: true},
		"no token, random setting":  {body: random},
		"no token, random endpoint": {body: `{"config":{"s3.endpoint":"https://warehouse-prod-eu1.example.com"}}`, opens: true},
		"no token, random label":    {body: `{"labels":["fK3v9Qp2mXw8RtY4Bc7HsD"]}`, opens: true},
		"a SealKey that is changed": {body: plain, token: "5f1c09d27be84a36a1f0", hasSealKey: true},
	} {
		keys := outcome.SettingsKeys{Own: store.Hash{1}, Spare: store.Hash{2}, NeedsSpare: !test.hasSealKey, Tokens: []string{test.token}}
		rest, settings := outcome.HideSettings([]byte(test.body), func() outcome.SettingsKeys { return keys })
		o := outcome.New(http.StatusOK, http.Header{})
		outcome.SetBody(o, rest)
		outcome.Note{Settings: settings}.AddTo(o)

		keys.Own = store.Hash{3} // on another node
		if got, _ := outcome.Body(outcome.RevealSettings(o, keys)); (string(got) == test.body) != test.opens {
			t.Errorf("%s: got %s, want it whole: %t", name, got, test.opens)
		}
	}
}
