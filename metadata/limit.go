package metadata

import (
	"net/http"

	"github.com/onceberg/onceberg/internal/work"
)

// LimitRequests limits the memory that the requests of a catalog need together. Put it around the whole server, also around
// runtime.Protect. It refuses a request only when the server reads the body or a file, so authentication comes first.
//
// maxWork is the number of bytes of bodies and metadata in progress; errors call it limits.work. Zero or less means 128 MiB, which
// suits a process with 1 GiB. A request that does not fit waits for two seconds, and then gets 503 with Retry-After. The limit
// covers request bodies, large responses, the reads of a [Reader], and commits.
//
// A body gets 413 if it has more than 16 MiB. A JSON body gets 400 if it has more than 100,000 elements in an array, 20,000
// members in an object, or 1,000,000 of both in all.
func LimitRequests(server http.Handler, maxWork int64) http.Handler {
	if maxWork <= 0 {
		maxWork = work.DefaultLimit
	}
	return work.NewLimit(maxWork).DecodingHandler(server)
}
