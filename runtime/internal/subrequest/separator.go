package subrequest

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// configPath is the path of GET /v1/config after the version. Unlike other subrequests, it has no prefix.
const configPath = "/config"

// configPathFor returns configPath with the query for a warehouse, which may be empty.
func configPathFor(warehouse string) string {
	if warehouse == "" {
		return configPath
	}
	return configPath + "?warehouse=" + url.QueryEscape(warehouse)
}

// configBase returns the base of GET /v1/config for the base of the request, which may end with a prefix.
func (s *Sender) configBase(base string) string {
	segments := 1 // the version
	if prefix := s.rawPrefix(); prefix != "" {
		segments += 1 + strings.Count(prefix, "/")
	}
	for range segments {
		base = base[:max(0, strings.LastIndexByte(base, '/'))]
	}
	return base + "/v1"
}

// hasJoinedLevels reports whether the guard has joined several levels from the body for a path.
func (s *Sender) hasJoinedLevels(path string) bool {
	return strings.Contains(path, "%1F") && s.Operation.Iceberg.HasLoad() && s.Operation.Iceberg.HasNamespaceInBody()
}

// withKnownSeparator returns a path with the separator of the request's prefix, if this node knows that separator.
func (s *Sender) withKnownSeparator(path string) string {
	if !s.hasJoinedLevels(path) {
		return path
	}
	prefix, _ := url.QueryUnescape(s.rawPrefix())
	separator, _ := s.Server.Separators.Known(prefix)
	return s.Operation.Iceberg.WithSeparator(path, separator)
}

// getWithSeparator sends a subrequest. While the advertised separator is unknown, the subrequest has the default separator, which
// the spec requires each server to accept. The guard loads the configuration only if that subrequest finds no object. So a refused
// caller costs no further subrequest, and the load of the object comes first if a token is valid only once.
func (s *Sender) getWithSeparator(inner *entry.Point, purpose purpose, path string) Response {
	point := s.Position.Entry
	sent := s.withKnownSeparator(path)
	found := s.send(call{inner, point, purpose, sent})
	mayBeMisread := found.Result == verdict.ReadMissing || found.Status == http.StatusBadRequest
	if !mayBeMisread || !s.hasJoinedLevels(sent) || s.MayBeRefused(found) {
		return found
	}
	if !s.loadSeparator(inner) { // the server may have looked in another namespace
		return *s.config
	}
	advertised := s.withKnownSeparator(path)
	if advertised == sent {
		return found
	}
	return s.send(call{inner, point, purpose, advertised})
}

// loadSeparator loads the configuration if the separator is unknown. It returns false after a temporary failure. After any
// other result, it sends no more subrequests for this request.
func (s *Sender) loadSeparator(inner *entry.Point) bool {
	if s.config != nil && !separators.IsTemporary(statusOfConfig(*s.config)) {
		return true
	}
	prefix, _ := url.QueryUnescape(s.rawPrefix())
	_, hasFailed := s.Server.Separators.Find(prefix, func(warehouse string) (int, []byte) {
		found := s.send(call{inner, s.Position.Entry, forState, configPathFor(warehouse)})
		s.config = &found
		return statusOfConfig(found), found.Object.Text()
	})
	return !hasFailed
}

// statusOfConfig returns the status that a separators.Loader reports for a subrequest.
func statusOfConfig(found Response) int {
	switch {
	case found.Result == verdict.ReadFound:
		return http.StatusOK
	case found.Result == verdict.ReadDenied, found.IsStopped:
		return http.StatusForbidden
	case found.HasTimedOut:
		return http.StatusGatewayTimeout
	case found.Result == verdict.ReadFailed:
		return found.Status
	}
	return http.StatusNotFound
}

func isConfigPath(path string) bool {
	return path == configPath || strings.HasPrefix(path, configPath+"?")
}
