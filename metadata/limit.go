package metadata

import (
	"net/http"

	"github.com/onceberg/onceberg/internal/metadata/work"
)

// LimitRequests bounds the total memory used by a catalog's in-flight requests. Wrap the whole
// server in it, including runtime.Protect. It rejects a request only once the server reads the body
// or a file, so authentication still comes first.
//
// maxWork is the budget, in bytes, for bodies and metadata being processed; error messages call it
// limits.work. It covers request bodies, large responses, [Reader] reads and commits. Zero or less
// means 128 MiB, which suits a process with 1 GiB of memory. A request that doesn't fit waits for
// two seconds and then gets 503 with Retry-After.
//
// Bodies over 16 MiB are rejected with 413. A JSON body is rejected with 400 if it exceeds 100,000
// elements in an array, 20,000 fields in an object, or 1,000,000 elements and fields in total.
func LimitRequests(server http.Handler, maxWork int64) http.Handler {
	if maxWork <= 0 {
		maxWork = work.DefaultLimit
	}
	return work.NewLimit(maxWork).DecodingHandler(server)
}
