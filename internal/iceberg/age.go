package iceberg

import (
	"encoding/json"
	"slices"
	"time"
)

// ExistedBefore reports whether the metadata of a table or view has a version that is older than t. That is
// false for an object that was created since, and for metadata without any time. An older object may still
// have got its name later, by a rename or a registration.
func ExistedBefore(metadata []byte, t time.Time) bool {
	type version struct {
		Time int64 `json:"timestamp-ms"`
	}
	var m struct {
		Updated       int64     `json:"last-updated-ms"`
		TableVersions []version `json:"metadata-log"`
		ViewVersions  []version `json:"version-log"`
	}
	if json.Unmarshal(metadata, &m) != nil {
		return false
	}
	return slices.ContainsFunc(slices.Concat(m.TableVersions, m.ViewVersions, []version{{m.Updated}}), func(v version) bool {
		return v.Time != 0 && v.Time < t.UnixMilli()
	})
}
