package iceberg

import (
	"net/http"
	"regexp"
)

// commitPath matches the paths of updateTable and commitTransaction under any base path and prefix.
var commitPath = regexp.MustCompile(`/(namespaces/[^/]+/tables/[^/]+|transactions/commit)$`)

// ErrorCode returns the code for the body of an error response to r. The spec requires the status,
// but a commit's 503 gets 500 if the engine would otherwise delete the files, which an earlier
// attempt may have committed. The status itself must stay, because the retries that it causes
// rescue commits.
//
// Commits are recognized by method and path, because errors from middleware have no operation.
func ErrorCode(r *http.Request, status int) int {
	if status != http.StatusServiceUnavailable || !EngineOf(r.Header).DeletesAfterUnavailable() {
		return status
	}
	isCommit := r.Method == http.MethodPost && commitPath.MatchString(EscapedPath(r))
	if isCommit && r.Header.Get("Idempotency-Key") == "" {
		return http.StatusInternalServerError
	}
	return status
}
