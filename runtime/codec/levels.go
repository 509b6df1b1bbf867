package codec

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Levels splits a namespace with the separator that the server advertises. The zero value splits at the byte 0x1F, and
// an input has that value unless the server advertises another separator.
//
// All fields are exported strings, so that a test can compare inputs with == and with cmp.Diff. Other code calls Split.
type Levels struct {
	Separator string // URL-encoded, as the server advertises it
	Sent      string // the decoded parameter
	Joined    string // the levels of Sent, with 0x1F between them
}

// Split returns the levels of a namespace, beginning with the outermost.
func (l Levels) Split(namespace string) []string {
	if namespace == l.Sent {
		return iceberg.DefaultSeparator.Split(l.Joined)
	}
	return iceberg.Separator(l.Separator).Split(namespace)
}

// Levels reads a parameter that is a namespace of Iceberg.
func (p Parameter) Levels() Levels {
	var buffer [1]string
	texts := p.appendTexts(buffer[:0], false)
	if len(texts) != 1 || p.request.err != nil || strings.Contains(texts[0], string(iceberg.DefaultSeparator)) {
		return Levels{}
	}
	r := p.request.http
	separator, err := findSeparator(r.Context(), texts[0])
	p.request.fail(err)
	if separator.IsDefault() {
		return Levels{}
	}
	levels := separator.Split(texts[0])
	if p.in == inPath {
		levels = separator.SplitSegment(runtime.RawPathValue(r.Context(), p.name), iceberg.EngineOf(r.Header))
	}
	return Levels{Separator: string(separator), Sent: texts[0], Joined: strings.Join(levels, string(iceberg.DefaultSeparator))}
}

// ordinaryName matches names such as my_sales, which never cost a call of the team's function. A single "_" or "-" is
// too frequent in names to be a separator.
var ordinaryName = regexp.MustCompile(`^[_-]?([\pL\pN]+[_-]?)*$`)

// findSeparator returns the separator with which the client has joined a namespace.
func findSeparator(ctx context.Context, namespace string) (iceberg.Separator, error) {
	prefix, _, _ := runtime.PathValue(ctx, "prefix")
	source, ok := ctx.Value(configSourceKey{}).(*configSource)
	if !ok { // the team may serve the configuration on a route of its own, behind the guard
		var separator iceberg.Separator
		if table, ok := ctx.Value(separators.TableKey{}).(*separators.Table); ok {
			separator, _ = table.Known(prefix)
			separator = cmp.Or(separator, table.Common())
		}
		return separator, nil
	}

	separator, isCurrent := source.table.Known(prefix)
	isKnown := isCurrent && separator != ""
	if isKnown || ordinaryName.MatchString(namespace) {
		return cmp.Or(separator, source.table.Common()), nil
	}
	return source.find(ctx, prefix)
}

// configSource is the team's function for GET /v1/config, with the separators that it has returned.
type configSource struct {
	table separators.Table
	call  func(ctx context.Context, warehouse string) ([]byte, error)
}

type configSourceKey struct{}

// configTimeout ends a function that waits for a connection which the request itself holds.
const configTimeout = 10 * time.Second

// WatchSeparator returns the given function for GET /v1/config, which may be nil. The handlers that the table gets
// afterwards split namespaces with the namespace-separator in its results. They call it if no client has done so yet.
func WatchSeparator[Input, Config any](
	t *RouteTable, function func(context.Context, Input) (*Config, error),
) func(context.Context, Input) (*Config, error) {
	if function == nil {
		return nil
	}
	source := &configSource{call: func(ctx context.Context, warehouse string) ([]byte, error) {
		var in Input
		setWarehouse(reflect.ValueOf(&in).Elem(), warehouse)
		config, err := function(ctx, in)
		if err != nil {
			return nil, err
		}
		return jsoncodec.Marshal(config)
	}}
	t.config = source
	return func(ctx context.Context, in Input) (*Config, error) {
		config, err := function(ctx, in)
		if config != nil && err == nil {
			text, _ := jsoncodec.Marshal(config) // the handler reports the error
			source.table.Learn(text)
		}
		return config, err
	}
}

func setWarehouse(input reflect.Value, warehouse string) {
	for field, value := range input.Fields() {
		if warehouse == "" || field.Tag.Get("query") != "warehouse" {
			continue
		}
		if text := allocate(value); text.Kind() == reflect.String {
			text.SetString(warehouse)
		}
	}
}

// provideTo returns a handler whose requests have the source in their context. s may be nil.
func (s *configSource) provideTo(handler runtime.Handler) runtime.Handler {
	if s == nil {
		return handler
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		return handler(w, r.WithContext(context.WithValue(r.Context(), configSourceKey{}, s)))
	}
}

// find loads the separator. If that fails for now, it returns a 503, because the function might get another namespace.
func (s *configSource) find(ctx context.Context, prefix string) (iceberg.Separator, error) {
	var cause error
	separator, hasFailed := s.table.Find(prefix, func(warehouse string) (int, []byte) {
		config, err := s.load(ctx, warehouse)
		cause = errors.Join(cause, err)
		return statusOfLoad(err), config
	})
	separator = cmp.Or(separator, s.table.Common())
	if separator != "" {
		return separator, nil
	}
	// Clients escape a dot only if it is the separator.
	hasEscapedDot := strings.Contains(strings.ToUpper(runtime.RawPathValue(ctx, "namespace")), "%2E")
	if !hasFailed && !hasEscapedDot {
		return iceberg.DefaultSeparator, nil
	}
	return "", &runtime.Error{
		Status: http.StatusServiceUnavailable, RetryAfter: time.Second, NotApplied: true, Cause: cause,
		Message: "The server cannot load the namespace-separator from its configuration",
	}
}

var errNeedsInput = runtime.Errorf(http.StatusBadRequest, "", "The function for the configuration has panicked without a client's input")

func (s *configSource) load(ctx context.Context, warehouse string) (config []byte, err error) {
	defer func() {
		if recover() != nil { // the function may expect a warehouse, because all its clients send one
			err = errNeedsInput
		}
	}()
	// With a state of its own, the function cannot set the headers or the status of the current response.
	ctx, cancel := context.WithTimeout(runtime.WithRawBody(ctx, nil), configTimeout)
	defer cancel()
	return s.call(ctx, warehouse)
}

// statusOfLoad returns the status for an error of the function. A team's own error counts as a refusal, because it may
// only mean that the warehouse is missing, and must then not stop a server that has the default separator.
func statusOfLoad(err error) int {
	if err == nil {
		return http.StatusOK
	}
	if own, ok := errors.AsType[*runtime.Error](err); ok {
		return own.Status
	}
	if status, _ := entry.RouterStatus(err); status != 0 {
		return status
	}
	if _, ok := errors.AsType[net.Error](err); ok || errors.Is(err, context.Canceled) { // a context's deadline is a net.Error
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}
