// Package limits defines the limits on catalog requests. The defaults are higher than real tables
// need, but keep a single request from exhausting a server's memory or time.
package limits

import (
	"cmp"

	"github.com/onceberg/onceberg/internal/metadata/work"
)

// Limits holds the limits on requests. A zero field means the default.
type Limits struct {
	// Updates is the maximum number of updates in a commit or transaction, and of elements in any
	// array in a request. Older clients send one update per snapshot that they expire.
	Updates int
	// Depth is the maximum nesting of types in a schema.
	Depth int
	// Properties is the maximum number of entries in each property map or other JSON object in a
	// request.
	Properties int
	// Manifests is the maximum number of manifests in a snapshot for which the server plans scans.
	Manifests int
	// Body is the maximum size of a request body in bytes, for most operations.
	Body int64
	// LargeBody replaces Body for operations that receive schemas, filters or files.
	LargeBody int64
}

// WithDefaults returns the limits with defaults in place of zeros.
func (l Limits) WithDefaults() Limits {
	return Limits{
		Updates:    cmp.Or(l.Updates, work.DefaultMaxElements),
		Depth:      cmp.Or(l.Depth, 100),
		Properties: cmp.Or(l.Properties, work.DefaultMaxMembers),
		Manifests:  cmp.Or(l.Manifests, 100_000),
		Body:       cmp.Or(l.Body, 1<<20),
		LargeBody:  cmp.Or(l.LargeBody, work.DefaultMaxBody),
	}
}

// MaxBody returns the maximum size of a request body for an operation, in bytes.
func (l Limits) MaxBody(operationID string) int64 {
	switch operationID {
	case "getToken": // needs no authentication
		return 64 << 10
	case "createTable", "updateTable", "commitTransaction", "createView", "replaceView", "planTableScan", "fetchScanTasks",
		"reportMetrics", "signRequest":
		return l.LargeBody
	}
	return l.Body
}

// CheckJSON returns an error if an object in text has more than Properties fields, or an array has
// more than Updates elements. It uses little memory, so it can run before decoding. It doesn't
// check that text is valid JSON.
func (l Limits) CheckJSON(text []byte) error {
	counter := work.EntryCounter{MaxElements: l.Updates, MaxMembers: l.Properties}
	return counter.Add(text)
}
