package outcome

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// IsConfig reports whether a field of a table or view holds settings for its caller, as config and
// remote-signing-config do. Every file system names its own credentials, so no entry of such a field is
// stored readable, whatever it looks like. Nor are labels, which depend on the caller too.
func IsConfig(field string) bool { return strings.HasSuffix(strings.ToLower(field), "config") }

// emptyValues maps the first byte of a JSON value to the empty one of its type.
var emptyValues = map[byte][]byte{'{': []byte("{}"), '[': []byte("[]"), '"': []byte(`""`)}

// discarded is a Note.Settings that no key decrypts.
const discarded = "-"

// SettingsKeys holds one caller's keys for one record's settings. Either key decrypts them.
type SettingsKeys struct {
	// Own is derived from Config.SealKey.
	Own store.Hash
	// Spare is derived only from the request, so every node has it.
	Spare store.Hash
	// NeedsSpare is true if the SealKey is the process's default, which other nodes lack.
	NeedsSpare bool
	// IsShared is true if nothing identifies the caller, so that others may have the same keys.
	IsShared bool
	// Tokens are the request's. Unless one is long, a reader of the store can guess Spare.
	Tokens []string
}

// HideSettings returns a table or view with its settings emptied, and their encrypted values for
// Note.Settings. Stored records depend on that format: the settings as a compressed JSON object under
// the own key and, optionally, a dot and the own key under the spare one.
func HideSettings(body []byte, keysOf func() SettingsKeys) (rest []byte, settings string) {
	empty := httpmsg.Object{}
	for name, value := range jsonread.SplitObject[[]byte](jsonread.NewLenient(body)) {
		if (IsConfig(name) || name == "labels") && len(value) > 0 && emptyValues[value[0]] != nil {
			empty[name] = emptyValues[value[0]]
		}
	}
	rest, hidden := httpmsg.SwapFields(body, empty, nil)
	if len(hidden) == 0 {
		return body, ""
	}
	keys, text := keysOf(), hidden.Text()
	// A shared or guessable key must not protect what may be a storage key. A replay loads such settings.
	delete(hidden, "labels")
	mayHaveKey := mayHaveToken(identifier.ReplaceAllString(string(hidden.Text()), ""))
	if mayHaveKey && keys.IsShared {
		return rest, discarded
	}
	settings = sealText(keys.Own, compression.Zstd(text))
	if keys.NeedsSpare && (!mayHaveKey || slices.ContainsFunc(keys.Tokens, mayHaveToken)) {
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
	// identifier matches a setting that names something, and so is no key however random it looks.
	identifier = regexp.MustCompile(`(?i)"[^"]*(endpoint|ur[il]|bucket|path|dir|file|name|id|arn|impl|` +
		`warehouse|location|prefix|region|project|signer|algorithm|type)s?"\s*:\s*"[^"]*"`)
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
