package binding

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/store"
)

// Digest returns a hash of values salted with key, so that it can't be used to correlate records.
func Digest(key string, values ...string) string {
	h := newFieldHash()
	h.add(key, values...)
	sum := h.sum()
	return hex.EncodeToString(sum[:12])
}

// DeriveKey maps a key such as order-1234 to a UUID, the only form that stores accept. The result
// depends on the principal, because several principals may choose the same key. Stored records
// depend on this function, so it must not change.
func DeriveKey(principal, key string) string {
	h := newFieldHash()
	h.add("key", principal, key)
	return h.key()
}

// CommitHash derives a key from the body of a commit that has none. Nodes of two releases share these
// keys during an upgrade, so it must not change.
type CommitHash struct{ fields *fieldHash }

// NewCommitHash starts the hash of a commit whose URL and tenant are target.
func NewCommitHash(target string) CommitHash {
	h := newFieldHash()
	h.add("commit", target)
	return CommitHash{h}
}

// Write adds the next part of the body.
func (h CommitHash) Write(p []byte) (int, error) { return h.fields.hash.Write(p) }

// Key returns the key for the body so far.
func (h CommitHash) Key() string { return h.fields.key() }

func (h *fieldHash) key() string {
	sum := h.sum()
	id := uuid.UUID(sum[:16])
	id[6] = id[6]&0x0f | 0x80 // version 8, which has no timestamp
	// The guard rejects this variant in headers, so no client can occupy another's key.
	id[8] |= 0xe0
	return id.String()
}

// fieldHash hashes length-prefixed fields, so that ("ab", "c") and ("a", "bc") differ.
type fieldHash struct {
	hash   hash.Hash
	buffer [128]byte // scratch space for encoding one field
}

func newFieldHash() *fieldHash { return &fieldHash{hash: sha256.New()} }

// add hashes one field. kind distinguishes different fields with equal values.
func (h *fieldHash) add(kind string, values ...string) {
	field := binary.BigEndian.AppendUint64(h.buffer[:0], uint64(len(values)))
	field = appendWithLength(field, kind)
	for _, value := range values {
		field = appendWithLength(field, value)
	}
	h.hash.Write(field)
}

// addBytes is like add for a single value, which it does not copy.
func (h *fieldHash) addBytes(kind string, value []byte) {
	field := appendWithLength(binary.BigEndian.AppendUint64(h.buffer[:0], 1), kind)
	h.hash.Write(binary.BigEndian.AppendUint64(field, uint64(len(value))))
	h.hash.Write(value)
}

func (h *fieldHash) sum() store.Hash { return store.Hash(h.hash.Sum(h.buffer[:0])) }

func appendWithLength(out []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint64(out, uint64(len(text))), text...)
}
