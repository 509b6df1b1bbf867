package outcome

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// noSettings has the fields of a table or view that a catalog fills in for its caller. Every file
// system names its own credentials, so no entry of these is stored readable, whatever it looks like.
var noSettings = httpmsg.Object{"config": []byte("{}"), "remote-signing-config": []byte("{}"), "labels": []byte("{}")}

// SettingsKeys holds one caller's keys for one record's settings. Either key decrypts them.
type SettingsKeys struct {
	// Own is derived from Config.SealKey.
	Own store.Hash
	// Spare is derived only from the request, so every node has it.
	Spare store.Hash
	// NeedsSpare is true if the SealKey is the process's default, which other nodes lack.
	NeedsSpare bool
	// Tokens are the request's. Unless one is long, a reader of the store can guess Spare.
	Tokens []string
}

// HideSettings returns a table or view with its settings emptied, and their encrypted values for
// Note.Settings. Stored records depend on that format: the settings as a compressed JSON object under
// the own key and, optionally, a dot and the own key under the spare one.
func HideSettings(body []byte, keysOf func() SettingsKeys) (rest []byte, settings string) {
	rest, hidden := httpmsg.SwapFields(body, noSettings, nil)
	if len(hidden) == 0 {
		return body, ""
	}
	keys, text := keysOf(), hidden.Text()
	settings = sealText(keys.Own, compression.Zstd(text))
	// A guessable key must not protect what may be a storage key. Other nodes load such settings.
	if keys.NeedsSpare && (slices.ContainsFunc(keys.Tokens, mayHaveToken) || !mayHaveToken(string(text))) {
		settings += "." + sealText(keys.Spare, keys.Own[:])
	}
	return rest, settings
}

// RevealSettings reverses HideSettings. With other keys it returns o, whose settings a replay must
// then load.
func RevealSettings(o *store.Outcome, keys SettingsKeys) *store.Outcome {
	note := NoteOf(o)
	sealed, spare, _ := strings.Cut(note.Settings, ".")
	copy(keys.Own[:], openText(keys.Spare, spare))
	compressed := openText(keys.Own, sealed)
	if compressed == nil {
		return o
	}
	hidden, errHidden := compression.Unzstd(compressed, httpmsg.MaxBody)
	body, errBody := Body(o)
	if errHidden != nil || errBody != nil {
		return o
	}
	body, _ = httpmsg.SwapFields(body, httpmsg.SplitObject(hidden), nil)
	note.Settings = ""
	return WithBody(o, body, note)
}

var (
	longWord   = regexp.MustCompile(`[\w+/=-]{16,}`)
	randomWord = regexp.MustCompile(`\d|[a-z][A-Z].*[a-z][A-Z]`)
)

// mayHaveToken reports whether text has a long word with a digit or with irregular case.
func mayHaveToken(text string) bool {
	return slices.ContainsFunc(longWord.FindAllString(text, -1), randomWord.MatchString)
}

func sealText(key store.Hash, text []byte) string {
	return base64.RawURLEncoding.EncodeToString(newCipher(key).Seal(nil, nil, text, nil))
}

// openText reverses sealText. It returns nil for another key or a damaged text.
func openText(key store.Hash, text string) []byte {
	sealed, _ := base64.RawURLEncoding.DecodeString(text) // opening fails too
	plain, _ := newCipher(key).Open(nil, nil, sealed, nil)
	return plain
}
