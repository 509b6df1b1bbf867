// Package readahead opens files before their turn. An object store takes longer to respond than a manifest takes to decode, so
// a caller that reads many files in order would otherwise spend most of its time waiting.
package readahead

import (
	"bytes"
	"fmt"
	"io"
	"runtime/debug"
	"time"

	iceio "github.com/apache/iceberg-go/io"
)

const (
	// The number of early downloads grows from minWindow to maxWindow, because many callers stop after a few files.
	minWindow = 8
	maxWindow = 64
	// startSize is the number of bytes that are read early from each file. So a Reader holds at most 2 MiB.
	startSize = 32 << 10
	// maxPause is how long an incomplete download may wait for its turn. An object store closes connections that nobody reads.
	maxPause = 5 * time.Second
)

// Reader is a storage that expects its files to be opened in a known order. It is not safe for concurrent use.
type Reader struct {
	iceio.IO
	// expected has the locations that the caller has not opened yet. The first of them have an element in downloads.
	expected  []string
	downloads []chan download
	window    int
}

// New returns a Reader for files that the caller will open in this order. It sends no request before the first call of Open.
func New(files iceio.IO, locations []string) *Reader {
	return &Reader{IO: files, expected: locations, window: minWindow}
}

// Open returns a file that supports only Read, Stat and Close. If it is not the next expected file, Open requests it now.
func (r *Reader) Open(location string) (iceio.File, error) {
	if len(r.expected) == 0 || r.expected[0] != location {
		return r.IO.Open(location)
	}
	for len(r.downloads) < min(r.window, len(r.expected)) {
		next := r.expected[len(r.downloads)]
		result := make(chan download, 1)
		r.downloads = append(r.downloads, result)
		go func() { result <- startDownload(r.IO, next) }()
	}
	r.window = min(2*r.window, maxWindow)

	d := <-r.downloads[0]
	r.downloads = r.downloads[1:]
	r.expected = r.expected[1:]
	if d.isStale() {
		d.file.Close()
		return r.IO.Open(location)
	}
	return d.file, d.err
}

// Close waits for the downloads that the caller has not used, and closes them.
func (r *Reader) Close() {
	for _, result := range r.downloads {
		if d := <-result; d.err == nil {
			d.file.Close()
		}
	}
	r.downloads = nil
	r.expected = nil
}

// download is the result of opening a file and reading its start.
type download struct {
	file iceio.File
	err  error
	// pausedAt is zero unless a part of the file is still unread.
	pausedAt time.Time
}

func (d download) isStale() bool { return !d.pausedAt.IsZero() && time.Since(d.pausedAt) > maxPause }

func startDownload(files iceio.IO, location string) (d download) {
	defer func() { // Open can call an authorizer, and the guard recovers only the panics of the request's own goroutine
		if cause := recover(); cause != nil {
			d.err = fmt.Errorf("open %s: panic: %v\n%s", location, cause, debug.Stack())
		}
	}()
	file, err := files.Open(location)
	if err != nil {
		return download{err: err}
	}
	start, err := io.ReadAll(io.LimitReader(file, startSize))
	if err != nil {
		file.Close()
		return download{err: err}
	}
	if len(start) < startSize {
		return download{file: startedFile{file, bytes.NewReader(start)}}
	}
	return download{file: startedFile{file, io.MultiReader(bytes.NewReader(start), file)}, pausedAt: time.Now()}
}

// startedFile is a file with its start in memory.
type startedFile struct {
	iceio.File
	content io.Reader
}

func (f startedFile) Read(p []byte) (int, error) { return f.content.Read(p) }
