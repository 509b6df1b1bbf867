// Package keytime reads the creation time of an idempotency key.
package keytime

import (
	"encoding/binary"
	"time"

	"github.com/google/uuid"
)

// Of returns the timestamp of a UUIDv7, or false for any other key. The timestamp comes from the
// client's clock, so it may be wrong.
func Of(key string) (time.Time, bool) {
	id, err := uuid.Parse(key)
	if err != nil || id.Version() != 7 {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(id[:8]) >> 16)), true
}
