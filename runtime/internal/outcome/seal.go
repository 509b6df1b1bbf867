package outcome

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/store"
)

// Errors from [Seal.Open].
var (
	ErrOtherSecret = errors.New("it was sealed with another key")
	ErrOtherTokens = errors.New("it was sealed for other credentials, or is damaged")
)

// Seal encrypts a response for one record. Stored records depend on its format: four bytes that
// identify Secret, then AES-256-GCM over the secret headers as JSON, a newline and the body.
type Seal struct {
	// Secret is Config.SealKey.
	Secret []byte
	// Key, Operation and Principal identify the record. Together with its status and its note, they
	// go into the encryption key, so a payload doesn't open in another record or for another caller.
	Key, Operation string
	Principal      store.Hash
	// Tokens are the request's credentials. They also go into the key, so that the record needs no
	// hash of them.
	Tokens []string
}

// Close encrypts header and body into o's payload, and adds note to o.
func (s Seal) Close(o *store.Outcome, note Note, header http.Header, body []byte) error {
	note.AddTo(o)
	id, aead, err := s.cipherFor(o)
	if err != nil {
		return err
	}
	text, _ := json.Marshal(header) // it has only strings
	o.Kind = store.KindSealed
	o.Payload = aead.Seal(id, nil, slices.Concat(text, []byte("\n"), body), nil)
	return nil
}

// Open returns what Close stored in o.
func (s Seal) Open(o *store.Outcome) (header http.Header, body []byte, err error) {
	id, aead, err := s.cipherFor(o)
	if err != nil {
		return nil, nil, err
	}
	sealed, hasSameSecret := bytes.CutPrefix(o.Payload, id)
	if !hasSameSecret {
		return nil, nil, ErrOtherSecret
	}
	plain, err := aead.Open(nil, nil, sealed, nil)
	if err != nil {
		return nil, nil, ErrOtherTokens
	}
	text, body, _ := bytes.Cut(plain, []byte("\n"))
	err = json.Unmarshal(text, &header)
	return header, body, err
}

func (s Seal) cipherFor(o *store.Outcome) (secretID []byte, aead cipher.AEAD, err error) {
	secretID, errID := hkdf.Key(sha256.New, s.Secret, nil, "onceberg seal id "+s.Key, 4)
	record := fmt.Sprintf("onceberg seal 1 %x %x %s %d %x %x", s.Key, s.Operation, s.Principal, o.Status, o.Header.Get(NoteHeader), s.Tokens)
	key, errKey := hkdf.Key(sha256.New, s.Secret, nil, record, 32)
	block, errBlock := aes.NewCipher(key)
	if err := errors.Join(errID, errKey, errBlock); err != nil {
		return nil, nil, fmt.Errorf("derive the record's key: %w", err)
	}
	aead, err = cipher.NewGCMWithRandomNonce(block)
	return secretID, aead, err
}

// Withheld returns the cookies and declared headers of a response that New left out of o. It skips
// the values in preset, which middleware set ahead of the guard and will set again for a replay.
// If the response only deletes cookies, it adds those to o, because they hold no secret.
func (p *Policy) Withheld(o *store.Outcome, header, preset http.Header) (withheld http.Header) {
	for name, values := range header {
		canonical := http.CanonicalHeaderKey(name)
		isDeclared := slices.Contains(p.Headers, canonical) || slices.Contains(p.SecretHeaders, canonical)
		isWanted := isDeclared || slices.Contains(replayedHeaders, name) || canonical == "Set-Cookie"
		if !isWanted || o.Header[name] != nil || canonical == "Content-Encoding" || canonical == "Content-Length" {
			continue
		}
		values = slices.DeleteFunc(slices.Clone(values), func(value string) bool { return slices.Contains(preset[name], value) })
		switch {
		case len(values) == 0:
		case canonical == "Set-Cookie" && !slices.ContainsFunc(values, setsValue): // never split them, because order matters
			o.Header[canonical] = append(o.Header[canonical], values...)
		case withheld == nil:
			withheld = http.Header{canonical: values}
		default:
			withheld[canonical] = append(withheld[canonical], values...)
		}
	}
	return withheld
}

func setsValue(setCookie string) bool {
	cookie, err := http.ParseSetCookie(setCookie)
	return err != nil || cookie.Value != ""
}

// HasErrorSecret reports whether the body of an error contains a secret field.
func (p *Policy) HasErrorSecret(header http.Header, body []byte) bool {
	if secrets := slices.Concat(p.SecretsIn(body), p.ErrorSecrets); len(secrets) > 0 {
		if safe, isJSON := RemoveSecrets(body, secrets); isJSON {
			return !slices.Equal(safe, body)
		}
	}
	// The guard can't search a form or XML. Routers and middleware send their errors as text.
	isText := strings.HasPrefix(header.Get("Content-Type"), "text/plain") || strings.HasPrefix(header.Get("Content-Type"), "text/html")
	return len(p.ErrorSecrets) > 0 && len(body) > 0 && !isText
}
