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

// SplitAt splits a namespace. header belongs to the request, and shows which engine has escaped the namespace.
func (n Namespace) SplitAt(separator iceberg.Separator, header http.Header) Split {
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
	// NeedsConfig forbids the assumption that a server without a readable configuration has the default separator.
	// That assumption is safe only if the handler makes it too.
	NeedsConfig bool
}

// ordinaryName matches names such as my_sales, which never cost a load of the configuration. A single "_" or "-" is
// too frequent in names to be a separator.
var ordinaryName = regexp.MustCompile(`^[_-]?([\pL\pN]+[_-]?)*$`)

var errNoConfig = errors.New("GET /v1/config has not succeeded")

// Find returns the separator of a namespace below a decoded prefix. It returns an error if it needs the configuration
// and cannot load it for now, because a wrong separator would give another namespace.
func (s Source) Find(ctx context.Context, prefix string, n Namespace) (iceberg.Separator, error) {
	if strings.Contains(n.Text, string(iceberg.DefaultSeparator)) {
		return iceberg.DefaultSeparator, nil
	}
	separator, isCurrent := s.Table.Known(prefix)
	isKnown := isCurrent && separator != ""
	if isKnown || s.Load == nil || ordinaryName.MatchString(n.Text) {
		return cmp.Or(separator, s.Table.Common()), nil
	}

	causes := []error{errNoConfig}
	separator, hasFailed := s.Table.Find(prefix, func(warehouse string) (int, []byte) {
		status, config, cause := s.Load(ctx, warehouse)
		causes = append(causes, cause)
		return status, config
	})
	separator = cmp.Or(separator, s.Table.Common())
	if separator != "" {
		return separator, nil
	}
	// Clients escape a dot only if it is the separator.
	hasEscapedDot := strings.Contains(strings.ToUpper(n.Segment), "%2E")
	if hasFailed || hasEscapedDot || s.NeedsConfig {
		return "", errors.Join(causes...)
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
