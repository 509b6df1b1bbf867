// Package testproc builds this project's commands and runs them as subprocesses in tests. Start
// with [Program] and [Serve].
package testproc

import (
	"bytes"
	"sync"
)

// Log buffers a process's output. It is safe for concurrent use.
type Log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns the log.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Tail returns the last 8 KiB of the log.
func (l *Log) Tail() string {
	text := l.String()
	return text[max(0, len(text)-8<<10):]
}

// Take returns the log and clears it.
func (l *Log) Take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}
