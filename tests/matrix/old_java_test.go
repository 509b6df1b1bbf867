package matrix

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"time"
)

// oldJavaPart is the part for Java clients that send no keys and delete their files after a 503.
const oldJavaPart = "old-java"

var oldJavaEngines = []*engine{oldJava("1.6.1", 429, 502, 503, 504), oldJava("1.9.2", 429, 503)}

// oldJava models the same classes as java, in a version before 1.10. It resends any request after
// one of the given statuses.
func oldJava(version string, retried ...int) *engine {
	return &engine{
		name: "java" + version, timeout: fallbackTimeout, rebases: true,
		header: http.Header{"User-Agent": {"Apache-HttpClient/5.3"}, "X-Client-Version": {"Apache Iceberg " + version}, "Accept-Encoding": {"gzip"}},
		retry: func(r *http.Request, got response, n int) (time.Duration, bool) {
			if got.status == 0 {
				return 0, n <= 5 && r.Method != "POST" && !got.isTimeout
			}
			return javaPause(got, n), n <= 5 && got.is(retried...)
		},
		deletes: func(got response) bool { return slices.Contains([]int{400, 401, 403, 404, 409, 503}, got.code()) },
	}
}

// code returns the number from which Java chooses its exception: the code in an Iceberg error, or
// the status for any other body.
func (r response) code() int {
	var body struct{ Error struct{ Code int } }
	_ = json.Unmarshal(r.body, &body)
	return cmp.Or(body.Error.Code, r.status)
}

// generatedEntries write their errors in the built-in format, like the starter and the catalog
// server.
var generatedEntries = where(entries, func(e *entry) bool { return oneOf(e.name, "register handler") })

func oldJavaScenarios(e *entry) []scenario {
	commits := where(operations, func(op *operation) bool { return oneOf(op.name, "append first-append overwrite") })
	return e.combineFor(oldJavaEngines, commits, faults, events)
}

func (s scenario) isOldJava() bool { return slices.Contains(oldJavaEngines, s.engine) }
