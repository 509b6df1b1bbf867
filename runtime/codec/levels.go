package codec

import (
	"context"
	"errors"
	"net"
	"net/http"
	"reflect"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Levels splits a namespace at the separator that the server advertises. The zero value splits at
// the byte 0x1F, and is what an input holds unless the server advertises a different separator.
//
// All fields are exported strings so that tests can compare inputs with == and cmp.Diff. Other code
// should call Split.
type Levels struct {
	Separator string // URL-encoded, as the server advertises it
	Sent      string // the decoded parameter
	Joined    string // the levels of Sent, joined with 0x1F
}

// Split returns the levels of a namespace, outermost first.
func (l Levels) Split(namespace string) []string {
	if namespace == l.Sent {
		return iceberg.DefaultSeparator.Split(l.Joined)
	}
	return iceberg.Separator(l.Separator).Split(namespace)
}

// Levels reads a parameter that is an Iceberg namespace.
func (p Parameter) Levels() Levels {
	var buffer [1]string
	texts := p.appendTexts(buffer[:0], false)
	r := p.request.http
	splitter, ok := r.Context().Value(separators.SplitterKey{}).(separators.Splitter)
	if !ok || len(texts) != 1 || p.request.err != nil {
		return Levels{}
	}

	namespace := separators.Namespace{Text: texts[0]}
	if p.in == inPath {
		namespace.Segment = runtime.RawPathValue(r.Context(), p.name)
	}
	source, _ := r.Context().Value(separatorSourceKey{}).(*separators.Source)
	split, err := splitter.SplitNamespace(r, namespace, source)
	p.request.fail(err)
	if split.Separator.IsDefault() {
		return Levels{}
	}
	return Levels{Separator: string(split.Separator), Sent: namespace.Text, Joined: split.Joined}
}

type separatorSourceKey struct{}

// configTimeout stops a function that is waiting for a connection held by the request itself.
const configTimeout = 10 * time.Second

// WatchSeparator wraps the GET /v1/config function, which may be nil. Handlers added to t afterward
// split namespaces at the namespace-separator in its results, and call it themselves if no client
// has yet.
func WatchSeparator[Input, Config any](
	t *RouteTable, function func(context.Context, Input) (*Config, error),
) func(context.Context, Input) (*Config, error) {
	if function == nil {
		return nil
	}
	source := &separators.Source{
		Table: new(separators.Table),
		Load: func(ctx context.Context, warehouse string) (int, []byte, error) {
			config, err := loadConfig(ctx, function, warehouse)
			return statusOfLoad(err), config, err
		},
	}
	t.separators = source
	return func(ctx context.Context, in Input) (*Config, error) {
		config, err := function(ctx, in)
		if config != nil && err == nil {
			text, _ := jsoncodec.Marshal(config) // the handler reports the error
			source.Table.Learn(text)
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

// withSeparatorSource returns a handler that adds source, which may be nil, to the context.
func withSeparatorSource(source *separators.Source, handler runtime.Handler) runtime.Handler {
	if source == nil {
		return handler
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		return handler(w, r.WithContext(context.WithValue(r.Context(), separatorSourceKey{}, source)))
	}
}

var errNeedsInput = runtime.Errorf(http.StatusBadRequest, "", "The GET /v1/config function panicked when called without client input")

// loadConfig calls the application's GET /v1/config function and returns its result as JSON.
func loadConfig[Input, Config any](
	ctx context.Context, function func(context.Context, Input) (*Config, error), warehouse string,
) (_ []byte, err error) {
	defer func() {
		if recover() != nil { // it may assume the warehouse that all its clients send
			err = errNeedsInput
		}
	}()
	// Give the function its own state, so that it can't set the current response's headers or
	// status.
	ctx, cancel := context.WithTimeout(runtime.WithRawBody(ctx, nil), configTimeout)
	defer cancel()

	var in Input
	setWarehouse(reflect.ValueOf(&in).Elem(), warehouse)
	config, err := function(ctx, in)
	if err != nil {
		return nil, err
	}
	return jsoncodec.Marshal(config)
}

// statusOfLoad maps the function's error to a status. An unrecognized application error counts as a
// rejection, because it may only mean that the warehouse is missing, which must not break a server
// that uses the default separator.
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
	// context.DeadlineExceeded is a net.Error too.
	if _, ok := errors.AsType[net.Error](err); ok || errors.Is(err, context.Canceled) {
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}
