package iceberg

import (
	"slices"
	"time"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// ExistedBefore reports whether the metadata of a table or view has a version that is older than t. That is
// false for an object that was created since, and for metadata without any time. An older object may still
// have got its name later, by a rename or a registration.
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

// ReadVersionTime reads the time of an entry in the metadata log of a table, or in the version log of a view.
func ReadVersionTime(millis *int64, d *jsonread.Decoder) {
	for name := range d.Members() {
		if jsonread.IsField(name, "timestamp-ms") {
			d.Int64(millis)
		}
	}
}
