package admission

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// MaxSmallRequest is the size of the largest request that the guard hashes before the server has
// accepted its caller.
const MaxSmallRequest = 16 << 10

// MaxAnonymousBody is how much of a rejected request's body the guard reads to recognize a retry.
const MaxAnonymousBody = 1 << 20

// IsLarge reports whether the request may exceed what the guard accepts from an unverified caller.
// If the body's size is unknown, it reads the beginning and replaces the body with one that yields
// those bytes again.
func (c *Caller) IsLarge() bool {
	r := c.Request
	free := int64(MaxSmallRequest - len(r.URL.Path) - len(r.URL.RawQuery))
	// A probe would consume every attempt's token, so accept a larger body without one.
	if isWithin(&c.Recent.lastConsumedToken, callerTTL) {
		free += MaxAnonymousBody
	}
	switch {
	case free < 0, r.ContentLength != 0 && httpmsg.ContentCoding(r.Header) != "":
		return true
	case r.ContentLength >= 0 || r.Body == nil:
		return r.ContentLength > free
	}
	start, err := io.ReadAll(io.LimitReader(r.Body, free+1))
	rest := io.Reader(r.Body)
	if err != nil {
		rest = failingReader{err}
	}
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), rest))
	return err != nil || int64(len(start)) > free
}

// Body records whether the server has started to read a request body.
type Body struct {
	io.Reader
	state  atomic.Int32
	permit *permit
}

// The states of a Body.
const (
	bodyUnread = iota
	bodyCopied // see NoteCopy
	bodyRead
	bodyRevoked
)

// WithheldBody returns a body whose Read fails.
func WithheldBody() *Body { return &Body{Reader: failingReader{errBodyWithheld}} }

// WasRead reports whether the server has called Read.
func (b *Body) WasRead() bool { return b.state.Load() == bodyRead }

// Revoke reports whether the body is unread, and if so makes every Read fail. Behind timeout
// middleware, the server may still be working on a request after its response.
func (b *Body) Revoke() bool { return b.state.CompareAndSwap(bodyUnread, bodyRevoked) }

// NoteCopy records that the server got the guard's copy of the body instead of reading it. It returns
// false if the body has been revoked.
func (b *Body) NoteCopy() bool {
	b.state.CompareAndSwap(bodyUnread, bodyCopied)
	return b.state.Load() != bodyRevoked
}

// Read implements io.Reader.
func (b *Body) Read(p []byte) (int, error) {
	if b.state.CompareAndSwap(bodyUnread, bodyRead) || b.state.CompareAndSwap(bodyCopied, bodyRead) {
		b.permit.release()
	}
	if !b.WasRead() {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.Reader.Read(p)
}

// Close implements io.Closer.
func (*Body) Close() error { return nil }

var errBodyWithheld = errors.New("the guard is withholding this large body until it has verified the caller, and will then rerun the request")

type failingReader struct{ err error }

func (r failingReader) Read([]byte) (int, error) { return 0, r.err }
