// Package readahead prefetches files that will be read in a known order. An object store takes
// longer to respond than a manifest takes to decode, so a sequential reader would otherwise spend
// most of its time waiting.
package readahead

import (
	"bytes"
	"fmt"
	"io"
	"runtime/debug"
	"time"
)

const (
	// The number of prefetches grows from minWindow to maxWindow, because many callers stop after a
	// few files.
	minWindow = 8
	maxWindow = 64
	// prefetchSize is the number of bytes read ahead from each file, so a Reader holds at most 2
	// MiB.
	prefetchSize = 32 << 10
	// maxPause is how long a partial download may sit unread before it is reopened. Object stores
	// close connections that nobody reads.
	maxPause = 5 * time.Second
)

// Reader opens files in a known order. It is not safe for concurrent use.
type Reader[F io.ReadCloser] struct {
	open func(location string) (F, error)
	// expected lists the locations not yet opened by the caller. Its leading entries correspond to
	// downloads.
	expected  []string
	downloads []chan download[F]
	window    int
}

// New returns a Reader for files that the caller will open in the given order. It sends no requests
// until the first call to Open.
func New[F io.ReadCloser](open func(location string) (F, error), locations []string) *Reader[F] {
	return &Reader[F]{open: open, expected: locations, window: minWindow}
}

// Open returns a file and its content. Read from content, because the start of the file may already
// be consumed. If the file is not the next expected one, Open requests it now.
func (r *Reader[F]) Open(location string) (file F, content io.Reader, err error) {
	if len(r.expected) == 0 || r.expected[0] != location {
		return r.openNow(location)
	}
	for len(r.downloads) < min(r.window, len(r.expected)) {
		next := r.expected[len(r.downloads)]
		result := make(chan download[F], 1)
		r.downloads = append(r.downloads, result)
		go func() { result <- r.startDownload(next) }()
	}
	r.window = min(2*r.window, maxWindow)

	d := <-r.downloads[0]
	r.downloads = r.downloads[1:]
	r.expected = r.expected[1:]
	if d.isStale() {
		d.file.Close()
		return r.openNow(location)
	}
	return d.file, d.content, d.err
}

func (r *Reader[F]) openNow(location string) (F, io.Reader, error) {
	file, err := r.open(location)
	return file, file, err
}

// Close waits for any unused downloads and closes them.
func (r *Reader[F]) Close() {
	for _, result := range r.downloads {
		if d := <-result; d.err == nil {
			d.file.Close()
		}
	}
	r.downloads = nil
	r.expected = nil
}

// download is the result of opening a file and prefetching its first bytes.
type download[F io.ReadCloser] struct {
	file    F
	content io.Reader
	err     error
	// pausedAt is when prefetching stopped, or zero if the whole file was read.
	pausedAt time.Time
}

func (d download[F]) isStale() bool { return !d.pausedAt.IsZero() && time.Since(d.pausedAt) > maxPause }

func (r *Reader[F]) startDownload(location string) (d download[F]) {
	// open may call an authorizer, and the guard recovers panics only on the request's own
	// goroutine.
	defer func() {
		if cause := recover(); cause != nil {
			d.err = fmt.Errorf("open %s: panic: %v\n%s", location, cause, debug.Stack())
		}
	}()
	file, err := r.open(location)
	if err != nil {
		return download[F]{err: err}
	}
	start, err := io.ReadAll(io.LimitReader(file, prefetchSize))
	if err != nil {
		file.Close()
		return download[F]{err: err}
	}
	if len(start) < prefetchSize {
		return download[F]{file: file, content: bytes.NewReader(start)}
	}
	return download[F]{file: file, content: io.MultiReader(bytes.NewReader(start), file), pausedAt: time.Now()}
}
