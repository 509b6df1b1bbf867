package separators

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// Namespace is a namespace as the client sent it.
type Namespace struct {
	Text    string // the decoded parameter
	Segment string // the escaped path segment; empty for a query parameter
}

// Split is the result of splitting a Namespace.
type Split struct {
	Separator iceberg.Separator
	// Joined is the levels joined with the default separator.
	Joined string
}

// splitAt splits n at separator. The request's header identifies the engine that escaped it.
func (n Namespace) splitAt(separator iceberg.Separator, header http.Header) Split {
	if separator.IsDefault() {
		return Split{Joined: n.Text}
	}
	levels := separator.Split(n.Text)
	if n.Segment != "" {
		levels = separator.SplitSegment(n.Segment, iceberg.EngineOf(header))
	}
	return Split{separator, strings.Join(levels, string(iceberg.DefaultSeparator))}
}

// Source finds the separator that a client used to join a namespace.
type Source struct {
	Table *Table
	// Load returns the response to GET /v1/config; see Loader. If Load is nil, the source knows
	// only the configurations that Table has seen.
	Load func(ctx context.Context, warehouse string) (status int, config []byte, cause error)
	// HasOwnSplit is true if the server's handlers split namespaces themselves. The source then
	// makes no assumptions, because the handlers wouldn't share them.
	HasOwnSplit bool
}

// ordinaryName matches names such as my_sales, which never trigger a configuration load. A single
// "_" or "-" is too common in names to be a separator.
var ordinaryName = regexp.MustCompile(`^[_-]?([\pL\pN]+[_-]?)*$`)

var errNoConfig = errors.New("no successful response from GET /v1/config")

// ErrAmbiguous means that the server's handlers may split a namespace differently.
var ErrAmbiguous = errors.New("a level contains the namespace-separator")

// Split splits a namespace in r under a decoded prefix. It returns an error if it needs the
// configuration and can't load it right now, because the wrong separator would yield a different
// namespace.
func (s Source) Split(r *http.Request, prefix string, n Namespace) (Split, error) {
	if s.HasOwnSplit {
		return s.splitUnambiguously(r, prefix, n)
	}
	separator, err := s.find(r.Context(), prefix, n)
	return n.splitAt(separator, r.Header), err
}

// splitUnambiguously implements Split for HasOwnSplit. It uses only a separator that the server
// advertised for the prefix.
func (s Source) splitUnambiguously(r *http.Request, prefix string, n Namespace) (Split, error) {
	isOrdinary := ordinaryName.MatchString(strings.ReplaceAll(n.Text, string(iceberg.DefaultSeparator), "x"))
	if !isOrdinary {
		_, hasFailed, cause := s.load(r.Context(), prefix)
		if hasFailed || s.Table.advertisedFor(prefix) == "" {
			return Split{}, cause
		}
	}

	split := n.splitAt(s.Table.advertisedFor(prefix), r.Header)
	for _, level := range iceberg.DefaultSeparator.Split(split.Joined) {
		if len(split.Separator.Split(level)) > 1 {
			return Split{}, ErrAmbiguous
		}
	}
	return split, nil
}

// load calls Table.Find. cause is never nil, and explains a missing result.
func (s Source) load(ctx context.Context, prefix string) (separator iceberg.Separator, hasFailed bool, cause error) {
	cause = errNoConfig
	separator, hasFailed = s.Table.Find(prefix, func(warehouse string) (int, []byte) {
		status, config, err := s.Load(ctx, warehouse)
		cause = errors.Join(cause, err)
		return status, config
	})
	return separator, hasFailed, cause
}

// find returns a namespace's separator. If the server rejects the configuration request, it assumes
// the most likely one.
func (s Source) find(ctx context.Context, prefix string, n Namespace) (iceberg.Separator, error) {
	if strings.Contains(n.Text, string(iceberg.DefaultSeparator)) {
		return iceberg.DefaultSeparator, nil
	}
	separator, isCurrent := s.Table.Known(prefix)
	isKnown := isCurrent && separator != ""
	if isKnown || s.Load == nil || ordinaryName.MatchString(n.Text) {
		return cmp.Or(separator, s.Table.Common()), nil
	}

	separator, hasFailed, cause := s.load(ctx, prefix)
	separator = cmp.Or(separator, s.Table.Common())
	if separator != "" {
		return separator, nil
	}
	// Clients escape a dot only if it is the separator.
	hasEscapedDot := strings.Contains(strings.ToUpper(n.Segment), "%2E")
	if hasFailed || hasEscapedDot {
		return "", cause
	}
	return iceberg.DefaultSeparator, nil
}

// Splitter splits a request's namespaces for both the authorization check and the function.
type Splitter interface {
	// SplitNamespace returns a namespace's levels or an error response. If source is nil, it uses
	// only the configurations that have passed through the guard.
	SplitNamespace(r *http.Request, n Namespace, source *Source) (Split, error)
}

// SplitterKey is the context key of the request's Splitter.
type SplitterKey struct{}
