package httpmsg

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"sync"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// maxReaderSize limits the content of a returned io.Reader, which is held in memory.
const maxReaderSize = 64 << 20

// ReadResult returns the content of a result that is an io.Reader, and closes it if it can. That is
// a json.RawMessage if it is JSON and expectsJSON returns true, and otherwise a []byte. Any other
// result is returned unchanged.
func ReadResult(ctx context.Context, result any, expectsJSON func() bool) (any, error) {
	reader, ok := result.(io.Reader)
	if untyped, _ := result.(*any); untyped != nil { // the result of a JSON response without a schema
		reader, ok = (*untyped).(io.Reader)
	}
	if v := reflect.ValueOf(reader); !ok || (v.Kind() == reflect.Pointer && v.IsNil()) {
		return result, nil
	}
	wasClosedEarly := func() bool { return false }
	if closer, ok := reader.(io.Closer); ok {
		closeOnce := sync.OnceFunc(func() { _ = closer.Close() })
		defer closeOnce()
		stop := context.AfterFunc(ctx, closeOnce) // interrupts a pipe
		defer stop()
		wasClosedEarly = func() bool { return !stop() }
	}
	content, err := io.ReadAll(io.LimitReader(reader, maxReaderSize+1))
	if wasClosedEarly() { // a closed reader may report a normal end
		err = ctx.Err()
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading the response: %w", err)
	case len(content) > maxReaderSize:
		return nil, fmt.Errorf("the returned io.Reader exceeds %d MiB; stream it from your own route", maxReaderSize>>20)
	case expectsJSON() && jsonread.Valid(content):
		return json.RawMessage(content), nil
	}
	return content, nil
}
