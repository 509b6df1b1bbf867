// Package keytime reads the creation time of an idempotency key.
package keytime

import (
	"encoding/binary"
	"time"

	"github.com/google/uuid"
)

// Of returns the time in a UUID of version 7, and false for other keys. The client's clock determines the time, so it may
// be wrong.
func Of(key string) (time.Time, bool) {
	id, err := uuid.Parse(key)
	if err != nil || id.Version() != 7 {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(id[:8]) >> 16)), true
}
