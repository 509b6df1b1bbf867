package mount

import (
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// DecodedParameters returns an API request's path parameters by name, as its function will see
// them. It returns nil if Echo's values are already the same.
//
// Echo leaves some values encoded, and doesn't know that Iceberg's Java client sends "+" for a
// space. Middleware could otherwise authorize one table while the function serves another.
func (a *API[C]) DecodedParameters(c C) map[string]string {
	r := c.Request()
	if !strings.ContainsAny(routedPath(r), "%+") || !a.routes[a.router.Find(r)] {
		return nil
	}
	values := map[string]string{}
	segments := strings.Split(iceberg.EscapedPath(r), "/")
	for i, segment := range strings.Split(c.Path(), "/") {
		name, isParameter := strings.CutPrefix(segment, ":")
		if belongsToAPI := i > strings.Count(a.base, "/"); isParameter && belongsToAPI && i < len(segments) {
			values[name], _ = url.QueryUnescape(segments[i]) // the handler rejects invalid encodings
		}
	}
	return values
}
