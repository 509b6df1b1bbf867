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

// Namespace is a namespace as a client has sent it.
type Namespace struct {
	Text    string // the decoded parameter
	Segment string // the escaped segment of the path; empty for a parameter of the query
}

// Split is the result of splitting a Namespace.
type Split struct {
	Separator iceberg.Separator
	// Joined has the levels, with the default separator between them.
	Joined string
}

// splitAt splits a namespace. header belongs to the request, and shows which engine has escaped the namespace.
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

// Source finds the separator with which a client has joined a namespace.
type Source struct {
	Table *Table
	// Load returns the response to GET /v1/config; see Loader. If Load is nil, the source knows only the
	// configurations that Table has seen.
	Load func(ctx context.Context, warehouse string) (status int, config []byte, cause error)
	// HasOwnSplit is true if the server's handlers split namespaces with code of their own. The source then assumes
	// nothing, because these handlers would not make the same assumption.
	HasOwnSplit bool
}

// ordinaryName matches names such as my_sales, which never cost a load of the configuration. A single "_" or "-" is
// too frequent in names to be a separator.
var ordinaryName = regexp.MustCompile(`^[_-]?([\pL\pN]+[_-]?)*$`)

var errNoConfig = errors.New("GET /v1/config has not succeeded")

// ErrAmbiguous means that the server's handlers may split a namespace in another way.
var ErrAmbiguous = errors.New("a level contains the namespace-separator")

// Split splits a namespace of the request r, below a decoded prefix. It returns an error if it needs the configuration
// and cannot load it for now, because a wrong separator would give another namespace.
func (s Source) Split(r *http.Request, prefix string, n Namespace) (Split, error) {
	if s.HasOwnSplit {
		return s.splitUnambiguously(r, prefix, n)
	}
	separator, err := s.find(r.Context(), prefix, n)
	return n.splitAt(separator, r.Header), err
}

// splitUnambiguously is Split with HasOwnSplit. It uses only a separator that the server has advertised for the prefix.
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

// find returns the separator of a namespace. If the server refuses its configuration, find assumes the most likely one.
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

// Splitter splits the namespaces of one request, both for the check of rights and for the function.
type Splitter interface {
	// SplitNamespace returns the levels of a namespace, or the error response. If source is nil, it uses only
	// the configurations that have passed the guard.
	SplitNamespace(r *http.Request, n Namespace, source *Source) (Split, error)
}

// SplitterKey is the context key of the request's Splitter.
type SplitterKey struct{}
