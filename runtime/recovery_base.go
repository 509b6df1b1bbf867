package runtime

import (
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// baseFor returns the start of the URL path for a read of path. base is that of the caller's request, up to its prefix.
// An object is always loaded below base, because the load of another version may not see it. The list of namespaces
// may exist only in another version: a spec can add tables below /v2, and leave the namespaces below /v1.
func (r reader) baseFor(base, path string) string {
	if isConfigRead(path) {
		return r.configBase(base)
	}
	if path != iceberg.NamespacesPath {
		return base
	}
	own, _ := iceberg.SplitBase(r.state.op.Path)
	listed := own
	for _, op := range r.g.served.list() {
		if other, rest := iceberg.SplitBase(op.Path); op.Method == http.MethodGet && rest == path {
			if iceberg.IsSamePath(other, own) {
				return base
			}
			listed = other
		}
	}
	from := strings.TrimSuffix(own, "/{prefix}")
	to := strings.TrimSuffix(listed, "/{prefix}")
	before, after, ok := strings.Cut(base+"/", from+"/")
	if !ok || strings.Contains(to, "{") {
		return base
	}
	return strings.TrimSuffix(before+to+"/"+after, "/")
}
