package mount

import (
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// DecodedParameters returns the path parameters of a request for the API as its function will get them, by their names.
// It returns nil if Echo's own values are the same.
//
// Echo leaves some values encoded, and does not know that Iceberg's Java client sends "+" for a space. A middleware could then
// check the rights for one table, while the function serves another.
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
			values[name], _ = url.QueryUnescape(segments[i]) // the handler refuses an invalid encoding
		}
	}
	return values
}
