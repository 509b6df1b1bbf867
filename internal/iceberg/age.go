package iceberg

import (
	"slices"
	"time"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// ExistedBefore reports whether a table's or view's metadata records a version older than t. It
// returns false for an object created since then, and for metadata without timestamps. An older
// object may still have acquired its current name later, through a rename or registration.
func ExistedBefore(metadata []byte, t time.Time) bool {
	var updated int64
	var tableVersions, viewVersions []int64
	d := jsonread.NewDecoder(metadata)
	for name := range d.Members() {
		switch {
		case jsonread.IsField(name, "last-updated-ms"):
			d.Int64(&updated)
		case jsonread.IsField(name, "metadata-log"):
			jsonread.List(d, &tableVersions, ReadVersionTime)
		case jsonread.IsField(name, "version-log"):
			jsonread.List(d, &viewVersions, ReadVersionTime)
		}
	}
	if d.Finish() != nil {
		return false
	}
	return slices.ContainsFunc(slices.Concat(tableVersions, viewVersions, []int64{updated}), func(millis int64) bool {
		return millis != 0 && millis < t.UnixMilli()
	})
}

// ReadVersionTime reads the timestamp of an entry in a table's metadata log or a view's version
// log.
func ReadVersionTime(millis *int64, d *jsonread.Decoder) {
	for name := range d.Members() {
		if jsonread.IsField(name, "timestamp-ms") {
			d.Int64(millis)
		}
	}
}
