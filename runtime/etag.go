package runtime

import (
	"context"
	"net/http"
	"strings"
)

// NotModified sets the header ETag of the response, and reports whether the client has that version already, according to
// its header If-None-Match. If so, it sets the status 304, and the function of the operation returns neither a result nor an error.
// etag includes its quotation marks.
//
// If the response would have new storage credentials, call SetHeader instead. After a 304, the client keeps its
// old credentials, which may have expired.
func NotModified(ctx context.Context, etag string) bool {
	SetHeader(ctx, "ETag", etag)
	header, _ := ctx.Value(requestHeaderKey{}).(http.Header)
	for given := range strings.SplitSeq(strings.Join(header["If-None-Match"], ","), ",") {
		// A proxy that compresses responses may add the prefix W/.
		given = strings.TrimPrefix(strings.TrimSpace(given), "W/")
		isSameVersion := given != "" && given == strings.TrimPrefix(etag, "W/")
		if given == "*" || isSameVersion {
			SetStatus(ctx, http.StatusNotModified)
			return true
		}
	}
	return false
}
