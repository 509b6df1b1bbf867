package binding

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"github.com/onceberg/onceberg/store"
)

// ErrOtherSecret means that a record was written under another Config.SealKey.
var ErrOtherSecret = errors.New("it was sealed with another key")

// Secret keys the hashes of one record, so that a reader of the store can't test guesses against
// them. Stored records depend on its results.
type Secret struct {
	SealKey []byte
	Key     string // the record's
}

// Sum returns an HMAC of values, under a key that is derived for the record. purpose separates its uses.
func (s Secret) Sum(purpose string, values ...string) store.Hash {
	derived := hmac.New(sha256.New, s.SealKey)
	derived.Write([]byte("onceberg record " + s.Key))
	h := fieldHash{hash: hmac.New(sha256.New, derived.Sum(nil))}
	h.add(purpose, values...)
	return h.sum()
}

// Scheme returns the scheme for [Request.Conceal] that uses s. It identifies the SealKey, because a
// hash under another one doesn't show that the request differs.
func (s Secret) Scheme() string {
	id := s.Sum("id")
	return keyedScheme + hex.EncodeToString(id[:4])
}
