package runtime

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// configPath is the path of GET /v1/config after the version. Unlike other reads, it has no prefix.
const configPath = "/config"

// configPathFor returns configPath with the query for a warehouse, which may be empty.
func configPathFor(warehouse string) string {
	if warehouse == "" {
		return configPath
	}
	return configPath + "?warehouse=" + url.QueryEscape(warehouse)
}

// configBase returns the base of GET /v1/config for the base of the request, which may end with a prefix.
func (r reader) configBase(base string) string {
	segments := 1 // the version
	if prefix := r.state.findPathValue("prefix").Raw; prefix != "" {
		segments += 1 + strings.Count(prefix, "/")
	}
	for range segments {
		base = base[:max(0, strings.LastIndexByte(base, '/'))]
	}
	return base + "/v1"
}

// hasJoinedLevels reports whether the guard has joined several levels from the body for a path.
func (r reader) hasJoinedLevels(path string) bool {
	return strings.Contains(path, "%1F") && r.state.hasRule() && r.state.standard.HasNamespaceInBody()
}

// withKnownSeparator returns a path with the separator of the request's prefix, if this node knows that separator.
func (r reader) withKnownSeparator(path string) string {
	if !r.hasJoinedLevels(path) {
		return path
	}
	prefix, _, _ := r.state.pathValue("prefix")
	separator, _ := r.g.separators.Known(prefix)
	return r.state.standard.WithSeparator(path, separator)
}

// readWithSeparator sends a read. While the advertised separator is unknown, the read has the default separator, which
// the spec requires each server to accept. The guard loads the configuration only if that read finds no object. So a refused
// caller costs no further read, and the read of the object comes first if a token is valid only once.
func (r reader) readWithSeparator(inner *entry.Point, purpose readPurpose, path string) reading {
	point := r.state.position.entry
	sent := r.withKnownSeparator(path)
	found := r.readVia(inner, point, purpose, sent)
	mayBeMisread := found.result == verdict.ReadMissing || found.status == http.StatusBadRequest
	if !mayBeMisread || !r.hasJoinedLevels(sent) || r.mayBeRefused(found) {
		return found
	}
	if !r.loadSeparator(inner) { // the server may have looked in another namespace
		return *r.reads.config
	}
	advertised := r.withKnownSeparator(path)
	if advertised == sent {
		return found
	}
	return r.readVia(inner, point, purpose, advertised)
}

// loadSeparator reads the configuration if the separator is unknown. It returns false after a temporary failure. After any
// other result, it sends no more reads for this request.
func (r reader) loadSeparator(inner *entry.Point) bool {
	if r.reads.config != nil && !separators.IsTemporary(statusOfConfig(*r.reads.config)) {
		return true
	}
	prefix, _, _ := r.state.pathValue("prefix")
	_, hasFailed := r.g.separators.Find(prefix, func(warehouse string) (int, []byte) {
		found := r.readVia(inner, r.state.position.entry, forState, configPathFor(warehouse))
		r.reads.addConfig(found)
		return statusOfConfig(found), found.object.Text()
	})
	return !hasFailed
}

// statusOfConfig returns the status that a separators.Loader reports for a read.
func statusOfConfig(found reading) int {
	switch {
	case found.result == verdict.ReadFound:
		return http.StatusOK
	case found.result == verdict.ReadDenied, found.isStopped:
		return http.StatusForbidden
	case found.hasTimedOut:
		return http.StatusGatewayTimeout
	case found.result == verdict.ReadFailed:
		return found.status
	}
	return http.StatusNotFound
}

func isConfigRead(path string) bool {
	return path == configPath || strings.HasPrefix(path, configPath+"?")
}
