package subrequest

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// configPath is the path of GET /v1/config after the version. Unlike other subrequest paths, it
// takes no prefix.
const configPath = "/config"

// configPathFor returns configPath with the query for a warehouse, which may be empty.
func configPathFor(warehouse string) string {
	if warehouse == "" {
		return configPath
	}
	return configPath + "?warehouse=" + url.QueryEscape(warehouse)
}

// configBase derives the base path of GET /v1/config from the request's, which may end in a prefix.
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

// hasJoinedLevels reports whether path contains a multi-level namespace that the guard joined from
// the request body.
func (s *Sender) hasJoinedLevels(path string) bool {
	return strings.Contains(path, "%1F") && s.Operation.Iceberg.HasLoad() && s.Operation.Iceberg.HasNamespaceInBody()
}

// withKnownSeparator rewrites path to use the separator for the request's prefix, if this node
// knows it.
func (s *Sender) withKnownSeparator(path string) string {
	if !s.hasJoinedLevels(path) {
		return path
	}
	prefix, _ := url.QueryUnescape(s.rawPrefix())
	separator, _ := s.Server.Separators.Known(prefix)
	return s.Operation.Iceberg.WithSeparator(path, separator)
}

// getWithSeparator sends a subrequest, using the default separator until the advertised one is
// known; the spec requires every server to accept the default. It loads the configuration only if
// the object isn't found. That way a rejected caller costs no extra subrequest, and a single-use
// token is spent on the object first.
func (s *Sender) getWithSeparator(inner *entry.Point, purpose purpose, path string) Response {
	point := s.Position.Entry
	sent := s.withKnownSeparator(path)
	found := s.send(call{inner, point, purpose, sent})
	mayBeMisread := found.Result == verdict.ReadMissing || found.Status == http.StatusBadRequest
	if !mayBeMisread || !s.hasJoinedLevels(sent) || s.MayBeRefused(found) {
		return found
	}
	if !s.loadSeparator(inner) { // the server may have looked in the wrong namespace
		return *s.config
	}
	advertised := s.withKnownSeparator(path)
	if advertised == sent {
		return found
	}
	return s.send(call{inner, point, purpose, advertised})
}

// loadSeparator loads the configuration if the separator is unknown, and returns false after a
// temporary failure. After any other result, it won't load it again for this request.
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
