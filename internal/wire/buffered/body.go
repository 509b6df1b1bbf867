// Package buffered holds a response body in memory, so that the client and the proxy can both
// inspect it without copying or parsing it twice.
package buffered

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

const (
	// maxReservedSize limits how much is preallocated on the strength of Content-Length alone.
	maxReservedSize = 32 << 20
	// maxPooledSize keeps small responses from holding on to the buffer of an unusually large one.
	maxPooledSize = 8 << 20
)

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Body is a response body in memory. It is not safe for concurrent use.
type Body struct {
	bytes.Reader
	// RecycleOnClose makes Close hand the memory, including the results of Bytes and Fields, to
	// another response. Only the last user may set it: the client returns responses that it has closed.
	RecycleOnClose bool
	buffer         *bytes.Buffer
	fields         map[string]json.RawMessage
}

// Read reads up to limit bytes of a response's body, and leaves that body open. After an error, it
// also returns the bytes that it has read.
func Read(response *http.Response, limit int64) (*Body, error) {
	b := &Body{buffer: buffers.Get().(*bytes.Buffer)}
	if response.Request == nil || response.Request.Method != http.MethodHead {
		b.buffer.Grow(int(max(min(response.ContentLength, limit, maxReservedSize), 0)) + bytes.MinRead)
	}
	_, err := b.buffer.ReadFrom(io.LimitReader(response.Body, limit))
	b.Reset(b.Bytes())
	return b, err
}

// Bytes returns the whole body, including any part already read. The caller must not modify it.
func (b *Body) Bytes() []byte { return b.buffer.Bytes() }

// Fields returns the body's fields, or nil if it is not a valid JSON object. All calls return the
// same map, whose values alias Bytes.
func (b *Body) Fields() map[string]json.RawMessage {
	if b.fields == nil {
		b.fields = jsonread.SplitObject[json.RawMessage](jsonread.NewStandard(b.Bytes()))
	}
	return b.fields
}

// Close does nothing unless RecycleOnClose is set.
func (b *Body) Close() error {
	if buffer := b.buffer; b.RecycleOnClose && buffer.Cap() <= maxPooledSize {
		*b = Body{}
		buffer.Reset()
		buffers.Put(buffer)
	}
	return nil
}
