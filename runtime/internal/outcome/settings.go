package outcome

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// noSettings has the fields of a table or view that a catalog fills in for its caller. Every file
// system names its own credentials, so no entry of these is stored readable, whatever it looks like.
var noSettings = httpmsg.Object{"config": []byte("{}"), "remote-signing-config": []byte("{}"), "labels": []byte("{}")}

// SettingsKeys holds the keys of one caller for one record's settings. Either opens them.
type SettingsKeys struct {
	Own   store.Hash // depends on Config.SealKey
	Spare store.Hash // depends only on the request, so every node has it
	// NeedsSpare is true if other nodes lack the SealKey.
	NeedsSpare bool
	// Tokens are the request's. Unless one is long, a reader of the store can guess Spare.
	Tokens []string
}

// HideSettings returns a table or view with those fields empty, and their encrypted values for
// Note.Settings.
func HideSettings(body []byte, keys SettingsKeys) (rest []byte, settings string) {
	rest, hidden := swapFields(body, noSettings)
	if len(hidden) == 0 {
		return body, ""
	}
	text := hidden.Text()
	settings = sealText(keys.Own, text)
	if keys.NeedsSpare && (slices.ContainsFunc(keys.Tokens, mayHaveToken) || !mayHaveToken(string(text))) {
		settings += "." + sealText(keys.Spare, keys.Own[:])
	}
	return rest, settings
}

var longWord = regexp.MustCompile(`[\w+/=-]{16,}`)

func mayHaveToken(text string) bool {
	return slices.ContainsFunc(longWord.FindAllString(text, -1), func(word string) bool { return strings.ContainsAny(word, "0123456789") })
}

func sealText(key store.Hash, text []byte) string {
	return base64.RawURLEncoding.EncodeToString(newCipher(key).Seal(nil, nil, text, nil))
}

func openText(key store.Hash, text string) ([]byte, error) {
	sealed, _ := base64.RawURLEncoding.DecodeString(text) // opening fails too
	return newCipher(key).Open(nil, nil, sealed, nil)     //nolint:wrapcheck // never shown
}

// RevealSettings reverses HideSettings. With other keys it returns o, whose settings a replay must
// then load.
func RevealSettings(o *store.Outcome, keys SettingsKeys) *store.Outcome {
	note := NoteOf(o)
	sealed, spare, _ := strings.Cut(note.Settings, ".")
	if own, err := openText(keys.Spare, spare); err == nil {
		copy(keys.Own[:], own)
	}
	hidden, errOpen := openText(keys.Own, sealed)
	body, errBody := Body(o)
	if errOpen != nil || errBody != nil {
		return o
	}
	whole := &store.Outcome{Status: o.Status, Header: o.Header.Clone(), Kind: store.KindBody}
	whole.Payload, _ = swapFields(body, httpmsg.SplitObject(hidden))
	note.Settings = ""
	note.AddTo(whole)
	return whole
}

// swapFields replaces the values of an object's fields, and returns those that changed. It keeps all
// other bytes, so that a replay can have the same ones. result is nil if nothing changed.
func swapFields(body []byte, values httpmsg.Object) (result []byte, old httpmsg.Object) {
	old = httpmsg.Object{}
	r, copied := jsonread.NewLenient(body), 0
	for more := r.Peek() == '{' && r.Open('}'); more; more = r.More('}') {
		name := string(r.Name())
		value := r.Value()
		if next, ok := values[name]; ok && string(value) != string(next) && string(value) != "null" {
			old[name] = value
			result = append(append(result, body[copied:r.Offset()-len(value)]...), next...)
			copied = r.Offset()
		}
	}
	if len(old) == 0 {
		return nil, nil
	}
	return append(result, body[copied:]...), old
}
