package runtime

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// configPath is the path of GET /v1/config after the version. Unlike other reads, it has no prefix.
const configPath = "/config"

// configBase returns the base of GET /v1/config for the base of the request, which may end with a prefix.
func (r reader) configBase(base string) string {
	segments := 1 // the version
	if prefix := r.state.findPathValue("prefix").raw; prefix != "" {
		segments += 1 + strings.Count(prefix, "/")
	}
	for range segments {
		base = base[:max(0, strings.LastIndexByte(base, '/'))]
	}
	return base + "/v1"
}

// knownSeparator returns the advertised separator as far as it is known without a read.
func (r reader) knownSeparator() iceberg.Separator {
	prefix, _, _ := r.state.pathValue("prefix")
	separator, _ := r.g.separators.Known(prefix)
	return separator
}

// separatorFor returns the separator for paths that were built with the default separator. It reads the
// configuration only if a name from the body has several levels, and this node does not know the separator yet.
func (r *ruleRecovery) separatorFor(paths string, read func(path string) reading) iceberg.Separator {
	if !r.rule.HasNamespaceInBody() || !strings.Contains(paths, "%1F") {
		return iceberg.DefaultSeparator
	}
	if r.separator != "" {
		return r.separator
	}
	prefix, _, _ := r.state.pathValue("prefix")
	if known, ok := r.g.separators.Known(prefix); !ok && r.mayBeStranger() {
		r.lacksSeparator = known == ""
		return known
	}
	separator, hasFailed := r.g.separators.Find(prefix, func(warehouse string) (int, []byte) {
		path := configPath
		if warehouse != "" {
			path += "?warehouse=" + url.QueryEscape(warehouse)
		}
		// Many servers give their configuration to anybody, so this read must not count as a check of the caller.
		hasReadFirst := r.hasReadFirst
		found := read(path)
		r.hasReadFirst = hasReadFirst

		switch found.result {
		case verdict.ReadFound:
			return http.StatusOK, found.object.text()
		case verdict.ReadFailed:
			return http.StatusServiceUnavailable, nil
		case verdict.ReadDenied:
			return http.StatusForbidden, nil
		}
		return http.StatusNotFound, nil
	})
	r.lacksSeparator = hasFailed
	if !hasFailed {
		r.separator = cmp.Or(separator, iceberg.DefaultSeparator)
	}
	return separator
}

// mayBeStranger reports whether the server seems to refuse the caller, who must then cost no read of the configuration.
// The guard probes such a caller anyway, so it keeps the result for that check.
func (r reader) mayBeStranger() bool {
	isProven := r.hasReadFirst || r.isAccepted()
	if isProven || !r.mayPrecedeAuthentication() {
		return false
	}
	found := r.probe()
	if !r.mayBeRefused(found) {
		return false
	}
	r.refusedProbe = &found
	return true
}

// pathOf returns the path of a table that the body names.
func (r *ruleRecovery) pathOf(id iceberg.Identifier, read func(path string) reading) string {
	usual := r.rule.PathOf(id, iceberg.DefaultSeparator)
	return r.rule.PathOf(id, r.separatorFor(usual, read))
}

func isConfigRead(path string) bool {
	return path == configPath || strings.HasPrefix(path, configPath+"?")
}
