package runtime

import (
	"encoding/hex"
)

// This file recognises the sender of a request if WithPrincipal has not run before the guard.

// digest returns a hash that differs for each key, so that records cannot be linked by it.
func (k *keyedRequest) digest(values ...string) string {
	h := newFieldHash()
	h.add(k.claim.Key, values...)
	sum := h.sum()
	return hex.EncodeToString(sum[:12])
}
