package work

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// Default limits for a request body.
const (
	// DefaultMaxBody is the maximum size in bytes, for operations that receive schemas, filters or
	// files.
	DefaultMaxBody = 16 << 20
	// DefaultMaxElements is the maximum number of elements in a JSON array.
	DefaultMaxElements = 100_000
	// DefaultMaxMembers is the maximum number of fields in a JSON object.
	DefaultMaxMembers = 20_000
)

const (
	// maxNesting matches encoding/json's limit.
	maxNesting = 10_000
	// maxDecodedEntries limits the total elements and fields in a body that is decoded into Go
	// types. Each can take 200 bytes in memory despite being only three bytes of JSON.
	maxDecodedEntries = 1_000_000
	// entryWeight is the number of bytes reserved for each such entry.
	entryWeight = 32
)

// EntryCounter limits the number of entries in each JSON array and object. It uses little memory,
// so it can run before decoding. It doesn't validate the JSON.
type EntryCounter struct {
	// MaxElements and MaxMembers are the limits per array and per object.
	MaxElements, MaxMembers int

	open              []container
	total             int64
	inString, escaped bool
}

type container struct {
	entries, limit int
	noun           string
}

// Add counts the next chunk of input, and returns an error if a limit is exceeded.
func (c *EntryCounter) Add(text []byte) error {
	for _, b := range text {
		switch {
		case c.escaped:
			c.escaped = false
		case b == '"':
			c.inString = !c.inString
		case c.inString:
			c.escaped = b == '\\'
		case b == '{':
			c.open = append(c.open, container{0, c.MaxMembers, "fields in an object"})
			if err := c.addEntry(); err != nil {
				return err
			}
		case b == '[':
			c.open = append(c.open, container{0, c.MaxElements, "elements in a list"})
			if err := c.addEntry(); err != nil {
				return err
			}
		case b == '}', b == ']':
			c.open = c.open[:max(0, len(c.open)-1)]
		case b == ',' && len(c.open) > 0:
			if err := c.addEntry(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *EntryCounter) addEntry() error {
	innermost := &c.open[len(c.open)-1]
	c.total++
	if innermost.entries++; innermost.entries > innermost.limit {
		return fmt.Errorf("more than %d %s", innermost.limit, innermost.noun)
	}
	if len(c.open) > maxNesting {
		return fmt.Errorf("more than %d nested values", maxNesting)
	}
	return nil
}

// DecodingHandler is like [Limit.Handler], for a server that decodes JSON bodies into Go types. It
// enforces the default limits as the body is read, and reserves memory for the decoded values.
func (l *Limit) DecodingHandler(next http.Handler) http.Handler {
	return l.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 { // r is Handler's copy, so it is safe to modify
			r.Body = &decodedBody{
				ReadCloser: http.MaxBytesReader(w, r.Body, DefaultMaxBody), ctx: r.Context(), announced: r.ContentLength,
				isJSON:  strings.Contains(strings.ToLower(r.Header.Get("Content-Type")), "json"),
				counter: EntryCounter{MaxElements: DefaultMaxElements, MaxMembers: DefaultMaxMembers},
			}
			// The guard rejects a length above its own limit without reading the body, and its
			// error would then cite that higher limit.
			r.ContentLength = min(r.ContentLength, DefaultMaxBody+1)
		}
		next.ServeHTTP(w, r)
	}), DefaultMaxBody)
}

// decodedBody is a request body that fails with a *runtime.Error or *http.MaxBytesError when it
// exceeds a limit. That leaves the response to the guard, so its rules for rejecting a commit still
// apply.
type decodedBody struct {
	io.ReadCloser
	ctx       context.Context
	announced int64
	isJSON    bool
	counter   EntryCounter
	rejection error
}

// Read implements io.Reader.
func (b *decodedBody) Read(p []byte) (int, error) {
	if b.announced > DefaultMaxBody {
		return 0, &http.MaxBytesError{Limit: DefaultMaxBody}
	}
	if b.rejection != nil {
		return 0, b.rejection
	}
	n, err := b.ReadCloser.Read(p)
	if !b.isJSON {
		return n, err
	}
	if b.rejection = b.check(p[:n], err == io.EOF); b.rejection != nil {
		// Drain the body, because many clients read the response only after sending everything.
		_, _ = io.Copy(io.Discard, b.ReadCloser)
		return 0, b.rejection
	}
	return n, err
}

func (b *decodedBody) check(chunk []byte, isLast bool) error {
	if err := b.counter.Add(chunk); err != nil {
		return runtime.Errorf(http.StatusBadRequest, "", "Request body has %v", err)
	}
	if b.counter.total > maxDecodedEntries {
		return runtime.Errorf(http.StatusBadRequest, "", "Request body has more than %d array elements and object fields", maxDecodedEntries)
	}
	if size := b.counter.total * entryWeight; isLast && size > smallSize {
		r := reservationOf(b.ctx)
		return r.grow(b.ctx, r.limit.decoded, &r.decoded, size)
	}
	return nil
}
