package client

import (
	"context"
	"sync"
	"time"
)

// repetitionWindow is the time within which DuckDB repeats a request. A later request with the
// same content is a new mutation, and must not get the response of the earlier one.
const repetitionWindow = 2 * time.Second

// repetitionKeys gives a repetition by DuckDB the key of the request that it repeats. The zero value
// is empty. It is safe for concurrent use.
type repetitionKeys struct{ byDigest sync.Map }

type keyedCall struct {
	key   string
	ended context.Context // ends when DuckDB no longer waits for the response
}

// begin registers a request with a key. The caller must call end, with true if DuckDB is going to
// repeat the request.
func (k *repetitionKeys) begin(l *retryLoop, digest string) (end func(isRepeated bool)) {
	if earlier, ok := k.byDigest.Load(digest); ok && earlier.(*keyedCall).ended.Err() != nil && k.byDigest.CompareAndDelete(digest, earlier) {
		l.key, l.hasCallersKey, l.mayHaveApplied = earlier.(*keyedCall).key, true, true
		l.request.Header.Set(l.op.KeyHeader, l.key)
	}
	ended, cancel := context.WithCancel(l.request.Context())
	call := &keyedCall{l.key, ended}
	k.byDigest.Store(digest, call)
	return func(isRepeated bool) {
		defer cancel()
		forget := func() { k.byDigest.CompareAndDelete(digest, call) }
		if isRepeated {
			time.AfterFunc(repetitionWindow, forget)
		} else {
			forget()
		}
	}
}
