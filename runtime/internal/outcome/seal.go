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
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/store"
)

// ErrOtherTokens means that a response is only for a retry with the first request's tokens.
var ErrOtherTokens = errors.New("it was sealed for other credentials")

// noContentType stands for a Content-Type without a value, which keeps net/http from sniffing one. It
// isn't a valid header name.
const noContentType = ":no-type"

// Seal returns an outcome in which only o's status is readable. Stored records depend on its format:
// AES-256-GCM over three lines, which are the kind, the header as a URL query, and the payload.
func Seal(o *store.Outcome, secret binding.Secret) *store.Outcome {
	header := url.Values(o.Header).Encode()
	if values, isSet := o.Header["Content-Type"]; isSet && len(values) == 0 {
		header += "&" + noContentType
	}
	plain := slices.Concat([]byte(string(o.Kind)+"\n"+header+"\n"), o.Payload)
	sealed := &store.Outcome{Status: o.Status, Header: http.Header{}, Kind: store.KindSealed}
	sealed.Payload = newCipher(secret.Sum("outcome", strconv.Itoa(o.Status))).Seal(nil, nil, plain, nil)
	Note{IsWhole: true}.AddTo(sealed)
	return sealed
}

// Open reverses Seal. It returns any other outcome, including nil, unchanged.
func Open(o *store.Outcome, secret binding.Secret) (*store.Outcome, error) {
	if o == nil || o.Kind != store.KindSealed || !NoteOf(o).IsWhole {
		return o, nil
	}
	plain, err := newCipher(secret.Sum("outcome", strconv.Itoa(o.Status))).Open(nil, nil, o.Payload, nil)
	if err != nil {
		return nil, fmt.Errorf("%w, or is damaged", binding.ErrOtherSecret)
	}
	kind, plain, _ := bytes.Cut(plain, []byte("\n"))
	query, payload, _ := bytes.Cut(plain, []byte("\n"))
	header, err := url.ParseQuery(string(query))
	if header.Has(noContentType) {
		header.Del(noContentType)
		header["Content-Type"] = nil
	}
	return &store.Outcome{Status: o.Status, Header: http.Header(header), Kind: store.Kind(kind), Payload: payload}, err
}

func newCipher(key [32]byte) cipher.AEAD {
	block, _ := aes.NewCipher(key[:])              // it fails only for another length,
	aead, _ := cipher.NewGCMWithRandomNonce(block) // and this for another cipher
	return aead
}

// OpenFormat8 is Open for a response that was sealed in format 8. Its payload is four bytes that
// identify the SealKey, then the encrypted secret headers as JSON, a newline and the body.
func OpenFormat8(o *store.Outcome, s binding.Secret, operation string, principal store.Hash, tokens []string) (*store.Outcome, error) {
	id, errID := hkdf.Key(sha256.New, s.SealKey, nil, "onceberg seal id "+s.Key, 4)
	record := fmt.Sprintf("onceberg seal 1 %x %x %s %d %x %x", s.Key, operation, principal, o.Status, o.Header.Get(NoteHeader), tokens)
	key, errKey := hkdf.Key(sha256.New, s.SealKey, nil, record, 32)
	sealed, hasSameSecret := bytes.CutPrefix(o.Payload, id)
	if !hasSameSecret || errID != nil || errKey != nil {
		return nil, errors.Join(binding.ErrOtherSecret, errID, errKey)
	}
	plain, err := newCipher([32]byte(key)).Open(nil, nil, sealed, nil)
	if err != nil {
		return nil, ErrOtherTokens
	}
	opened := &store.Outcome{Status: o.Status, Header: http.Header{}}
	text, body, _ := bytes.Cut(plain, []byte("\n"))
	var header http.Header
	err = json.Unmarshal(text, &header)
	maps.Copy(opened.Header, o.Header)
	maps.Copy(opened.Header, header)
	Note{IsWhole: true}.AddTo(opened)
	SetBody(opened, body)
	return opened, err
}
