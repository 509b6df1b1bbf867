// Package limits has the limits for requests to a catalog. The defaults are higher than real tables need, but they
// prevent a single request from using all memory or time of a server.
package limits

import (
	"cmp"
	"fmt"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// Limits are the limits for requests. Zero means the default.
type Limits struct {
	// Updates is the maximum number of updates in a commit or a transaction, and of elements in each array of a request.
	// Older clients send one update for each snapshot that they expire.
	Updates int
	// Depth is the maximum nesting of types in a schema.
	Depth int
	// Properties is the maximum number of properties in a request, and of members in each JSON object.
	Properties int
	// Manifests is the maximum number of manifests in a snapshot for which the server plans scans.
	Manifests int
	// Body is the maximum size of a request body in bytes, for most operations.
	Body int64
	// LargeBody is the maximum size of a request body in bytes, for operations that receive schemas, filters or files.
	LargeBody int64
}

// WithDefaults returns the limits with defaults in place of zeros.
func (l Limits) WithDefaults() Limits {
	return Limits{
		Updates:    cmp.Or(l.Updates, 100_000),
		Depth:      cmp.Or(l.Depth, 100),
		Properties: cmp.Or(l.Properties, 20_000),
		Manifests:  cmp.Or(l.Manifests, 100_000),
		Body:       cmp.Or(l.Body, 1<<20),
		LargeBody:  cmp.Or(l.LargeBody, 16<<20),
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

// CheckJSON returns an error if an object in text has more members than Properties, or an array has more elements than
// Updates. It needs little memory, so it can run before the text is decoded. It does not check that the text is JSON.
func (l Limits) CheckJSON(text []byte) error {
	const maxNesting = 10_000 // of encoding/json
	type container struct {
		entries, limit int
		noun           string
	}
	var open []container
	r := jsonread.NewLenient(text)
	for token := r.Token(); token != nil; token = r.Token() {
		switch token[0] {
		case '{':
			open = append(open, container{1, l.Properties, "members in an object"})
		case '[':
			open = append(open, container{1, l.Updates, "elements in a list"})
		case '}', ']':
			open = open[:max(0, len(open)-1)]
		case ',':
			if len(open) == 0 {
				continue
			}
			innermost := &open[len(open)-1]
			if innermost.entries++; innermost.entries > innermost.limit {
				return fmt.Errorf("more than %d %s", innermost.limit, innermost.noun)
			}
		}
		if len(open) > maxNesting {
			return fmt.Errorf("more than %d nested values", maxNesting)
		}
	}
	return nil
}
